/** `secret leaked`: replaces every value in a scope after a leak. */

import { z } from 'zod';
import { reasonArgument } from '../../src/dispatcher/argument-schemas.ts';
import { defineCommand } from '../../src/dispatcher/command.ts';
import { timeArgument } from '../../src/dispatcher/time-arguments.ts';
import { FreezeScope } from '../../src/permissions/freeze-scope.ts';
import { previewOrStartBatch } from '../../src/rotation/start-batch.ts';

/** The old values are deleted as soon as nothing needs them. */
export const leaked = defineCommand({
  name: 'secret leaked',
  notDone: () => 'No leaked value was replaced',
  summary: 'Replace leaked values and delete their old versions',
  details:
    'A preview shows which keys Chatelaine can rotate and which you must change yourself. ' +
    'The scope of the leak can be a namespace (media), a secret, a Vault path, a workload, a pattern (media/*) or a Slack user (@U024BE7LH). ' +
    'If you specify a user, the scope is every secret that they have permissions for.',
  examples: ['secret leaked media', 'secret leaked home/paperless --reason "key in a public repository"'],
  permission: 'rotate',
  writes: true,
  spansMounts: true,
  // Skip the dispatcher's freeze check, because the batch checks for a freeze before it rotates each secret.
  allowedWhileFrozen: true,
  needsPerson: ({ location, confirm }) => location !== undefined || confirm !== undefined,
  args: z.object({
    scopes: z.array(FreezeScope).min(1).max(20).meta({
      title: 'Scope',
      acceptsSeveral: true,
      description: 'Namespaces, secrets, Vault paths, workloads, patterns or users',
    }),
    location: z.enum(['vault-only']).optional().meta({
      title: 'Location',
      description:
        'Also rotate keys that have no --location yet, assuming that only Vault stores their values',
      isAskedLater: true,
    }),
    before: timeArgument().optional().meta({
      title: 'Written before',
      description:
        'Only replace values that were written before this date or time. To resume an interrupted run, pass the time that it started',
      isAskedLater: true,
    }),
    reason: reasonArgument(),
    confirm: z
      .boolean()
      .optional()
      .meta({ title: 'Confirm', description: 'Skip the preview and start immediately', isAskedLater: true }),
  }),
  positional: ['scopes'],
  handler: (context, args) => previewOrStartBatch(context, { ...args, isLeak: true }),
});
