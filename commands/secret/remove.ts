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
  notDone: (target) => `Couldn’t open a pull request to remove ${target}`,
  summary: 'Open a pull request that removes a secret or keys',
  details:
    'Shows a preview, and opens the pull request with --confirm. After the merge, Vault data that only this secret used is deleted once nothing in Git or the cluster refers to it. You can restore it in Vault.',
  examples: [
    'secret remove media/jellyfin',
    'secret remove home/paperless secret-key --confirm --reason "nothing reads it any more"',
  ],
  permission: 'remove',
  writes: true,
  args: z.object({
    target: typedName(3).meta({ title: 'Name', description: 'Secret to remove, as namespace/name' }),
    properties: z
      .array(PropertyName)
      .max(50)
      .default([])
      .meta({ title: 'Keys', description: 'Keys to remove (default: the whole secret)' }),
    category: z.enum(categories).default('application').meta({
      title: 'Category',
      description: 'Type of secret. Use certificate for a Certificate, and bootstrap for a SOPS file',
    }),
    path: VaultPath.optional().meta({
      title: 'Path in Vault',
      description: 'Vault path of the keys, if the secret reads several',
      isAskedLater: true,
    }),
    confirm: z.boolean().optional().meta({
      title: 'Confirm',
      description: 'Open the pull request instead of showing a preview',
      isAskedLater: true,
    }),
    // The reason is not free text here. Threat: keys typed after the reason would become part of it, and a command
    // without keys removes the whole secret.
    reason: reasonArgument('Reason to show to the reviewer', false),
  }),
  positional: ['target', 'properties'],
  async handler(context, { confirm = false, reason, ...request }) {
    const removal = await planRemoval(context, { ...request, reason });
    if (!confirm) return { card: previewCard(removal, request.path) };
    const operationCard = await startProposal(context, removal.state);
    return { operationCard };
  },
});
