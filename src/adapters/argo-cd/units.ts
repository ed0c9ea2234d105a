/**
 * Converts the sources of an Argo CD Application into `DeployUnit`s, each of which describes how one directory is
 * built.
 */

import { Namespace } from '../../core/names/names.ts';
import { isSameRepository } from '../../core/names/repository-url.ts';
import type { DeployUnit, GitBranch, UnitName } from '../../core/ports/deployer.ts';
import { type ApplicationSource, type ApplicationSpec, repositoryPath } from './objects.ts';

/**
 * Whether a source or generator tracks the given branch. The revision `HEAD` means the repository's default branch,
 * and matches unless the caller passes `isDefault: false`.
 */
export function tracksBranch(
  { url, revision }: Pick<ApplicationSource, 'url' | 'revision'>,
  { branch, isDefault = true, ...repository }: GitBranch,
): boolean {
  const isBranch = revision === 'HEAD' ? isDefault : revision.replace(/^refs\/heads\//, '') === branch;
  return isBranch && isSameRepository(url, repository.url);
}

/** Returns one `DeployUnit` for each directory of the branch that the Application builds. */
export function unitsOf(id: UnitName, spec: ApplicationSpec, branch: GitBranch): readonly DeployUnit[] {
  return spec.sources.flatMap((source) => {
    const { path, tool, directory, releaseName, components } = source;
    if (path === undefined || !tracksBranch(source, branch)) return [];
    return {
      id,
      runsAs: spec.project === 'default' ? undefined : spec.project,
      path,
      tool,
      directory,
      valueFiles: source.valueFiles.flatMap((file) => valueFileIn(branch, spec, { path, file }) ?? []),
      releaseName: releaseName ?? (id.kind === 'Application' ? id.name : undefined),
      components: components.map((each) => repositoryPath(`${path}/${each}`)),
      targetNamespace: Namespace.safeParse(source.kustomizeNamespace).data,
      renames: source.renames,
      defaultNamespace: Namespace.safeParse(spec.destination.namespace).data,
      createsNamespace: spec.createsNamespace,
      // Assume that SOPS files aren't decrypted. Argo CD needs a plugin for that, and the bot can't tell whether one
      // is set up or which files it decrypts.
      decrypts: false,
    };
  });
}

/** Resolves a Helm value file to its path in the repository. Undefined if it is somewhere else. */
function valueFileIn(
  branch: GitBranch,
  { sources }: ApplicationSpec,
  { path, file }: { readonly path: string; readonly file: string },
): string | undefined {
  if (file.includes('://')) return undefined;
  const [, ref, rest = ''] = /^\$([^/]+)\/(.*)$/s.exec(file) ?? [];
  if (ref === undefined) return repositoryPath(file.startsWith('/') ? file : `${path}/${file}`);
  const isHere = sources.some((each) => each.ref === ref && tracksBranch(each, branch));
  return isHere ? repositoryPath(rest) : undefined;
}
