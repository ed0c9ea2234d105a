/** Implements the Deployer port for Flux. */

import type { Deployer } from '../../core/ports/deployer.ts';
import { AppliedFromGit } from './applied-from-git.ts';
import { ApplyWatch, type ApplyWatchOptions } from './apply-watch.ts';
import { fluxDeployments } from './deployments.ts';
import { readFluxStatus } from './status.ts';

type FluxDeployerOptions = ApplyWatchOptions & {
  /** Undefined if no repository is configured. Throws cache-not-ready while the index is incomplete. */
  readonly appliedFromGit: () => AppliedFromGit | undefined;
};

export function createFluxDeployer(options: FluxDeployerOptions): Deployer {
  return {
    name: 'Flux',
    deployments: async (call) => fluxDeployments(await readFluxStatus(options, call)),
    reviewedSources: (objects) => options.appliedFromGit()?.reviewedSources(objects) ?? [],
    apply: (request, mark, call) => new ApplyWatch(options, request, mark, call).run(),
  };
}
