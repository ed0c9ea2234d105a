/** Implements the Deployer port for Flux. */

import type { Deployer } from '../../ports/deployer.ts';
import type { ApplyWatchOptions } from './apply-watch.ts';
import { ApplyWatch } from './apply-watch.ts';
import { fluxDeployments } from './deployments.ts';
import type { FluxReader } from './status.ts';
import { readFluxStatus } from './status.ts';

export function createFluxDeployer(options: ApplyWatchOptions & FluxReader): Deployer {
  return {
    name: 'Flux',
    deployments: async (call) => fluxDeployments(await readFluxStatus(options, call)),
    apply: (request, mark, call) => new ApplyWatch(options, request, mark, call).run(),
  };
}
