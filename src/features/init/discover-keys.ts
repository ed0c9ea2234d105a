/** Runs the discovery of checks and issuers with the user's own kubeconfig. */

import type { Call } from '../../core/async/call.ts';
import type { ListKeys, OwnTopology } from '../../core/ports/topology.ts';
import { readFilesInClone } from './checkout.ts';
import { type Discovered, findKeys } from './discovery/discover.ts';
import { terraformFileName } from './discovery/terraform.ts';

export async function discoverKeys(
  own: OwnTopology,
  listKeys: ListKeys | undefined,
  call: Call,
): Promise<Discovered> {
  const { folder } = own;
  const topology = await own.read(listKeys, call);
  return findKeys(topology, folder === undefined ? new Map() : readFilesInClone(folder, terraformFileName));
}
