/** Implements the Deployer port for whichever deployers the cluster has: Flux, Argo CD, both or neither. */

import { isKnownError } from '../../core/errors.ts';
import type { DeployCoverage, Deployer, Deployments } from '../../core/ports/deployer.ts';
import { ArgoApplyWatch, type ArgoWatchOptions } from '../argo-cd/apply-watch.ts';
import { argoDeployments } from '../argo-cd/deployments.ts';
import { readArgoObjects } from '../argo-cd/status.ts';
import { firstApplier } from '../deployers/matching.ts';

interface DeployerOptions extends ArgoWatchOptions {
  readonly flux: Deployer;
  /** Whether the cache has any Flux Kustomization. */
  readonly hasFlux: () => boolean;
}

export function createDeployer(options: DeployerOptions): Deployer {
  const { flux, hasFlux } = options;
  /**
   * The names of the deployers that the last call to `deployments` found. They can't come from the cache: Argo CD
   * Applications aren't cached, because their status is large and changes constantly.
   */
  let found: readonly string[] = [];
  return {
    get name() {
      return found.join(' or ') || (hasFlux() ? flux.name : 'your deployment tool');
    },
    get cannotVerifyReview() {
      return !hasFlux();
    },
    async deployments(call) {
      const [ofFlux, argo] = await Promise.all([
        flux.deployments(call),
        readArgoObjects(options, call).catch((error: unknown) => {
          // A Flux cluster keeps working if the bot isn't allowed to see an Argo CD next to it. The doctor reports that.
          if (isKnownError(error, 'kubernetes-denied') && hasFlux()) return undefined;
          throw error;
        }),
      ]);
      const all = combineDeployments([ofFlux, argo && argoDeployments(argo)]);
      found = all.deployers;
      return all;
    },
    // Only Flux is asked. Argo CD doesn't revert fields that someone adds by hand if Git never had them, so `Synced`
    // doesn't show that the whole object was reviewed.
    reviewedSources: (objects) => flux.reviewedSources(objects),
    apply: (request, mark, call) =>
      request.unit.kind === undefined
        ? flux.apply(request, mark, call)
        : new ArgoApplyWatch(options, request, call).run(),
  };
}

/** Merges what several deployers report. One that deploys nothing is left out, so that no message mentions it. */
export function combineDeployments(candidates: readonly (Deployments | undefined)[]): Deployments {
  const all = candidates.filter((each) => each !== undefined).filter(({ deployers }) => deployers.length > 0);
  const first = <Found>(find: (each: Deployments) => Found | undefined): Found | undefined =>
    all.map(find).find((each) => each !== undefined);
  return {
    deployers: all.flatMap(({ deployers }) => deployers),
    coverageOf: (location) => closestCoverage(all.map((each) => each.coverageOf(location))),
    unitsBuilding: (location) => all.flatMap((each) => each.unitsBuilding(location)),
    unitsFollowing: (branch) => all.flatMap((each) => each.unitsFollowing(branch)),
    deployedElsewhere: (location) => all.flatMap((each) => each.deployedElsewhere?.(location) ?? []),
    remotes: () => all.flatMap((each) => each.remotes?.() ?? []),
    hasUnit: (unit) => all.some((each) => each.hasUnit(unit)),
    contentsOf: (unit, location) => first((each) => each.contentsOf(unit, location)),
    followedBranch: (url) => first((each) => each.followedBranch(url)),
    applierOf: (object, branch) => firstApplier(all.flatMap((each) => each.applierOf(object, branch) ?? [])),
    usersOfSecret: (secret, which) => all.flatMap((each) => each.usersOfSecret(secret, which)),
    decryptionSecrets: () => all.flatMap((each) => each.decryptionSecrets()),
    commitsOf: (unit) => all.flatMap((each) => each.commitsOf?.(unit) ?? []),
    appliedSecrets: () => all.flatMap((each) => each.appliedSecrets()),
  };
}

/**
 * Picks which deployer applies a path. If both Flux and Argo CD do, the one with the longer (more specific) directory
 * wins, because one often applies a parent directory of the other's.
 */
function closestCoverage(coverages: readonly DeployCoverage[]): DeployCoverage {
  const [closest] = coverages
    .filter((each) => each.state === 'covered')
    .toSorted((a, b) => b.unit.path.length - a.unit.path.length);
  const reasons = coverages.flatMap((each) => (each.state === 'uncovered' ? each.why : []));
  return (
    closest ?? {
      state: 'uncovered',
      why: reasons.join('; ') || 'no GitOps controller was found in this cluster',
    }
  );
}
