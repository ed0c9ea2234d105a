/** Installs the simulated deployers in the mock cluster. */

import { runApplicationSets } from './argo-cd/application-sets.ts';
import { runApplications } from './argo-cd/applications.ts';
import type { Controller, ControllerContext } from './controller.ts';
import type { ReadTree } from './flux/build.ts';
import { startFlux } from './flux/flux.ts';

export type SimulatedDeployer = 'flux' | 'argocd';

const fluxGroups = ['kustomize', 'source', 'helm'].map((name) => `${name}.toolkit.fluxcd.io`);

/** Argo Rollouts has the same API group, so these are hidden one by one. */
const argoCdKinds = ['Application', 'ApplicationSet', 'AppProject'];

/** Starts the deployers' controllers if there is a repository to read, and hides the kinds of the other deployers. */
export function startDeployers(
  context: ControllerContext,
  deployers: readonly SimulatedDeployer[],
  trees: ReadTree | undefined,
): readonly Controller[] {
  const { missingGroups, missingKinds } = context.faults;
  if (!deployers.includes('flux')) for (const group of fluxGroups) missingGroups.add(group);
  if (!deployers.includes('argocd')) for (const kind of argoCdKinds) missingKinds.add(kind);
  if (trees === undefined) return [];
  return deployers.flatMap((deployer) =>
    deployer === 'flux'
      ? [startFlux(context, trees)]
      : [runApplications(context, trees), runApplicationSets(context, trees)],
  );
}
