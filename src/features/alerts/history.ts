/** Remembers when recent incidents started and ended, for `secret activity`. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import type { RecordKind, RecordStore } from '../../engine/records/records.ts';
import { timestamp } from '../../workflows/health/incident.ts';

/**
 * The start and end of one incident. It holds no secret names or causes, so anyone with the `read` permission may see
 * it.
 */
const PastIncident = z.strictObject({
  /** The kind of incident, as the `role` (record type) under which it was stored, such as `incident-seals`. */
  kind: z.string().max(63),
  /** The Vault or mount, unless it is the main one. */
  instance: z.string().max(100).optional(),
  number: z.int(),
  since: timestamp,
  endedAt: timestamp.optional(),
});

export type PastIncident = z.infer<typeof PastIncident>;

export const maxPastIncidents = 100;

/** The most recently ended incidents, oldest first. */
export const incidentHistory: RecordKind<PastIncident[]> = {
  name: 'incident-history',
  schema: z.array(PastIncident).max(maxPastIncidents),
  replacesUnsigned: true,
};

/**
 * Adds ended incidents to the stored history. Safe to repeat. Returns false, without saving, if another process
 * changed the history at the same time.
 */
export async function addToHistory(
  store: RecordStore,
  ended: readonly PastIncident[],
  call: Call,
): Promise<boolean> {
  const records = store.of(incidentHistory);
  const stored = await records.get(call);
  const all = uniqueIncidents([...(stored?.record ?? []), ...ended]).slice(-maxPastIncidents);
  return (await records.save(stored, all, call)) !== undefined;
}

/** If an incident is listed twice, the later entry wins. */
export function uniqueIncidents(all: readonly PastIncident[]): PastIncident[] {
  return uniqueBy(all, (each) => `${each.kind} ${each.instance} ${each.number} ${each.since}`);
}
