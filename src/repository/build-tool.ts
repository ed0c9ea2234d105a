/** Works out which tool a deploy unit (a Flux Kustomization or an Argo CD Application) uses to build its directory. */

import { formatObjectName } from '../core/names/names.ts';
import { type BuildTool, type DeployUnit, unitKindOf } from '../core/ports/deployer.ts';
import { kustomizationNames } from './kustomization.ts';
import type { RepositoryReader } from './manifests.ts';

/**
 * A build tool, once 'auto' has been resolved. 'flux' means Kustomize as Flux runs it: if a directory has no
 * kustomization file, every manifest under it is included.
 */
export type ResolvedTool = Exclude<BuildTool, 'auto'> | 'flux';

export async function toolOf(
  repository: RepositoryReader,
  { tool, path }: DeployUnit,
): Promise<ResolvedTool> {
  if (tool !== 'auto') return tool ?? 'flux';
  const names = ((await repository.listFolder(path)) ?? []).map(({ name }) => name);
  if (names.includes('Chart.yaml')) return 'helm';
  return names.some((name) => kustomizationNames.includes(name)) ? 'kustomize' : 'directory';
}

export function isFluxUnit({ id }: DeployUnit): boolean {
  return id.kind === undefined;
}

/** Names a unit in messages: `Argo CD Application argocd/jellyfin`. */
export function describeUnit({ id }: DeployUnit): string {
  return `${unitKindOf(id)} ${formatObjectName(id)}`;
}
