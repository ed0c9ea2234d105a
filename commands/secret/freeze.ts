/** `secret freeze`: blocks the bot's writes in a scope. */

import { z } from 'zod';
import { isKnownError } from '../../src/core/errors.ts';
import { formatObjectName } from '../../src/core/names.ts';
import { count } from '../../src/core/text.ts';
import type { CommandContext } from '../../src/dispatcher/command.ts';
import { defineCommand } from '../../src/dispatcher/command.ts';
import type { Freeze } from '../../src/freeze/state.ts';
import { maxReasonLength } from '../../src/freeze/state.ts';
import { blocks, everything, FreezeScope, parseScope } from '../../src/permissions/freeze-scope.ts';
import { credentialsPath, newUserPath } from '../../src/ports/vault.ts';
import { touchedByProposal } from '../../src/proposals/proposal-scope.ts';
import { scanProposals } from '../../src/proposals/stored-proposals.ts';
import {
  alreadyFrozenCard,
  frozenCard,
  nothingCoveredCard,
  tooManyFreezesCard,
  uncheckedCard,
  unreadableCard,
} from './freeze-cards.ts';

/** A freeze needs only Kubernetes, so it works while Vault is sealed. */
export const freeze = defineCommand({
  name: 'secret freeze',
  notDone: () => 'Nothing was frozen',
  summary: 'Block changes to secrets until the freeze is lifted',
  details:
    'The scope is a namespace (media), a secret or path (media/jellyfin), or a pattern (media/**). A change is blocked if it affects anything in the scope. Running operations stop before their next change, within about a second. External Secrets keeps syncing.',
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
      description: 'Namespace, secret, Vault path or pattern (default: everything)',
    }),
    reason: z.string().min(1).max(maxReasonLength).meta({
      title: 'Reason',
      description: 'Reason to show to anyone whose change is blocked',
      isFreeText: true,
    }),
  }),
  positional: ['scope'],
  async handler(context, { scope: typedScope, reason }) {
    const { permissions, actor, freezes, clock, call } = context;
    const scope = parseScope(typedScope);
    permissions.requireForFreeze(actor, 'freeze', scope);
    const { id, name, surface } = actor;
    const since = new Date(clock.now()).toISOString();
    const requested: Freeze = { scope, by: { id, name, surface }, since, reason };
    const covered = scope === everything ? undefined : await coveredBy(scope, context);
    if (covered === '') return { card: nothingCoveredCard(scope) };
    const answer = await freezes.freeze(requested, call);
    if (answer.outcome === 'done') {
      const card = frozenCard(context, requested, covered);
      return { card: covered === undefined && scope !== everything ? uncheckedCard(card, scope) : card };
    }
    if (answer.outcome === 'unreadable') return { card: unreadableCard(answer.rejected) };
    return {
      card: answer.outcome === 'already' ? alreadyFrozenCard(context, answer.freeze) : tooManyFreezesCard(),
    };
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
    if (proposals.length > 0) return count(proposals.length, 'pull request');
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
