/** Runs the discovery of checks and issuers with the user's own kubeconfig. */

import { readOnlySend } from '../adapters/clients/kubernetes/read-only.ts';
import type { Send } from '../adapters/clients/kubernetes/request.ts';
import { readTopology } from '../adapters/topology/topology.ts';
import type { Call } from '../core/async/call.ts';
import { type Discovered, type DiscoveryOptions, findKeys } from '../features/discovery/discover.ts';
import { terraformFileName } from '../features/discovery/terraform.ts';
import { readFilesInClone } from '../setup/init/checkout.ts';

/** Throws the cluster's errors if the ExternalSecrets can't be listed. */
export async function discoverKeys(send: Send, options: DiscoveryOptions, call: Call): Promise<Discovered> {
  const topology = await readTopology(readOnlySend(send), options, call);
  const { folder } = options;
  return findKeys(topology, folder === undefined ? new Map() : readFilesInClone(folder, terraformFileName));
}
