/** `secret adopt`: opens a pull request that lets one rotation update both an app and its database. */

import { z } from 'zod';
import { commandExample } from '../../src/core/message.ts';
import { PropertyName } from '../../src/core/names.ts';
import { reasonArgument, secretTarget } from '../../src/dispatcher/argument-schemas.ts';
import { defineCommand } from '../../src/dispatcher/command.ts';
import { PostgresUser } from '../../src/proposals/database-login.ts';
import { planAdoption } from '../../src/proposals/plan-adoption.ts';
import { planDualLoginAdoption } from '../../src/proposals/plan-dual-login.ts';
import { startProposal } from '../../src/proposals/propose.ts';

export const adopt = defineCommand({
  name: 'secret adopt',
  notDone: (target) => `Couldn’t adopt the password in ${target}`,
  summary: 'Make a database read its password from a secret',
  details: `Works with CloudNativePG, which updates a user’s password whenever its Secret changes. The Secret needs a label, a username and a password. This command adds what is missing in one pull request, and leaves the password unchanged. After the merge, ${commandExample('/secret rotate')} changes it in both places. Use --overlap for a password that the Vault database engine sets.`,
  examples: [
    'secret adopt home/paperless db-password',
    'secret adopt home/mealie db-password --database paperless-db --user mealie',
    'secret adopt home/wallabag password --overlap',
  ],
  permission: 'propose',
  writes: true,
  args: z.object({
    target: secretTarget(),
    property: PropertyName.meta({
      title: 'Property',
      description: 'Key that holds the password',
      field: 'property',
    }),
    database: z.string().min(1).max(320).optional().meta({
      title: 'Database',
      description: 'CloudNativePG Cluster, if there are several or it is in another namespace',
      isAskedLater: true,
    }),
    user: PostgresUser.optional().meta({
      title: 'User',
      description: 'Database user, if the database doesn’t declare it yet',
    }),
    overlap: z.boolean().optional().meta({
      title: 'Overlap',
      description: 'Alternate between two database users, so that no login fails during a rotation',
      isAskedLater: true,
    }),
    reason: reasonArgument('Reason to show to the reviewer'),
  }),
  positional: ['target', 'property'],
  async handler(context, { target, property, overlap, ...rest }) {
    const secret = context.secrets.find(target, 'propose', [property]);
    const state =
      overlap === true
        ? await planDualLoginAdoption(context, { secret, ...rest })
        : await planAdoption(context, { secret, property, ...rest });
    return { operationCard: await startProposal(context, state) };
  },
});
