/** The cards of `secret thaw`. */

import { type Action, type Card, formatMarkup } from '../../../src/core/cards/card.ts';
import { quoted } from '../../../src/core/cards/message.ts';
import { describeDuration } from '../../../src/core/time.ts';
import {
  describePlace,
  describeWrites,
  describeWritesFirst,
  FreezeScope,
  scopeParts,
} from '../../../src/engine/permissions/freeze-scope.ts';
import type { RejectedRecord } from '../../../src/engine/records/rejected.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { thawCommand, unreadableRemedy } from '../../../src/workflows/freeze/frozen-error.ts';
import type { Freeze, FreezeStatus, Thawed } from '../../../src/workflows/freeze/state.ts';
import { freezeLine } from '../../../src/workflows/freeze/status-lines.ts';
import { unsignedFreezeLines } from '../../../src/workflows/freeze/unsigned-freezes.ts';
import { visibleFreezes } from '../../../src/workflows/freeze/visible-freezes.ts';

/** Whether two freezes may cover the same secret. Every scope starts with a namespace or a namespace pattern. */
export function overlaps(one: FreezeScope, other: FreezeScope): boolean {
  const parts = [one, other].map(scopeParts);
  const namespaces = parts.map(({ pattern }) => pattern.split('/')[0] ?? '');
  return mayBeEqual(namespaces) && mayBeEqual(parts.map(({ cluster = '*' }) => cluster));
}

function mayBeEqual([first = '', second = '']: readonly string[]): boolean {
  return first === second || `${first}${second}`.includes('*');
}

export function clearedCard(rejected: RejectedRecord): Card {
  return {
    state: 'warning',
    title: 'Changes to all secrets are allowed again',
    lines: [
      'The stored list of freezes had no valid signature, so Chatelaine cleared it. If you still need any of those freezes, create them again.',
      ...unsignedFreezeLines(rejected),
    ],
    details: [
      `The unsigned record is kept in the annotations of the Lease ${rejected.lease.name}.`,
      'Unless the record is from before the bot had signing keys, find out who wrote it, because only the bot should write Leases in its namespace.',
    ],
  };
}

export function unreadableCard(rejected: RejectedRecord): Card {
  return {
    state: 'failure',
    title: 'No freeze was lifted, because the list of freezes can’t be read',
    lines: [
      `The bot’s record in the Lease “${rejected.lease.name}” ${rejected.reason}, so changes to all secrets are still blocked.`,
      formatMarkup(unreadableRemedy(rejected)),
    ],
  };
}

export function noFreezeCard(context: CommandContext, scope: FreezeScope, all: readonly Freeze[]): Card {
  const { visible: others, hiddenLines } = visibleFreezes(all, context);
  const lines = [...others.map((each) => freezeLine(each, context.clock.now())), ...hiddenLines];
  return {
    state: 'failure',
    title: `Couldn’t find a freeze on ${describePlace(scope)}`,
    lines: all.length === 0 ? ['Nothing is frozen.'] : lines,
    actions: others.map(thawAction),
  };
}

function thawAction({ scope }: Freeze): Action {
  return { label: `Thaw ${describePlace(scope)}`, command: thawCommand(scope) };
}

export function thawedCard(context: CommandContext, { freeze, at }: Thawed, frozen: FreezeStatus): Card {
  const all = frozen.unreadable === true ? [] : frozen.freezes;
  const { visible: others, hiddenLines } = visibleFreezes(all, context);
  const lasted = describeDuration(Date.parse(at) - Date.parse(freeze.since));
  const overlapping = others.find(({ scope }) => overlaps(scope, freeze.scope));
  return {
    state: overlapping === undefined ? 'success' : 'warning',
    title:
      overlapping === undefined
        ? `${describeWritesFirst(freeze.scope)} are allowed again`
        : `Lifted the freeze, but ${describeWrites(overlapping.scope)} are still blocked by another freeze`,
    lines: [
      ...others.map((each) => freezeLine(each, context.clock.now())),
      ...hiddenLines,
      ...(overlapping === undefined ? ['If the freeze stopped one of your commands, run it again.'] : []),
    ],
    ...(overlapping && { actions: [thawAction(overlapping)] }),
    details: [
      [
        `The freeze lasted ${lasted}. It was created by `,
        { person: freeze.by },
        `: ${quoted(freeze.reason)}.`,
      ],
    ],
  };
}
