/** `secret freeze`: blocks the bot's writes in a scope. */

import { z } from 'zod';
import { freezeCluster } from '../../src/dispatcher/argument-schemas.ts';
import { defineCommand } from '../../src/dispatcher/command.ts';
import type { Freeze } from '../../src/freeze/state.ts';
import { maxReasonLength } from '../../src/freeze/state.ts';
import { everything, FreezeScope, parseScope } from '../../src/permissions/freeze-scope.ts';
import {
  alreadyFrozenCard,
  frozenCard,
  nothingCoveredCard,
  tooManyFreezesCard,
  uncheckedCard,
  unreadableCard,
} from './freeze-cards.ts';
import { assertKnownCluster, coveredBy } from './freeze-coverage.ts';

/** A freeze needs only Kubernetes, so it works while Vault is sealed. */
export const freeze = defineCommand({
  name: 'secret freeze',
  notDone: () => 'Nothing was frozen',
  summary: 'Block changes to secrets until the freeze is lifted',
  details:
    'The scope is a namespace (media), a secret or path (media/jellyfin), or a pattern (media/**). If several clusters are configured, it applies in all of them unless it starts with one (production:media, or production: for the whole cluster). A change is blocked if it affects anything in the scope. Running operations stop before their next change, within about a second. External Secrets keeps syncing.',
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
    cluster: freezeCluster('Cluster to freeze (default: all clusters)'),
  }),
  positional: ['scope'],
  async handler(context, { scope: typedScope, cluster, reason }) {
    const { permissions, actor, freezes, clock, call } = context;
    const scope = parseScope(typedScope, cluster);
    permissions.requireForFreeze(actor, 'freeze', scope);
    assertKnownCluster(scope, context);
    const { id, name, surface } = actor;
    const since = new Date(clock.now()).toISOString();
    const requested: Freeze = { scope, by: { id, name, surface }, since, reason };
    const covered = scope === everything ? undefined : await coveredBy(scope, context);
    if (covered === '') return { card: nothingCoveredCard(scope, context) };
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
