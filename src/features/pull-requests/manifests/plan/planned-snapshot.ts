/** Shows a repository as it will be once planned files are added. */

import type { ManifestChange, RepositorySnapshot } from '../../../../repository/manifests.ts';

/** Overlays planned files on a snapshot, so that another plan can build on them. */
export function withPlanned(
  snapshot: RepositorySnapshot,
  files: ManifestChange['files'],
): RepositorySnapshot {
  const { repository } = snapshot;
  const texts = new Map(files.flatMap((file) => ('text' in file ? [[file.path, file.text] as const] : [])));
  return {
    ...snapshot,
    repository: {
      readFile: async (path) => texts.get(path) ?? repository.readFile(path),
      async listFolder(folder) {
        const entries = await repository.listFolder(folder);
        const prefix = folder === '' ? '' : `${folder}/`;
        const below = [...texts.keys()]
          .filter((path) => path.startsWith(prefix))
          .map((path) => path.slice(prefix.length).split('/'))
          .map(([name = '', ...rest]) => [name, rest.length === 0 ? 'file' : 'folder'] as const);
        const added = [...new Map(below)]
          .map(([name, kind]) => ({ name, kind }))
          .filter(({ name }) => entries?.every((each) => each.name !== name) ?? true);
        return added.length === 0 ? entries : [...(entries ?? []), ...added];
      },
    },
  };
}
