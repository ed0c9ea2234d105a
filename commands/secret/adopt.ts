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
  notDone: (target) => `The password of ${target} was not adopted`,
  summary: 'Propose in Git that a database takes a password from its secret',
  details: `For PostgreSQL by CloudNativePG, which sets a user’s password whenever its Secret changes, if that has a label, a username and a password. What is missing is proposed in one pull request, which somebody else approves on the Git host. The password stays as it is; after the merge ${commandExample('/secret rotate')} changes it on both sides. With --overlap it is for a password that Vault’s database engine sets.`,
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
      description: 'which of its properties is the password',
      field: 'property',
    }),
    database: z.string().min(1).max(320).optional().meta({
      title: 'Database',
      description: 'the Cluster of CloudNativePG, if it is in another namespace or one of several',
      isAskedLater: true,
    }),
    user: PostgresUser.optional().meta({
      title: 'User',
      description: 'who the app logs in as, if the database doesn’t declare it yet',
    }),
    overlap: z.boolean().optional().meta({
      title: 'Overlap',
      description: 'have the app log in as one of two users in turn, so that no login fails at a rotation',
      isAskedLater: true,
    }),
    reason: reasonArgument('why, for who reviews it'),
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
