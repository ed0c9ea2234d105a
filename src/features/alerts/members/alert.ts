/** Creates the monitor that reports Raft members which are missing from the configured nodes. */

import { findUnwatchedPeers, listingAdvice } from '../../../core/ports/raft-members.ts';
import type { Vault } from '../../../core/ports/vault.ts';
import { duplicateCard, vaultStatusAction } from '../cards.ts';
import { Monitor } from '../monitor.ts';
import { type SharedMonitorOptions, withVaultAndCluster } from '../monitor-options.ts';
import { memberCard } from './cards.ts';
import { type MemberObservation, type MemberState, memberRecord, updateMembers } from './incidents.ts';

interface MemberSources {
  readonly vault: Pick<Vault, 'raft'>;
  readonly shownName: string | undefined;
  /** The Vault's name, unless it is the main one. */
  readonly instance: string | undefined;
}

const everyMs = 30_000;

/** Vault audits each request for the Raft state, so it is read this rarely while every member is watched. */
const quietMs = 5 * 60_000;

/** `addresses` has the URL of each node that the seal monitor has polled, by name. */
export function monitorMembers(
  options: SharedMonitorOptions,
  { vault, shownName, instance }: MemberSources,
  addresses: ReadonlyMap<string, string>,
): Monitor<MemberState, MemberObservation> {
  const nodes = () => [...addresses].map(([name, address]) => ({ name, address }));
  const monitor: Monitor<MemberState, MemberObservation> = new Monitor({
    ...options,
    subject: 'Raft member',
    alertname: 'ChatelaineVaultMembers',
    everyMs,
    timeoutMs: 15_000,
    async observe(call, { incidents }) {
      const { seen } = monitor;
      const isQuiet = seen?.peers.length === 0 && incidents.length === 0;
      if (addresses.size === 0 || (isQuiet && options.clock.now() - seen.at < quietMs)) return undefined;
      const raft = await vault.raft(call);
      // An unknown state ends no incident. Otherwise it counts as quiet, because the policy may always deny that path.
      if (raft.state === 'unknown' && incidents.length > 0) return undefined;
      const at = options.clock.now();
      const since = seen?.peers.length ? seen.since : at;
      return { at, since, peers: findUnwatchedPeers(raft, nodes()) };
    },
    decide: ({ state, seen }) => ({
      state: updateMembers(state, seen, {
        ...options.rules,
        graceMs: Math.min(options.rules.graceMs, everyMs),
      }),
    }),
    record: { ...memberRecord, instance },
    stepOf: (_, { peers }) => (peers.every(({ healthy }) => healthy) ? undefined : 'check-node'),
    cards: {
      incident: (_, incident) =>
        withVaultAndCluster(
          memberCard(incident, listingAdvice(incident.peers, nodes(), instance)),
          shownName,
          options,
        ),
      duplicate: (incident) => duplicateCard(incident, vaultStatusAction),
    },
  });
  return monitor;
}
