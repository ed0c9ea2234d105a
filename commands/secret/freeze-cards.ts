/** The cards of `secret freeze`. */

import type { Card } from '../../src/core/card.ts';
import { formatWords } from '../../src/core/card.ts';
import { quoted } from '../../src/core/message.ts';
import type { CommandContext } from '../../src/dispatcher/command.ts';
import type { RejectedRecord } from '../../src/engine/rejected-record.ts';
import { thawCommand, unreadableRemedy } from '../../src/freeze/frozen-error.ts';
import type { Freeze } from '../../src/freeze/state.ts';
import { maxFreezes } from '../../src/freeze/state.ts';
import { freezeLine } from '../../src/freeze/status-lines.ts';
import { describeWritesFirst, FreezeScope } from '../../src/permissions/freeze-scope.ts';

const freezeEverything = { label: 'Freeze everything', command: 'secret freeze' };

export function uncheckedCard(done: Card, scope: FreezeScope): Card {
  return {
    ...done,
    state: 'warning',
    title: `The freeze is saved, but whether anything matches ${scope} can’t be checked now`,
    lines: ['If it is misspelled, nothing is frozen. To be sure, freeze everything.', ...(done.lines ?? [])],
    actions: [freezeEverything, ...(done.actions ?? [])],
  };
}

/**
 * The failure card for a scope that matches nothing. Threat: without it, a mistyped scope would be reported as frozen
 * while all writes continue.
 */
export function nothingCoveredCard(scope: FreezeScope): Card {
  return {
    state: 'failure',
    title: `Nothing was frozen: nothing matches ${scope}`,
    lines: [
      'A scope is a namespace, a secret as namespace/name, a path in Vault, or a pattern of them.',
      ['To stop every write: ', { command: '/secret freeze --reason TEXT' }],
    ],
    actions: [freezeEverything],
  };
}

export function frozenCard(
  { permissions }: CommandContext,
  { scope, reason }: Freeze,
  covered: string | undefined,
): Card {
  const may = permissions.whoMay('thaw', scope);
  return {
    state: 'success',
    title: `${describeWritesFirst(scope)} are frozen`,
    lines: [
      `${covered === undefined ? '' : `That covers ${covered}. `}Reason: ${quoted(reason)}.`,
      may.text === ''
        ? 'Nobody may thaw this: add a grant with the right thaw to the configuration.'
        : [...formatWords(may.text, may.mentions), ' may thaw it: ', { command: `/${thawCommand(scope)}` }],
    ],
    actions: [{ label: 'Thaw', command: thawCommand(scope) }],
    details: [
      'Work that runs stops before its next effect, within about a second, and its card says how far it came.',
      'Alerts, and the proof of what was done, go on. So does what External Secrets does by itself.',
    ],
  };
}

export function alreadyFrozenCard({ clock }: CommandContext, freeze: Freeze): Card {
  return {
    state: 'success',
    title: `${describeWritesFirst(freeze.scope)} were frozen already`,
    lines: [freezeLine(freeze, clock.now()), 'That freeze stays as it is, with its own reason.'],
  };
}

export function unreadableCard(rejected: RejectedRecord): Card {
  return {
    state: 'warning',
    title: 'All secret changes are frozen already: their record can’t be read',
    lines: [
      `This freeze was not recorded, because the Lease ${rejected.lease.name} ${rejected.reason}.`,
      formatWords(unreadableRemedy(rejected)),
    ],
  };
}

export function tooManyFreezesCard(): Card {
  return {
    state: 'failure',
    title: `Nothing was frozen: there are ${maxFreezes} freezes already`,
    lines: [
      ['Thaw one of them, then freeze everything instead: ', { command: '/secret freeze --reason TEXT' }],
    ],
    actions: [{ label: 'Show freezes', command: 'vault status' }],
  };
}
