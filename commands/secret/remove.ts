/** `secret remove`: opens a pull request that removes a secret or some of its keys. */

import { z } from 'zod';
import { PropertyName, VaultPath } from '../../src/core/names.ts';
import { reasonArgument, typedName } from '../../src/dispatcher/argument-schemas.ts';
import { defineCommand } from '../../src/dispatcher/command.ts';
import { categories } from '../../src/proposals/manifests/manifests.ts';
import { planRemoval } from '../../src/proposals/plan-removal.ts';
import { startProposal } from '../../src/proposals/propose.ts';
import { withSharingClusters } from '../../src/proposals/shared-files.ts';
import { mountArgument, targetOfChange, viewForChange } from './choose-cluster.ts';
import { previewCard } from './remove-cards.ts';

export const remove = defineCommand({
  name: 'secret remove',
  aliases: ['delete', 'rm'],
  notDone: (target) => `Couldn’t open a pull request to remove ${target}`,
  summary: 'Open a pull request that removes a secret or some of its keys',
  details:
    'Shows a preview first. Add --confirm to open the pull request. After the merge, Chatelaine deletes the secret’s data from Vault, unless something else in Git or the cluster still uses it. This is a soft delete, so you can restore the data.',
  examples: [
    'secret remove media/jellyfin',
    'secret remove home/paperless secret-key --confirm --reason "no longer used"',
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
      description: 'Vault path of the keys, if the ExternalSecret reads from more than one path',
      isAskedLater: true,
    }),
    mount: mountArgument(),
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
  viewFor: (fleet, args, actor) => viewForChange(fleet, { ...args, actor, permission: 'remove' }),
  async handler(context, { confirm = false, reason, ...request }) {
    const removal = await planRemoval(context, {
      ...request,
      target: targetOfChange(context, request),
      reason,
    });
    if (!confirm) {
      const state = await withSharingClusters(context, removal.state);
      return { card: previewCard({ ...removal, state }, request) };
    }
    const operationCard = await startProposal(context, removal.state);
    return { operationCard };
  },
});
