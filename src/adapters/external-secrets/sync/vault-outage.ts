/** Asks Vault's nodes whether an outage explains a failed read. */

import type { Call } from '../../../core/async/call.ts';
import type { Replica } from '../../../core/ports/vault.ts';
import type { SyncContext } from './context.ts';

/** All syncs that deliver one write have the same `Call`, so thousands of them may ask at once. */
const polls = new WeakMap<Call, { readonly at: number; readonly nodes: Promise<readonly Replica[]> }>();

const maxAgeMs = 400;

/** With `vault-sealed`, someone has to unseal Vault. `vault-unreachable` may be a brief restart or election. */
export type VaultOutage = 'vault-sealed' | 'vault-unreachable';

export async function findVaultOutage(
  { replication, clock }: SyncContext,
  call: Call,
): Promise<VaultOutage | undefined> {
  if (replication === undefined) return undefined;
  const [last, now] = [polls.get(call), clock.monotonic()];
  const poll = last && now - last.at < maxAgeMs ? last : { at: now, nodes: replication.replicas(call) };
  polls.set(call, poll);
  const nodes = await poll.nodes;
  if (nodes.length === 0 || nodes.some(({ state }) => state === 'active')) return undefined;
  return nodes.every(needsUnsealing) ? 'vault-sealed' : 'vault-unreachable';
}

function needsUnsealing({ state, unsealKey }: Replica): boolean {
  return state === 'sealed' && unsealKey === undefined;
}
