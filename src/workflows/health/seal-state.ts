/** The stored state of Vault's nodes and of the incidents about them. */

import { z } from 'zod';
import type { Replica } from '../../core/ports/vault.ts';
import { vaultFaultCauses } from '../../core/ports/vault-health.ts';
import { storedAs } from '../../engine/records/stored-names.ts';
import { withUpgrades } from '../../engine/records/upgrade.ts';
import { incidentFields, shortText, timestamp } from './incident.ts';

const tlsMismatch = {
  certificateNames: z.array(shortText).max(40).optional(),
  needsTls: z.boolean().optional(),
};

export const ObservedReplica = z.strictObject({
  /** The node's name from the configuration, or Vault's host if the configuration lists no nodes. */
  name: z.string().max(253),
  state: z.enum(['active', 'standby', 'sealed', 'uninitialised', 'unreachable']),
  /** When the node was first seen in this state. */
  since: timestamp,
  unseal: z.strictObject({ given: z.int(), needed: z.int(), of: z.int() }).optional(),
  unsealKey: z.string().max(100).optional(),
  isMigrating: z.boolean().optional(),
  isRemoved: z.boolean().optional(),
  isCutOff: z.boolean().optional(),
  sealedNamespace: shortText.optional(),
  why: shortText.optional(),
  certificate: z.enum(['expired', 'untrusted']).optional(),
  ...tlsMismatch,
  isProxyError: z.boolean().optional(),
  /** Since when the node has been down, in whichever state. */
  downSince: timestamp.optional(),
});

export type ObservedReplica = z.infer<typeof ObservedReplica>;

/**
 * The ExternalSecrets whose next refresh needs Vault: the first few by name, the number of others that are due within
 * the hour, and the number that are overdue.
 */
export const SecretsDue = z.strictObject({
  next: z.array(z.strictObject({ name: z.string().max(320), at: timestamp })).max(3),
  more: z.int(),
  past: z.int(),
  /** The number that have started to fail during the incident. */
  failing: z.int().optional(),
});

export type SecretsDue = z.infer<typeof SecretsDue>;

export const resyncStorageLimits = { names: 500, failed: 10 } as const;

/** An ExternalSecret that still fails. */
export const FailedResync = z.strictObject({ name: z.string().max(320), why: shortText });

export type FailedResync = z.infer<typeof FailedResync>;

/** The progress of the resync after an unseal, which revalidates stores and syncs the failed ExternalSecrets. */
export const Resync = z.strictObject({
  /** When Vault became available again. */
  since: timestamp,
  /**
   * The ExternalSecrets that failed during the outage. `total` may exceed the number of stored names. Once the resync has
   * ended, these are instead the failing ones that it leaves to other alerts, and doesn't count.
   */
  names: z.array(z.string().max(320)).max(resyncStorageLimits.names),
  total: z.int().min(0),
  live: z.int().min(0),
  /** The first few that still fail. */
  failed: z.array(FailedResync).max(resyncStorageLimits.failed),
  /** A description of the stores that aren't Ready. */
  stores: shortText.optional(),
  endedAt: timestamp.optional(),
});

export type Resync = z.infer<typeof Resync>;

export const SealIncident = z.strictObject({
  ...incidentFields,
  /** `warning`: Vault works, but a node is down. `emergency`: no node is active, or the bot's requests fail. */
  severity: z.enum(['warning', 'emergency']),
  /** `emergency` once Vault has served nobody. A fault that may only lock out the bot doesn't count. */
  worst: z.enum(['warning', 'emergency']),
  /** True if the incident began before monitoring did, so its start time is unknown. */
  found: z.boolean().optional(),
  /** True if Vault refused logins at some point. The bot notices that minutes later than any other fault. */
  hadFault: z.boolean().optional(),
  reminders: z.int(),
  remindAt: timestamp,
  /** When all nodes became healthy again. The incident ends once they have stayed healthy for `stableMs`. */
  calmSince: timestamp.optional(),
  /** When the thread last got the all-clear that follows a mention. */
  clearedAt: timestamp.optional(),
  /** How often Vault went down again after such an all-clear. */
  relapses: z.int().optional(),
  due: SecretsDue.optional(),
  /** The resync after an unseal. Absent while Vault has no active node. */
  resync: storedAs('healing', Resync.optional()),
});

export type SealIncident = z.infer<typeof SealIncident>;

export const SealState = z.strictObject({
  last: z.int().min(0),
  replicas: z.array(ObservedReplica).max(50),
  /** Since when no node has been active. */
  leaderlessSince: timestamp.optional(),
  /** The incidents that are open or not fully published, oldest first. */
  incidents: z.array(SealIncident).max(20),
  /** Why Vault doesn't work although a node is active, and when the bot first saw that. */
  fault: z
    .strictObject({ cause: z.enum(vaultFaultCauses), why: shortText, since: timestamp, ...tlsMismatch })
    .optional(),
});

export type SealState = z.infer<typeof SealState>;

export function findOpenIncident({ incidents }: SealState): SealIncident | undefined {
  const last = incidents.at(-1);
  return last?.endedAt === undefined ? last : undefined;
}

const maxRelapses = 2;

/** Whether Vault has gone down so often that it gets no all-clear until the incident ends. */
export function isUnstable({ relapses = 0, endedAt }: SealIncident): boolean {
  return relapses >= maxRelapses && endedAt === undefined;
}

/** Whether Vault is down, or was and the ExternalSecrets haven't been resynced yet. */
export function isResyncOutstanding(state: SealState): boolean {
  const open = findOpenIncident(state);
  return open !== undefined && mayHaveVictims(open) && open.resync?.endedAt === undefined;
}

/** Whether Vault may have failed External Secrets at some point. */
function mayHaveVictims({ worst, hadFault }: SealIncident): boolean {
  return worst === 'emergency' || hadFault === true;
}

/** Whether the bot couldn't use Vault at some point. The first emergency of an incident always has a mention. */
export function hadEmergency({ worst, mentionedAt }: SealIncident): boolean {
  return worst === 'emergency' || mentionedAt !== undefined;
}

export type ReplicaState = ObservedReplica['state'];

export const initialSealState: SealState = { last: 0, replicas: [], incidents: [] };

export const sealRecord = {
  name: 'incident-seals',
  schema: withUpgrades('incident-seals', SealState),
  empty: initialSealState,
};

/** Whether the node is unsealed, and not known to be cut off from the leader. */
export function isWorking({ state, isCutOff }: Pick<Replica, 'state' | 'isCutOff'>): boolean {
  return state === 'active' || (state === 'standby' && isCutOff !== true);
}

/** Whether the node is waiting for unseal keys. A node with auto-unseal doesn't accept them. */
export function needsUnsealKeys(node: UnsealableReplica): boolean {
  return canBeUnsealed(node) && node.unsealKey === undefined && node.sealedNamespace === undefined;
}

export function canBeUnsealed({ state, isRemoved }: Pick<Replica, 'state' | 'isRemoved'>): boolean {
  return state === 'sealed' && isRemoved !== true;
}

export type UnsealableReplica = Pick<
  Replica,
  'name' | 'state' | 'unsealKey' | 'sealedNamespace' | 'isRemoved'
>;

const maxFaultDelayMs = 5 * 60_000;

/** Returns the time from which a failing ExternalSecret or store may be an effect of the incident. */
export function earliestEffectOf(incident: SealIncident): number {
  const { found, hadFault, since } = incident;
  // If the outage began before monitoring did, it may have caused any of the failures.
  if (found === true && mayHaveVictims(incident)) return 0;
  return Date.parse(since) - (hadFault === true ? maxFaultDelayMs : 0);
}
