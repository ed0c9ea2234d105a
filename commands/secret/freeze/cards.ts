/** The cards of `secret freeze`. */

import { botCommand } from '../../../src/core/cards/bot-command.ts';
import { type Card, formatMarkup } from '../../../src/core/cards/card.ts';
import { quoted } from '../../../src/core/cards/message.ts';
import { describeWritesFirst, FreezeScope } from '../../../src/engine/permissions/freeze-scope.ts';
import type { RejectedRecord } from '../../../src/engine/records/rejected.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { freezeEndLines } from '../../../src/workflows/freeze/cards.ts';
import { thawCommand, unreadableRemedy } from '../../../src/workflows/freeze/frozen-error.ts';
import { type Freeze, maxFreezes } from '../../../src/workflows/freeze/state.ts';
import { freezeLine } from '../../../src/workflows/freeze/status-lines.ts';

const freezeEverything = { label: 'Freeze everything', command: botCommand('secret freeze') };

export function uncheckedCard(done: Card, scope: FreezeScope): Card {
  return {
    ...done,
    state: 'warning',
    title: `Created the freeze, but couldn’t check whether “${scope}” matches any secrets`,
    lines: [
      'If you misspelled the scope, the freeze has no effect. To be safe, freeze everything.',
      ...(done.lines ?? []),
    ],
    actions: [freezeEverything, ...(done.actions ?? [])],
  };
}

/**
 * The failure card for a scope that matches nothing. Threat: without it, a mistyped scope would be reported as frozen
 * while all writes continue.
 */
export function nothingCoveredCard(scope: FreezeScope, { fleet }: CommandContext): Card {
  if (isClusterName(fleet, scope)) {
    return {
      state: 'failure',
      title: `Nothing was frozen: ${scope} is a cluster, not a namespace`,
      lines: [
        [
          'To freeze the whole cluster, add a colon after its name. For example, run ',
          botCommand('secret freeze', { scope: `${scope}:`, reason: 'TEXT' }),
        ],
      ],
      actions: [
        { label: `Freeze cluster ${scope}`, command: botCommand('secret freeze', { scope: `${scope}:` }) },
      ],
    };
  }
  return {
    state: 'failure',
    title: `Nothing was frozen: no secrets match ${scope}`,
    lines: [
      'Use a namespace, a secret (namespace/name), a Vault path or a pattern as the scope.',
      ['To block all changes, run ', botCommand('secret freeze', { reason: 'TEXT' })],
    ],
    actions: [freezeEverything],
  };
}

function isClusterName({ clusters }: CommandContext['fleet'], scope: FreezeScope): boolean {
  return clusters.some((cluster: string) => cluster === scope);
}

/** Whether `frozenCard` has a warning for the requester. */
export function needsWarning({ fleet, permissions }: CommandContext, scope: FreezeScope): boolean {
  return isClusterName(fleet, scope) || permissions.whoMay('thaw', scope).text === '';
}

export function frozenCard(
  { permissions, fleet, actor }: CommandContext,
  { scope, reason, until }: Freeze,
  covered: string | undefined,
): Card {
  const mayThaw = permissions.mayThaw(actor, scope);
  const may = permissions.whoMay('thaw', scope);
  return {
    state: 'success',
    title: `${describeWritesFirst(scope)} are frozen`,
    lines: [
      `${covered === undefined ? '' : `The freeze covers ${covered}. `}Reason: ${quoted(reason)}.`,
      ...(isClusterName(fleet, scope)
        ? [
            `This freezes the namespace ${scope}. To freeze the cluster with the same name, use the scope \`${scope}:\`.`,
          ]
        : []),
      ...freezeEndLines(until),
      may.text === ''
        ? 'No one has permission to lift this freeze. To let someone lift it, grant them the “thaw” permission in the configuration.'
        : [
            'To lift the freeze, ',
            ...(mayThaw ? ['run '] : ['ask ', ...formatMarkup(may.text, may.mentions), ' to run ']),
            thawCommand(scope),
          ],
    ],
    actions: mayThaw ? [{ label: 'Thaw', command: thawCommand(scope) }] : [],
    details: [
      'Within about a second, running operations stop making changes and report which steps they completed.',
      'Alerts and verification continue, and External Secrets keeps syncing.',
    ],
  };
}

export function alreadyFrozenCard({ clock }: CommandContext, freeze: Freeze): Card {
  return {
    state: 'success',
    title: `${describeWritesFirst(freeze.scope)} are already frozen`,
    lines: [
      freezeLine(freeze, clock.now()),
      'The existing freeze and its reason were kept.',
      ...(freeze.until === undefined ? ['It lasts until someone lifts it.'] : []),
    ],
  };
}

export function unreadableCard(rejected: RejectedRecord): Card {
  return {
    state: 'warning',
    title: 'Changes to all secrets are already blocked, because the list of freezes can’t be read',
    lines: [
      `This freeze was not recorded, because the bot’s record in the Lease “${rejected.lease.name}” ${rejected.reason}.`,
      formatMarkup(unreadableRemedy(rejected)),
    ],
  };
}

export function tooManyFreezesCard(): Card {
  return {
    state: 'failure',
    title: `Nothing was frozen: the limit of ${maxFreezes} freezes has been reached`,
    lines: [
      [
        'Lift one of the existing freezes first. You can then freeze all secrets with ',
        botCommand('secret freeze', { reason: 'TEXT' }),
      ],
    ],
    actions: [{ label: 'Show freezes', command: botCommand('vault status') }],
  };
}
