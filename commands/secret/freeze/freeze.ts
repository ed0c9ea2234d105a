/** `secret freeze`: blocks the bot's writes in a scope. */

import { z } from 'zod';
import type { CommandReply } from '../../../src/core/cards/card.ts';
import { commandExample } from '../../../src/core/cards/message.ts';
import { parseDuration } from '../../../src/core/time.ts';
import type { Parsed } from '../../../src/core/typed-time.ts';
import { everything, FreezeScope, parseScope } from '../../../src/engine/permissions/freeze-scope.ts';
import { freezeCluster } from '../../../src/interfaces/dispatcher/arguments/schemas.ts';
import { durationArgument } from '../../../src/interfaces/dispatcher/arguments/time.ts';
import { type CommandContext, defineCommand } from '../../../src/interfaces/dispatcher/command.ts';
import { waitForAnnouncement } from '../../../src/workflows/freeze/announce.ts';
import { type Freeze, maxReasonLength } from '../../../src/workflows/freeze/state.ts';
import { noteWiderReadings } from '../../../src/workflows/rotation/batch/selection.ts';
import {
  alreadyFrozenCard,
  frozenCard,
  needsWarning,
  nothingCoveredCard,
  tooManyFreezesCard,
  uncheckedCard,
  unreadableCard,
} from './cards.ts';
import { assertKnownCluster, coveredBy, requireToFreeze, unknownScope } from './coverage.ts';

const schema = z.object({
  scope: FreezeScope.optional().meta({
    title: 'Scope',
    description:
      'What to freeze: a namespace, a secret, a Vault path or a pattern such as media/** (default: all secrets)',
  }),
  reason: z.string().min(1).max(maxReasonLength).meta({
    title: 'Reason',
    description: 'Reason to show to anyone whose change is blocked',
    isFreeText: true,
  }),
  for: durationArgument(formatMinutes).optional().meta({
    title: 'Duration',
    description: 'How long the freeze lasts, such as 2h (default: until someone lifts it)',
  }),
  cluster: freezeCluster('Cluster to freeze (default: all clusters)'),
});

declare module '../../../src/core/cards/bot-command.ts' {
  interface CommandArguments {
    'secret freeze': z.input<typeof schema>;
  }
}

/** A freeze needs only Kubernetes, so it works while Vault is sealed. */
export const freeze = defineCommand({
  name: 'secret freeze',
  notDone: () => 'Nothing was frozen',
  whileUnsaved: 'The freeze isn’t in force yet.',
  summary: 'Temporarily block changes to secrets',
  details: [
    `Chatelaine rejects all changes to the frozen secrets until someone lifts the freeze with ${commandExample('secret thaw')}. Running operations stop before their next step. A freeze doesn’t stop the External Secrets Operator from syncing.`,
    'By default, a freeze applies to all clusters. To limit it to one cluster, start the scope with the cluster’s name, as in production: or production:media.',
  ],
  guide: 'freezes.md',
  examples: [
    'secret freeze --reason "migrating Vault"',
    'secret freeze media/** --reason "restoring from a backup"',
  ],
  permission: 'freeze',
  spansMounts: true,
  writes: true,
  allowedWhileFrozen: true,
  args: schema,
  positional: ['scope'],
  async handler(context, { scope: typedScope, cluster, reason, for: length }) {
    const { actor, freezes, clock, call } = context;
    const scope = parseScope(typedScope, cluster);
    requireToFreeze(context, scope, typedScope, { reason, for: length });
    assertKnownCluster(scope, context);
    const { id, name, surface } = actor;
    const since = new Date(clock.now()).toISOString();
    const requested: Freeze = { scope, by: { id, name, surface }, since, reason, ...expiryOf(since, length) };
    const covered = scope === everything ? undefined : await coveredBy(scope, context);
    if (covered === '')
      return { card: nothingCoveredCard(scope, context), unknownNames: unknownScope(typedScope) };
    noteWiderReadings(context, [scope]);
    const beforeSave = (): void =>
      void context.reviewPlan([
        {
          action: 'freeze',
          name: scope,
          message: scope === everything ? 'all secrets' : covered,
          ...(length !== undefined && { settings: { for: length } }),
        },
      ]);
    const answer = await freezes.freeze(requested, { ...call, beforeSave });
    if (answer.outcome === 'done') return reportFreeze(context, requested, covered);
    if (answer.outcome === 'unreadable') return { card: unreadableCard(answer.rejected) };
    return {
      card: answer.outcome === 'already' ? alreadyFrozenCard(context, answer.freeze) : tooManyFreezesCard(),
    };
  },
});

/** In the alerts channel, the public announcement replaces the private reply. */
async function reportFreeze(
  context: CommandContext,
  created: Freeze,
  covered: string | undefined,
): Promise<CommandReply> {
  const { scope } = created;
  const card = frozenCard(context, created, covered);
  if (covered === undefined && scope !== everything)
    return { card: uncheckedCard(card, scope), outcome: 'partial' };
  const { channel, thread } = context.replyTo;
  const seesAlerts = channel !== undefined && channel === context.alerts?.channel && thread === undefined;
  if (!seesAlerts || needsWarning(context, scope)) return { card };
  return (await waitForAnnouncement(context, created, channel)) ? { operationCard: card } : { card };
}

const maxMinutes = 365 * 24 * 60;

function formatMinutes(milliseconds: number): Parsed<{ readonly text: string }> {
  const minutes = Math.ceil(milliseconds / 60_000);
  return minutes > maxMinutes ? { problem: 'must be at most 1y' } : { text: `${minutes}m` };
}

function expiryOf(since: string, length: string | undefined): Pick<Freeze, 'until'> {
  return length === undefined
    ? {}
    : { until: new Date(Date.parse(since) + parseDuration(length)).toISOString() };
}
