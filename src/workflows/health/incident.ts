/**
 * The state that all kinds of incident share.
 *
 * It is plain data, stored in a Lease so that another bot pod can continue with the same message. Threat: anyone with
 * a signing key can forge an incident. It is parsed with its schema, so the worst result is wrong text in the alerts
 * channel.
 */

import { z } from 'zod';
import { storedAs } from '../../engine/records/stored-names.ts';

export const timestamp = z.iso.datetime();

export const shortText = z.string().max(300);

/** A message in an incident's thread. */
export const Entry = z.strictObject({
  at: timestamp,
  title: storedAs('words', shortText),
  /** The change that caused the entry. */
  line: shortText.optional(),
  state: z.enum(['failure', 'warning', 'success']),
  /** True if things got worse and someone has to act. The entry is then sent to the channel, with mentions. */
  mention: z.boolean(),
});
export type Entry = z.infer<typeof Entry>;

/** The fields that are needed to publish an incident. */
export const incidentFields = {
  number: z.int().min(1),
  since: timestamp,
  /** The number of changes, and how many of them got no reply in the Slack thread under the incident's alert. */
  changes: z.int(),
  suppressed: z.int(),
  /** When the latest thread replies were added. Used to rate-limit the replies. */
  recent: z.array(timestamp).max(20),
  /** Entries that haven't been posted yet, oldest first. */
  entries: z.array(Entry).max(40),
  mentionedAt: timestamp.optional(),
  endedAt: timestamp.optional(),
  /**
   * The reference to the incident's Slack message and, in the next field, when it was posted. Both are absent until
   * the message is posted.
   */
  messageRef: z.record(z.string().max(40), z.string().max(200)).optional(),
  publishedAt: timestamp.optional(),
} as const;

export const PublishableIncident = z.strictObject(incidentFields);
export type PublishableIncident = z.infer<typeof PublishableIncident>;

/** The stored state of one kind of incident. */
export interface Incidents {
  /** The number of the latest incident. */
  readonly last: number;
  /** The incidents that are open or not fully published, oldest first. */
  readonly incidents: readonly (PublishableIncident & { readonly calmSince?: string | undefined })[];
}

export interface IncidentRules {
  /** How long a problem must last before it is reported. */
  readonly graceMs: number;
  /** How long it must be gone before its incident ends. */
  readonly stableMs: number;
}

/**
 * The most thread replies per incident within `entryWindowMs`. Further changes get no reply, and only increase the
 * number of changes shown in the alert.
 */
const maxEntriesPerWindow = 8;

const entryWindowMs = 15 * 60_000;

const maxEntries = 40;

export function newIncident(number: number, at: number): Omit<PublishableIncident, 'endedAt'> {
  return { number, since: isoTime(at), changes: 0, suppressed: 0, recent: [], entries: [] };
}

/**
 * Counts a change, and adds an entry about it to the incident's Slack thread unless there were too many recently.
 * Threat: a component that flaps all night would produce an unreadable thread.
 */
export function addRateLimitedEntry<I extends PublishableIncident>(incident: I, entry: Entry): I {
  const at = Date.parse(entry.at);
  const recent = incident.recent.filter((each) => Math.abs(at - Date.parse(each)) < entryWindowMs);
  const changed = { ...incident, changes: incident.changes + 1, recent };
  if (recent.length < maxEntriesPerWindow)
    return addEntry({ ...changed, recent: addRecent(recent, entry.at) }, entry);
  // An entry that mentions people is posted despite the limit. It isn't added to `recent`, because one extra item
  // there means that the "It keeps changing" notice below was already posted.
  if (entry.mention) return addEntry(changed, entry);
  const suppressed = { ...changed, suppressed: incident.suppressed + 1 };
  if (recent.length > maxEntriesPerWindow) return suppressed;
  const title = 'The status keeps changing, so Chatelaine will only update the original alert for now';
  return addEntry(
    { ...suppressed, recent: addRecent(recent, entry.at) },
    { ...entry, title, state: 'warning' },
  );
}

function addRecent(recent: readonly string[], at: string): string[] {
  return [...recent, at].slice(-20);
}

/** Adds an entry regardless of the rate limit. */
export function addEntry<I extends PublishableIncident>(incident: I, entry: Entry): I {
  const mentionedAt = entry.mention ? { mentionedAt: entry.at } : {};
  return { ...incident, ...mentionedAt, entries: [...incident.entries, entry].slice(-maxEntries) };
}

/**
 * Records an incident's Slack message and when it was first published. That message already mentions people, so the
 * mentions are removed from thread entries that were queued before it.
 */
export function markPublished<S extends Incidents>(
  state: S,
  number: number,
  messageRef: Readonly<Record<string, string>>,
  at: number,
): S {
  return updateIncident(state, number, (incident) => ({
    ...incident,
    messageRef,
    publishedAt: incident.publishedAt ?? isoTime(at),
    entries: incident.entries.map((entry) =>
      Date.parse(entry.at) > at ? entry : { ...entry, mention: false },
    ),
  }));
}

/** The times of an incident whose problem is gone at `at`. It ends once the problem has been gone for `stableMs`. */
export function calmTimes(known: string | undefined, at: number, stableMs: number) {
  const calmSince = earliest(known, isoTime(at));
  return { calmSince, ...(at - Date.parse(calmSince) >= stableMs && { endedAt: isoTime(at) }) };
}

/** Removes the oldest entry, which has been posted. */
export function removePublishedEntry<S extends Incidents>(state: S, number: number): S {
  return updateIncident(state, number, (incident) => ({ ...incident, entries: incident.entries.slice(1) }));
}

/** Removes an incident that has ended and was fully published. */
export function removeIncident<S extends Incidents>(state: S, number: number): S {
  return { ...state, incidents: state.incidents.filter((incident) => incident.number !== number) };
}

/** Applies `change` to the incident with this number. Changes nothing if there is no such incident. */
export function updateIncident<S extends Incidents>(
  state: S,
  number: number,
  change: (incident: S['incidents'][number]) => S['incidents'][number],
): S {
  return {
    ...state,
    incidents: state.incidents.map((each) => (each.number === number ? change(each) : each)),
  };
}

/**
 * Returns the start of an ongoing condition, but no later than `at`. Threat: after a clock was set back, or with
 * another machine's clock, the stored start can be in the future, and timers based on it would wait too long.
 */
export function earliest(known: string | undefined, at: string): string {
  return known === undefined || known > at ? at : known;
}

export function isoTime(at: number): string {
  return new Date(at).toISOString();
}
