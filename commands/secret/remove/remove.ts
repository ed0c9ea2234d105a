/** `secret remove`: opens a pull request that removes a secret or some of its keys. */

import { z } from 'zod';
import { KeyName, VaultPath } from '../../../src/core/names/names.ts';
import { unusedFlagLines } from '../../../src/core/unused-flags.ts';
import { planRemoval } from '../../../src/features/pull-requests/plan/removal.ts';
import { withSharingClusters } from '../../../src/features/pull-requests/plan/shared-files.ts';
import { withCardNotes } from '../../../src/features/pull-requests/plan/state.ts';
import { proposeType, startProposal } from '../../../src/features/pull-requests/propose/propose.ts';
import { reasonArgument, typedName } from '../../../src/interfaces/dispatcher/arguments/schemas.ts';
import { defineCommand } from '../../../src/interfaces/dispatcher/command.ts';
import { categories } from '../../../src/repository/manifests.ts';
import { isStoredInVault } from '../../../src/workflows/proposals/request.ts';
import { mountArgument, targetOfChange, unusedMountLines, viewForChange } from '../choose-cluster.ts';
import { previewCard } from './cards.ts';
import { planRemovalByName } from './category.ts';
import { findRemovedLeaks, removedFileNotes } from './leaks.ts';

const schema = z.object({
  target: typedName(3).meta({ title: 'Name', description: 'Secret to remove, in the form namespace/name' }),
  properties: z
    .array(KeyName)
    .max(50)
    .default([])
    .meta({ title: 'Keys', description: 'Keys to remove (default: the whole secret)' }),
  category: z.enum(categories).default('application').meta({
    title: 'Category',
    description:
      'Category of the secret. If no ExternalSecret has the name, Chatelaine looks up the category and shows a preview. Choose “certificate” to remove a cert-manager Certificate, or “bootstrap” to remove a SOPS-encrypted file',
  }),
  path: VaultPath.optional().meta({
    title: 'Path in Vault',
    description:
      'Vault path that contains the keys. Only needed if the ExternalSecret reads from more than one path',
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
});

declare module '../../../src/core/cards/bot-command.ts' {
  interface CommandArguments {
    'secret remove': z.input<typeof schema>;
  }
}

export const remove = defineCommand({
  name: 'secret remove',
  aliases: ['delete', 'rm'],
  notDone: (target) => `Couldn’t open a pull request to remove ${target}`,
  summary: 'Open a pull request that removes a secret or some of its keys',
  details: [
    'By default, this command only shows a preview. Add --confirm to open the pull request.',
    'If you remove a whole secret, Chatelaine also deletes its data from Vault after the pull request is merged. This is a soft delete, so a Vault admin can undo it. Chatelaine skips the deletion if anything else in Git or in the cluster still uses the data.',
  ],
  guide: 'removing-secrets.md',
  examples: [
    'secret remove media/jellyfin',
    'secret remove home/paperless secret-key --confirm --reason "no longer used"',
  ],
  permission: 'remove',
  writes: true,
  args: schema,
  positional: ['target', 'properties'],
  moreOptions: ['category'],
  viewFor: (fleet, args, actor) => viewForChange(fleet, { ...args, actor, permission: 'remove' }),
  async handler(context, { target, properties: keys, category: given, path, mount, confirm, reason }) {
    const named = { target: targetOfChange(context, { target, mount }), keys, path, reason };
    const removal = await (given === 'application'
      ? planRemovalByName(context, named)
      : planRemoval(context, { ...named, category: given }));
    const { category } = removal.state.progress;
    const isInVault = isStoredInVault(category);
    const isPathUsed = path === undefined || path === removal.state.path || (isInVault && keys.length > 0);
    const leaks = await findRemovedLeaks(context, named, isInVault);
    const planned = withCardNotes(removal.state, [
      ...leaks.notes,
      ...(await removedFileNotes(context, removal.state)),
      ...unusedMountLines({ target, mount, category }),
      ...unusedFlagLines(isInVault ? 'whole-secret' : 'not-in-vault', { path: !isPathUsed }),
    ]);
    // Threat: a script repeats its command after the ExternalSecret is gone, and removes a namesake.
    if (confirm !== true || category !== given) {
      const state = await withSharingClusters(context, planned);
      return {
        card: previewCard({ ...removal, state }, { path, mount }),
        planned: { kind: proposeType.kind, state },
      };
    }
    const operationCard = await startProposal(context, planned);
    await leaks.keepListed();
    return { operationCard };
  },
});
