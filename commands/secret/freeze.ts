/** `secret freeze`: blocks the bot's writes in a scope. */

import { z } from 'zod';
import type { Card } from '../../src/core/card.ts';
import { formatWords } from '../../src/core/card.ts';
import { isKnownError } from '../../src/core/errors.ts';
import { formatObjectName } from '../../src/core/names.ts';
import { count } from '../../src/core/text.ts';
import type { CommandContext } from '../../src/dispatcher/command.ts';
import { defineCommand } from '../../src/dispatcher/command.ts';
import type { RejectedRecord } from '../../src/engine/rejected-record.ts';
import { thawCommand, unreadableRemedy } from '../../src/freeze/frozen-error.ts';
import type { Freeze } from '../../src/freeze/state.ts';
import { maxFreezes, maxReasonLength } from '../../src/freeze/state.ts';
import { freezeLine } from '../../src/freeze/status-lines.ts';
import {
  blocks,
  describeWritesFirst,
  everything,
  FreezeScope,
  parseScope,
} from '../../src/permissions/freeze-scope.ts';
import { credentialsPath, newUserPath } from '../../src/ports/vault.ts';
import { touchedByProposal } from '../../src/proposals/proposal-scope.ts';
import { scanProposals } from '../../src/proposals/stored-proposals.ts';

/** A freeze needs only Kubernetes, so it works while Vault is sealed. */
export const freeze = defineCommand({
  name: 'secret freeze',
  notDone: () => 'Nothing was frozen',
  summary: 'Stop every write of the bot until somebody thaws it',
  details:
    'Without a scope: everything. A scope is a namespace (media), a secret or a path (media/jellyfin), or a pattern (media/**). ' +
    'A write stops as soon as one thing that it touches is in the scope. Work that runs stops before its next effect, within about a second. ' +
    'What External Secrets does by itself goes on.',
  examples: [
    'secret freeze --reason "Vault is being moved"',
    'secret freeze media/** --reason "the backup is restored"',
  ],
  permission: 'freeze',
  writes: true,
  allowedWhileFrozen: true,
  args: z.object({
    scope: FreezeScope.optional().meta({
      title: 'Scope',
      description: 'a namespace, namespace/name, a path, or a pattern of them; without it everything',
    }),
    reason: z.string().min(1).max(maxReasonLength).meta({
      title: 'Reason',
      description: 'why: whoever is refused a write is told',
      isFreeText: true,
    }),
  }),
  positional: ['scope'],
  async handler(context, { scope: given, reason }) {
    const { permissions, actor, freezes, clock, call } = context;
    const scope = parseScope(given);
    permissions.requireForFreeze(actor, 'freeze', scope);
    const { id, name, surface } = actor;
    const since = new Date(clock.now()).toISOString();
    const requested: Freeze = { scope, by: { id, name, surface }, since, reason };
    const covered = scope === everything ? undefined : await coveredBy(scope, context);
    if (covered === '') return { card: nothingCoveredCard(scope) };
    const answer = await freezes.freeze(requested, call);
    if (answer.outcome === 'done') {
      const card = doneCard(context, requested, covered);
      return { card: covered === undefined && scope !== everything ? uncheckedCard(card, scope) : card };
    }
    if (answer.outcome === 'unreadable') return { card: unreadableCard(answer.rejected) };
    return { card: answer.outcome === 'already' ? alreadyCard(context, answer.freeze) : fullCard() };
  },
});

/**
 * Describes what a freeze of this scope would cover, such as `3 secrets`. Returns an empty string if it covers
 * nothing. Returns undefined if that can't be checked now, because a freeze must work even during an outage.
 */
async function coveredBy(
  scope: FreezeScope,
  { cluster, secretSync, certificates, gitops, call }: CommandContext,
): Promise<string | undefined> {
  if (!cluster.health().ready) return undefined;
  const secrets = secretSync
    .externalSecrets()
    .filter((each) =>
      blocks(scope, [
        each.namespace,
        formatObjectName(each),
        ...each.reads.map(({ path }) => path),
        ...(each.staticRoles ?? []).map(credentialsPath),
        ...(each.dynamicRoles ?? []).map(newUserPath),
      ]),
    );
  if (secrets.length > 0) return count(secrets.length, 'secret');
  try {
    // An open pull request may concern a secret that doesn't exist yet.
    const { readable, rejected } = await scanProposals(gitops, call);
    const proposals = readable.filter(({ record }) => blocks(scope, touchedByProposal(record)));
    if (proposals.length > 0) return count(proposals.length, 'proposal');
    const list = await certificates.list(call);
    const all = list.state === 'installed' ? list.certificates : [];
    const matching = all.filter((each) => blocks(scope, [each.namespace, formatObjectName(each)]));
    if (matching.length > 0) return count(matching.length, 'certificate');
    // The scope may match a proposal that can't be read.
    return rejected.length === 0 ? '' : undefined;
  } catch (error) {
    if (!isKnownError(error)) throw error;
    return undefined;
  }
}

const freezeEverything = { label: 'Freeze everything', command: 'secret freeze' };

function uncheckedCard(done: Card, scope: FreezeScope): Card {
  return {
    ...done,
    state: 'warning',
    title: `The freeze is saved, but whether anything matches ${scope} can’t be checked now`,
    lines: ['If it is misspelled, nothing is frozen. To be sure, freeze everything.', ...(done.lines ?? [])],
    actions: [freezeEverything, ...(done.actions ?? [])],
  };
}

/** Threat: a mistyped scope is reported as frozen, while all writes continue. */
function nothingCoveredCard(scope: FreezeScope): Card {
  return {
    state: 'failure',
    title: `Nothing was frozen: nothing matches ${scope}`,
    lines: [
      'A scope is a namespace, a secret as namespace/name, a path in Vault, or a pattern of them.',
      ['To stop every write: ', { code: '/secret freeze --reason TEXT' }],
    ],
    actions: [freezeEverything],
  };
}

function doneCard(
  { permissions }: CommandContext,
  { scope, reason }: Freeze,
  covered: string | undefined,
): Card {
  const may = permissions.whoMay('thaw', scope);
  return {
    state: 'success',
    title: `${describeWritesFirst(scope)} are frozen`,
    lines: [
      `${covered === undefined ? '' : `That covers ${covered}. `}Reason: “${reason}”.`,
      may.text === ''
        ? 'Nobody may thaw this: add a grant with the right thaw to the configuration.'
        : [...formatWords(may.text, may.mentions), ' may thaw it: ', { code: `/${thawCommand(scope)}` }],
    ],
    actions: [{ label: 'Thaw', command: thawCommand(scope) }],
    details: [
      'Work that runs stops before its next effect, within about a second, and its card says how far it came.',
      'Alerts, and the proof of what was done, go on. So does what External Secrets does by itself.',
    ],
  };
}

function alreadyCard({ clock }: CommandContext, freeze: Freeze): Card {
  return {
    state: 'success',
    title: `${describeWritesFirst(freeze.scope)} were frozen already`,
    lines: [freezeLine(freeze, clock.now()), 'That freeze stays as it is, with its own reason.'],
  };
}

function unreadableCard(rejected: RejectedRecord): Card {
  return {
    state: 'warning',
    title: 'All secret changes are frozen already: their record can’t be read',
    lines: [
      `This freeze was not recorded, because the Lease ${rejected.lease.name} ${rejected.reason}.`,
      formatWords(unreadableRemedy(rejected)),
    ],
  };
}

function fullCard(): Card {
  return {
    state: 'failure',
    title: `Nothing was frozen: there are ${maxFreezes} freezes already`,
    lines: [['Thaw one of them, then freeze everything instead: ', { code: '/secret freeze --reason TEXT' }]],
    actions: [{ label: 'Show freezes', command: 'vault status' }],
  };
}
