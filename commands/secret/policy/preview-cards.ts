/** The preview and the result of a policy for several secrets. */

import { formatWorkload } from '../../../src/changes/delivery/state.ts';
import { botCommand } from '../../../src/core/cards/bot-command.ts';
import type { Card, Text } from '../../../src/core/cards/card.ts';
import { listSome } from '../../../src/core/ports/doctor.ts';
import { count, plural, quoteIfWord } from '../../../src/core/text.ts';
import { daysSince } from '../../../src/core/time.ts';
import { unknownFormatWarning } from '../../../src/keys/answer/warnings.ts';
import { workloadsOfKey } from '../../../src/keys/catalog/catalog.ts';
import { describeSchedule, stopsAutomatic } from './cards.ts';
import { type Decision, isChange, type PlannedKey } from './decisions.ts';
import { obstacleLines } from './obstacles.ts';
import type { PolicyRequest } from './one-secret.ts';

/** What can happen to a key. Automatic rotations come last, directly above the button. */
const headings: Readonly<Record<Decision | 'blocked', string>> = {
  'not-secret': 'Skipped, not a secret',
  'encryption-key': 'Skipped, an encryption key',
  paused: 'Skipped, paused after an undo',
  remove: 'No longer scheduled',
  'stop-automatic': 'Reminder instead of automatic rotation',
  reminder: 'Reminder',
  'not-permitted': 'Reminder only, you don’t have permission to rotate',
  unclassified: 'Reminder only, not classified yet',
  manual: 'Reminder only, needs manual steps',
  blocked: 'Scheduled, but can’t be rotated yet',
  automatic: 'Rotate automatically',
};

interface PolicyPlan {
  readonly request: PolicyRequest;
  readonly days: number | undefined;
  readonly keys: readonly PlannedKey[];
  readonly gaps: readonly Text[];
}

export function previewCard(plan: PolicyPlan, now: number): Card {
  const { request, keys, gaps } = plan;
  const lines = [
    ...gaps,
    ...dueLines(plan, now),
    ...otherNamespaceLines(plan),
    ...formatLines(keys),
    ...obstacleLines(keys.flatMap(({ obstacle }) => obstacle ?? [])),
    ...groupsOf(keys).flatMap(([heading, group]) => [`${heading} (${group.length}):`, ...keyLines(group)]),
  ];
  if (!keys.some(isChange))
    return { state: 'info', title: `Found no policies to change in ${request.target}`, lines };
  return {
    state: 'info',
    title: wordingOf(plan).question,
    lines: ['Nothing has changed yet.', ...lines],
    actions: [
      {
        label: wordingOf(plan).button,
        command: request.confirmCommand,
        confirms: true,
      },
      ...(keys.some(({ row }) => (row.location ?? row.role) === undefined)
        ? [
            {
              label: 'Classify keys first',
              command: botCommand('secret classify', { target: request.target }),
              opensForm: true,
            },
          ]
        : []),
    ],
  };
}

export function savedCard(plan: PolicyPlan, now: number): Omit<Card, 'state'> {
  const { request, keys, gaps } = plan;
  return {
    title: wordingOf(plan).result,
    lines: [
      ...gaps,
      ...dueLines(plan, now),
      ...otherNamespaceLines(plan),
      ...groupsOf(keys)
        .toReversed()
        .map(([heading, group]) => `${heading}: ${count(group.length, 'key')}`),
      ...obstacleLines(keys.flatMap(({ obstacle }) => obstacle ?? [])),
    ],
    details: ['Keys that are added later don’t get this policy.'],
    actions: [
      {
        label: 'Show due dates',
        command: botCommand('secret list', { namespace: request.target, sort: 'due' }),
      },
    ],
  };
}

function wordingOf(plan: PolicyPlan): Readonly<Record<'question' | 'button' | 'result', string>> {
  const { request, days } = plan;
  const subject = subjectOf(plan);
  if (stopsAutomatic(request))
    return {
      question: `Turn off automatic rotation for ${subject}?`,
      button: 'Turn off',
      result: `Automatic rotation is off for ${subject}`,
    };
  if (days === undefined)
    return {
      question: `Remove the rotation policy of ${subject}?`,
      button: 'Remove policy',
      result: `Removed the rotation policy of ${subject}`,
    };
  const schedule = `${subject} every ${count(days, 'day')}`;
  return { question: `Schedule ${schedule}?`, button: 'Save policy', result: `Scheduled ${schedule}` };
}

function subjectOf({ keys, request }: PolicyPlan): string {
  return `${count(keys.filter(isChange).length, 'key')} in ${request.target.replace(/^([^,]+)\/\*$/, '$1')}`;
}

function groupsOf(keys: readonly PlannedKey[]): readonly (readonly [string, readonly PlannedKey[]])[] {
  return Object.entries(headings)
    .map(
      ([decision, heading]) =>
        [heading, keys.filter((each) => (each.obstacle ? 'blocked' : each.decision) === decision)] as const,
    )
    .filter(([, group]) => group.length > 0);
}

/** Limits each group, so that a long one can't push the others out of the message. */
const maxKeysPerGroup = 20;

function keyLines(keys: readonly PlannedKey[]): readonly string[] {
  const lines = keys
    .slice(0, maxKeysPerGroup)
    .map(
      ({ item, row: { key, policy } }) =>
        `• ${quoteIfWord(key)} in ${item.where}${policy === undefined ? '' : ` (now ${describeSchedule(policy)})`}`,
    );
  return keys.length > lines.length ? [...lines, `• and ${keys.length - lines.length} more`] : lines;
}

/** An old key is due at once, which someone who asks for "every 90 days" may not expect. */
function dueLines({ keys, days = Number.POSITIVE_INFINITY }: PolicyPlan, now: number): readonly string[] {
  const due = keys.filter(isChange).filter(({ row }) => daysSince(row.changedAt ?? '', now) >= days);
  if (due.length === 0) return [];
  const automatic = due.filter(({ decision, obstacle }) => decision === 'automatic' && !obstacle).length;
  const tonight =
    automatic === 0
      ? ''
      : ` With this policy, Chatelaine rotates ${count(automatic, 'key')} in the next nightly window.`;
  return [
    `${count(due.length, 'key')} ${plural(due.length, 'is', 'are')} already older than ${count(days, 'day')}.${tonight}`,
  ];
}

/** A pattern selects paths, and a path may have readers that the pattern doesn't match. */
function otherNamespaceLines({ keys, days }: PolicyPlan): readonly string[] {
  if (days === undefined) return [];
  const selected = new Set(keys.flatMap(({ item }) => item.readers.map(({ namespace }) => namespace)));
  const names = keys.filter(isChange).flatMap(({ item, row }) => {
    const { secretSync, workloads, permissions, actor } = item.context;
    const all = 'role' in item ? secretSync.readersOfRole(item.role) : secretSync.readersOf(item.path);
    const readers = all.filter(({ namespace }) => !selected.has(namespace));
    return workloadsOfKey({ ...row, readers }, workloads).map((each) =>
      permissions.allows(actor, 'read', { namespace: each.namespace })
        ? formatWorkload(each)
        : 'a workload that you can’t access',
    );
  });
  if (names.length === 0) return [];
  return [
    `These keys are also used in other namespaces, so a rotation may restart ${listSome([...new Set(names)])}.`,
  ];
}

function formatLines(keys: readonly PlannedKey[]): readonly string[] {
  const unknown = keys.filter(({ answer }) => answer !== undefined && answer.format === undefined);
  return unknown.length === 0 ? [] : [unknownFormatWarning(count(unknown.length, 'key'))];
}
