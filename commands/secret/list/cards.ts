/** The cards of `secret list`. */

import { type Card, mentionActor, type Table, type Text } from '../../../src/core/cards/card.ts';
import { formatObjectName } from '../../../src/core/names/names.ts';
import { count, plural } from '../../../src/core/text.ts';
import { describeDuration } from '../../../src/core/time.ts';
import { pathsOf } from '../../../src/permissions/visible-secrets.ts';
import type { SyncedSecret } from '../../../src/ports/secret-sync.ts';
import {
  type OverdueRotation,
  overdueName,
  type RotationReport,
} from '../../../src/rotation/schedule/metadata-cache.ts';

/** Makes a Vault outage the card's title, because it matters more than the list. */
export function withOutage(card: Card, outage: string, summary: string): Card {
  return {
    ...card,
    state: 'warning',
    title: outage,
    lines: [
      `Running apps keep their current secrets. The statuses shown here are from the last sync. ${summary}.`,
      ...(card.lines ?? []),
    ],
    actions: [{ label: 'Vault status', command: 'vault status' }],
  };
}

interface Counts {
  readonly notReady: number;
  readonly waiting: number;
  /** Counts workloads, not secrets. */
  readonly failing: number;
}

export function summaryOf(
  all: readonly SyncedSecret[],
  counts: Counts,
  namespace: string | undefined,
): string {
  const { notReady, waiting, failing } = counts;
  const synced = syncSummary(all, counts, namespace);
  if (failing === 0) return synced;
  return `${synced}, ${notReady + waiting === 0 ? 'but' : 'and'} ${count(failing, 'workload')} ${plural(failing, 'is', 'are')} failing`;
}

function syncSummary(
  all: readonly SyncedSecret[],
  { notReady, waiting }: Counts,
  namespace: string | undefined,
): string {
  const where = namespace === undefined ? '' : ` in ${namespace.replace(/^(.*):$/, 'cluster $1')}`;
  if (all.length === 0) return `No secrets${where} are visible to you`;
  const secrets = `${count(all.length, 'secret')}${where}`;
  if (notReady > 0)
    return `${notReady} of ${secrets} ${plural(notReady, 'isn’t', 'aren’t')} syncing${waiting === 0 ? '' : `, and ${waiting} ${plural(waiting, 'is', 'are')} waiting for a value`}`;
  if (waiting > 0) return `${waiting} of ${secrets} ${plural(waiting, 'is', 'are')} waiting for a value`;
  if (all.length === 1) return `The only secret${where} is Ready`;
  return all.length === 2 ? `Both secrets${where} are Ready` : `All ${secrets} are Ready`;
}

export function overdueCard({ overdue, checked, unreadable, why }: RotationReport, now: number): Card {
  return {
    state: unreadable > 0 ? 'warning' : 'info',
    title:
      checked === 0 && unreadable > 0
        ? 'Can’t tell whether any rotations are overdue'
        : overdue.length === 0
          ? 'No rotations are overdue'
          : `${count(overdue.length, 'rotation')} ${plural(overdue.length, 'is', 'are')} overdue`,
    lines: [
      ...overdue.map((each): Text => overdueLine(each, now)),
      ...(unreadable > 0 ? [`Couldn’t read ${count(unreadable, 'Vault path')}: ${why}.`] : []),
    ],
    details: [`Checked ${count(checked, 'path')}.`],
  };
}

export function tableWithPaths(shown: readonly SyncedSecret[], marks: RowMarks, mount: string): Table {
  return {
    columns: ['Secret', 'State', `Path in ${mount}`],
    rows: shown.map((each) => [...rowOf(each, marks), pathsOf(each).join(', ') || 'by search']),
  };
}

function overdueLine(each: OverdueRotation, now: number): Text {
  const by = each.by === undefined ? [] : [' by ', ...mentionActor(each.by)];
  return [
    `${each.property === undefined ? '' : `${each.property} in `}${overdueName(each)}: overdue for ${describeDuration(now - Date.parse(each.due))} (due every ${each.days === 1 ? 'day' : `${each.days} days`}). Last rotated on ${each.last.slice(0, 10)}`,
    ...by,
    ...(each.isPaused ? ['. Automatic rotation is paused after a rollback'] : []),
  ];
}

interface RowMarks {
  readonly waiting: readonly SyncedSecret[];
  /** The names of the secrets that a failing workload uses. */
  readonly failing: ReadonlySet<string>;
}

export function rowOf(secret: SyncedSecret, { waiting, failing }: RowMarks): readonly string[] {
  const { status, reason } = secret.ready;
  const name = formatObjectName(secret);
  if (status === 'True') return [name, failing.has(name) ? 'workload failing' : 'Ready'];
  return [name, waiting.includes(secret) ? 'waiting for a value' : reason];
}
