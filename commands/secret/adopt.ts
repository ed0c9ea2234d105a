/** `secret adopt`: opens a pull request that lets one rotation update both an app and its database. */

import { z } from 'zod';
import { commandExample } from '../../src/core/cards/message.ts';
import { KeyName } from '../../src/core/names/names.ts';
import { viewOfMount } from '../../src/core/ports/fleet.ts';
import { noteUnusedFlags } from '../../src/core/unused-flags.ts';
import type { Secret } from '../../src/engine/permissions/visible-secrets.ts';
import { planAdoption } from '../../src/features/pull-requests/plan/adoption.ts';
import { PostgresUser } from '../../src/features/pull-requests/plan/database-user.ts';
import { planUserPairAdoption } from '../../src/features/pull-requests/plan/user-pair.ts';
import { startProposal } from '../../src/features/pull-requests/propose/propose.ts';
import { reasonArgument, secretTarget } from '../../src/interfaces/dispatcher/arguments/schemas.ts';
import { type CommandContext, defineCommand } from '../../src/interfaces/dispatcher/command.ts';
import { mountArgument, targetOfChange, viewForChange } from './choose-cluster.ts';

const schema = z.object({
  target: secretTarget(),
  property: KeyName.meta({
    title: 'Key',
    description: 'Name of the key that contains the password',
    field: 'property',
  }),
  database: z.string().min(1).max(320).optional().meta({
    title: 'Database',
    description: 'Name of the CloudNativePG Cluster. Only needed if the namespace has more than one',
    isAskedLater: true,
  }),
  user: PostgresUser.optional().meta({
    title: 'User',
    description:
      'Name of the database user. Only needed if the user isn’t in the Cluster’s spec.managed.roles yet',
  }),
  overlap: z.boolean().optional().meta({
    title: 'Two database users',
    description: 'Alternate between two database users, so that passwords can be rotated without downtime',
    isAskedLater: true,
  }),
  mount: mountArgument(),
  reason: reasonArgument('Reason to show to the reviewer'),
});

declare module '../../src/core/cards/bot-command.ts' {
  interface CommandArguments {
    'secret adopt': z.input<typeof schema>;
  }
}

export const adopt = defineCommand({
  name: 'secret adopt',
  notDone: (target) => `Couldn’t set up database password rotation for ${target}`,
  summary: 'Set up rotation for an existing database password',
  details: [
    `Opens a pull request that configures CloudNativePG to read a database user’s password from this secret. The password itself doesn’t change. After the pull request is merged, ${commandExample('secret rotate')} will update the password in both Vault and the database.`,
    'If you use the Vault database secrets engine instead of CloudNativePG, run this command with --overlap. The pull request then configures the ExternalSecret to alternate between two database users, so that passwords can be rotated without downtime.',
  ],
  guide: 'databases.md',
  examples: [
    'secret adopt home/paperless db-password',
    'secret adopt home/paperless db-password --database paperless-db --user paperless',
    'secret adopt home/wallabag password --overlap',
  ],
  permission: 'propose',
  writes: true,
  args: schema,
  positional: ['target', 'property'],
  viewFor: (fleet, args, actor) => viewForChange(fleet, { ...args, actor, permission: 'propose' }),
  async handler(context, { target, mount, property: key, overlap, database, user, reason }) {
    const secret = findInCluster(context, targetOfChange(context, { target, mount }), key);
    if (overlap === true)
      noteUnusedFlags(context, 'two-users', { database: database !== undefined, user: user !== undefined });
    const state =
      overlap === true
        ? await planUserPairAdoption(context, { secret, reason })
        : await planAdoption(context, { secret, key, database, user, reason });
    return { operationCard: await startProposal(context, state) };
  },
});

/**
 * Finds the secret in the pull request's cluster. The name is first resolved among names that all have a cluster
 * prefix, so that a short name can't select a secret in another cluster.
 */
function findInCluster(context: CommandContext, target: string, key: KeyName): Secret {
  const { view, secrets } = context;
  if (view.focus === undefined) return secrets.find(target, 'propose', [key]);
  const { name } = context.inView(viewOfMount(view)).secrets.identify(target, 'propose', [key]);
  return { ...secrets.find(name, 'propose', [key]), name };
}
