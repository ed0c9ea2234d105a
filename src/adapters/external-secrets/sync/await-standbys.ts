/** Holds back a sync until the OpenBao standbys that may serve it have the latest write. */

import type { Call } from '../../../core/async/call.ts';
import { waitUntil } from '../../../core/async/poll.ts';
import { isActiveService } from '../../../core/names/vault-address.ts';
import type { Replica, Replication } from '../../../core/ports/vault.ts';
import { mayHideReadingStandbys, standbyServesReads } from '../../../core/ports/vault-health.ts';
import type { SyncDoubt } from '../../../core/reasons/external-secrets.ts';
import type { SecretSummary } from '../external-secret.ts';
import type { SyncContext } from './context.ts';

/** How often to poll the standbys, and for how long at most. A healthy standby is only a few milliseconds behind. */
const catchUp = { intervalMs: 200, timeoutMs: 5_000 };

/** `unconfirmed` names the nodes that may still serve an older value. */
type Standbys = { readonly unconfirmed: readonly string[] } | 'no-standby-reads';

/**
 * Caches the standby check for each `Call`. All syncs that deliver one Vault write use the same `Call` and start
 * after that write, so one check is enough for all of them.
 */
const checks = new WeakMap<Call, Promise<Standbys>>();

/**
 * Waits until the standbys have the latest write. Returns why the sync may still read an older value, or undefined if
 * it can't. Throws only the call's abort reason.
 */
export async function awaitStandbys(
  context: SyncContext,
  secret: SecretSummary | undefined,
  mark: string,
  call: Call,
): Promise<SyncDoubt | undefined> {
  const { replication, index } = context;
  if (replication === undefined || secret === undefined) return undefined;
  if (index.serversOf(secret).every((server) => isActiveService(server))) return undefined;
  const check = checks.get(call) ?? checkStandbys(context, replication, call);
  checks.set(call, check);
  const standbys = await check;
  if (standbys === 'no-standby-reads') return undefined;
  // If `force-sync` already has this request's value, the sync started before this check, when a standby may still
  // have been behind.
  if (secret.mark === mark) return { code: 'standby-read', unconfirmed: [] };
  if (standbys.unconfirmed.length === 0) return undefined;
  return { code: 'standby-read', unconfirmed: [...standbys.unconfirmed] };
}

async function checkStandbys(
  { clock }: SyncContext,
  replication: Replication,
  call: Call,
): Promise<Standbys> {
  const replicas = await replication.replicas(call);
  // Wait for unreachable nodes too, because External Secrets may reach a node that the bot can't. A sealed node
  // serves no reads, so it is ignored.
  let behind = replicas.filter(({ state }) => state === 'standby' || state === 'unreachable');
  if (behind.length === 0 && mayHideReadingStandbys(replicas)) return findUnlisted(replication, call);
  if (behind.length === 0 || !mayServeReads(replicas)) return 'no-standby-reads';
  const active = replicas.find(({ state }) => state === 'active');
  const target = active && (await replication.appliedIndex(active, call));
  if (target !== undefined) {
    await waitUntil({ clock, call }, catchUp, async () => {
      const indexes = await Promise.all(behind.map((each) => replication.appliedIndex(each, call)));
      behind = behind.filter((_, position) => (indexes[position] ?? 0) < target);
      return behind.length === 0;
    });
  }
  return { unconfirmed: behind.map(({ name }) => name) };
}

/** The bot has no address for these standbys, so it can't ask what they have applied. A single node has none. */
async function findUnlisted(replication: Replication, call: Call): Promise<Standbys> {
  const raft = await replication.raft(call);
  const standbys = raft.state === 'known' ? raft.peers.filter(({ role }) => role !== 'leader') : [];
  return standbys.length === 0 ? 'no-standby-reads' : { unconfirmed: standbys.map(({ name }) => name) };
}

/** Whether the standbys may answer reads themselves. If no node reports its version, this assumes that they do. */
function mayServeReads(replicas: readonly Replica[]): boolean {
  const known = replicas.filter(({ version, product }) => version !== undefined || product === 'hashicorp');
  return known.length === 0 || known.some((each) => standbyServesReads(each));
}
