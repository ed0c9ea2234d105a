/** Installs the simulated deployers, Flux and Argo CD, in the mock cluster. */

import { runApplicationSets } from './argo-cd/application-sets.ts';
import { runApplications } from './argo-cd/applications.ts';
import type { Controller, ControllerContext } from './controller.ts';
import type { ReadTree } from './flux/build.ts';
import { startFlux } from './flux/flux.ts';

export type SimulatedDeployer = 'flux' | 'argocd';

const fluxGroups = ['kustomize', 'source', 'helm'].map((name) => `${name}.toolkit.fluxcd.io`);

/**
 * The kinds to hide if Argo CD isn't installed. Hiding the whole `argoproj.io` API group would also hide Argo
 * Rollouts.
 */
const argoCdKinds = ['Application', 'ApplicationSet', 'AppProject'];

/**
 * Starts the controllers of the listed deployers, unless there is no Git repository to read (`trees`). For a deployer
 * that isn't listed, makes the API server respond as if its CRDs weren't installed.
 */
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
