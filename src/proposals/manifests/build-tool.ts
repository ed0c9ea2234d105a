/** Works out how a deploy unit builds its directory. */

import { formatObjectName } from '../../core/names.ts';
import type { BuildTool, DeployUnit } from '../../ports/deployer.ts';
import { deployerOf, unitKindOf } from '../../ports/deployer.ts';
import { kustomizationNames } from './kustomization.ts';
import type { RepositoryView } from './manifests.ts';

/** 'flux' is Kustomize, except that a directory without a kustomization file contributes everything under it. */
export type ResolvedTool = Exclude<BuildTool, 'auto'> | 'flux';

export async function toolOf(repository: RepositoryView, { tool, path }: DeployUnit): Promise<ResolvedTool> {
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

/** Names a unit's deployer in messages, even if the unit is unknown. */
export function deployerName(unit: DeployUnit | undefined): string {
  return unit === undefined ? 'your deployer' : deployerOf(unit.id);
}
