/** Shows a repository as it will be once planned files are added or removed. */

import { dirname, join } from 'node:path/posix';
import { isInside } from '../../../../core/directories.ts';
import type { DeployUnit, UnitName } from '../../../../core/ports/deployer.ts';
import { cleanPath } from '../../../../repository/built-paths.ts';
import type {
  ManifestChange,
  RepositoryReader,
  RepositorySnapshot,
} from '../../../../repository/manifests.ts';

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

/** Shows a snapshot as if it had never had these files, or this unit. */
export function withoutApp(
  snapshot: RepositorySnapshot,
  unit: DeployUnit,
  paths: readonly string[],
): RepositorySnapshot {
  const { repository } = snapshot;
  const isOwn = (id: UnitName | undefined): boolean =>
    id?.kind === unit.id.kind && id?.namespace === unit.id.namespace && id.name === unit.id.name;
  const listFolder: RepositoryReader['listFolder'] = async (folder) => {
    const entries = await repository.listFolder(folder);
    const isLeft = async (path: string): Promise<boolean> =>
      !paths.some((each) => isInside(path, each)) ||
      (!paths.includes(path) && (await listFolder(path)) !== undefined);
    const left = await Promise.all((entries ?? []).map(({ name }) => isLeft(join(folder, name))));
    return left.includes(true) ? entries?.filter((_, at) => left[at]) : undefined;
  };
  return {
    ...snapshot,
    repository: {
      readFile: async (path) => (paths.includes(path) ? undefined : repository.readFile(path)),
      listFolder,
    },
    async covering(path) {
      const found = await snapshot.covering(path);
      return isOwn(found?.id) ? snapshot.covering(cleanPath(dirname(unit.path))) : found;
    },
    units: async () => (await snapshot.units()).filter(({ id }) => !isOwn(id)),
    hasUnit: async (id) => !isOwn(id) && snapshot.hasUnit(id),
  };
}
