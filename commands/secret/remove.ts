/** `secret remove`: opens a pull request that removes a secret or some of its keys. */

import { z } from 'zod';
import { PropertyName, VaultPath } from '../../src/core/names.ts';
import { reasonArgument, typedName } from '../../src/dispatcher/argument-schemas.ts';
import { defineCommand } from '../../src/dispatcher/command.ts';
import { categories } from '../../src/proposals/manifests/manifests.ts';
import { planRemoval } from '../../src/proposals/plan-removal.ts';
import { startProposal } from '../../src/proposals/propose.ts';
import { previewCard } from './remove-cards.ts';

export const remove = defineCommand({
  name: 'secret remove',
  aliases: ['delete', 'rm'],
  notDone: (target) => `The removal of ${target} was not proposed`,
  summary: 'Propose in Git to remove a secret, or some of its properties',
  details:
    'First shows what would change, and proposes it with --confirm. Somebody else approves it on the Git host. After the merge, what only this secret used in Vault is deleted, once nothing in Git or the cluster refers to it any more; a person can restore it.',
  examples: [
    'secret remove media/jellyfin',
    'secret remove home/paperless secret-key --confirm --reason "nothing reads it any more"',
  ],
  permission: 'remove',
  writes: true,
  args: z.object({
    target: typedName(3).meta({ title: 'Name', description: 'namespace/name of what is to go' }),
    properties: z
      .array(PropertyName)
      .max(50)
      .default([])
      .meta({ title: 'Properties', description: 'only these; all of it where none is named' }),
    category: z.enum(categories).default('application').meta({
      title: 'Category',
      description:
        'what it is: certificate and bootstrap are a Certificate and a file that SOPS has encrypted',
    }),
    path: VaultPath.optional().meta({
      title: 'Path in Vault',
      description: 'where the properties are, if the secret reads several',
      isAskedLater: true,
    }),
    confirm: z.boolean().optional().meta({
      title: 'Confirm',
      description: 'propose it; without this it is only shown what would change',
      isAskedLater: true,
    }),
    // The reason is not free text here. Threat: keys typed after the reason would become part of it, and a command
    // without keys removes the whole secret.
    reason: reasonArgument('why, for who reviews it', false),
  }),
  positional: ['target', 'properties'],
  async handler(context, { confirm = false, reason, ...request }) {
    const removal = await planRemoval(context, { ...request, reason });
    if (!confirm) return { card: previewCard(removal, request.path) };
    const operationCard = await startProposal(context, removal.state);
    return { operationCard };
  },
});
