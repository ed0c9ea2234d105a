/** The state machine for incidents about pods that are stuck on a reference, with one incident per Secret. */

import { z } from 'zod';
import type { Orphan } from '../../../changes/orphans/read.ts';
import type { StuckReason } from '../../../changes/references/stuck.ts';
import { namespaceOf } from '../../../core/names/names.ts';
import { StoredReason } from '../../../core/reasons/reason.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import { WayBack } from '../../../keys/state/way-back.ts';
import {
  calmTimes,
  type IncidentRules,
  incidentFields,
  newIncident,
  timestamp,
} from '../../../workflows/health/incident.ts';

/** Threat: a tenant floods the channel with workloads. */
const limits = { all: 20, perNamespace: 3 };

export const ReferenceIncident = z.strictObject({
  ...incidentFields,
  /** With its namespace. */
  secret: z.string().max(400),
  /** The first workload that is stuck on it. */
  workload: z.string().max(420),
  reason: StoredReason,
  /** Whether Vault had a missing key before, so that it isn't offered a new value. */
  isRemoved: z.boolean().optional(),
  isFromGit: z.boolean().optional(),
  wayBack: WayBack.optional(),
  /** When the last pod stopped waiting. */
  calmSince: timestamp.optional(),
});

export type ReferenceIncident = z.infer<typeof ReferenceIncident>;

export const ReferenceState = z.strictObject({
  last: z.int().min(0),
  incidents: z.array(ReferenceIncident).max(limits.all),
});

export type ReferenceState = z.infer<typeof ReferenceState>;

const empty: ReferenceState = { last: 0, incidents: [] };

export const referenceRecord = {
  name: 'optional-incident-references',
  schema: ReferenceState,
  empty,
  // A pod that doesn't know this reason would drop it, find no stuck pod, and end the alert.
  formats: {
    newest: 2,
    of: ({ incidents }: { readonly incidents: readonly Partial<ReferenceIncident>[] }): number =>
      incidents.some(({ reason }) => reason?.code === 'secret-orphaned') ? 2 : 1,
  },
};

export interface ReferenceObservation {
  readonly at: number;
  /** Their grace period is over. */
  readonly stuck: readonly {
    readonly secret: string;
    readonly workload: string;
    readonly reason: StuckReason | Orphan['reason'];
    readonly since: number;
    readonly isRemoved: boolean | undefined;
    readonly wayBack?: WayBack | undefined;
    readonly isFromGit: boolean;
  }[];
  /** Whether nothing has shown yet that no pod waits for the Secret. */
  mayBeStuck(secret: string): boolean;
}

/** A change only edits the alert, so that the channel hears of each Secret once. */
export function updateReferences(
  before: ReferenceState,
  seen: ReferenceObservation,
  rules: IncidentRules,
): ReferenceState {
  const incidents = before.incidents.map((each) => (each.endedAt ? each : updateOpen(each, seen, rules)));
  let { last } = before;
  for (const { since, ...found } of uniqueBy(seen.stuck, ({ secret }) => secret)) {
    const near = incidents.filter(
      (each) => !each.endedAt && namespaceOf(each.secret) === namespaceOf(found.secret),
    );
    const hasRoom = incidents.length < limits.all && near.length < limits.perNamespace;
    if (!hasRoom || near.some(({ secret }) => secret === found.secret)) continue;
    last += 1;
    incidents.push({ ...newIncident(last, since), ...found });
  }
  return { last, incidents };
}

function updateOpen(
  open: ReferenceIncident,
  seen: ReferenceObservation,
  { stableMs }: IncidentRules,
): ReferenceIncident {
  const { calmSince, ...rest } = open;
  const found = seen.stuck.find(({ secret }) => secret === open.secret);
  if (found !== undefined) return { ...rest, ...found, since: open.since };
  return seen.mayBeStuck(open.secret) ? open : { ...open, ...calmTimes(calmSince, seen.at, stableMs) };
}
