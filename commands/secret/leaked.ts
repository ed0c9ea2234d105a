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
    'Shows a preview of what Chatelaine can replace, what needs manual action, and what it can’t fix. ' +
    'A scope is a namespace (media), a secret, a Vault path, a workload, a pattern (media/*) or a user (@U024BE7LH). ' +
    'If you specify a user, the scope is everything that their grants cover.',
  examples: ['secret leaked media', 'secret leaked home/paperless --reason "key in a public repository"'],
  permission: 'rotate',
  writes: true,
  spansMounts: true,
  // The batch checks for a freeze before it rotates each secret.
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
      description: 'Treat keys that have no location yet as stored only in Vault',
      isAskedLater: true,
    }),
    before: timeArgument().optional().meta({
      title: 'Before',
      description: 'Only replace values older than this, to continue a stopped run',
      isAskedLater: true,
    }),
    reason: reasonArgument(),
    confirm: z
      .boolean()
      .optional()
      .meta({ title: 'Confirm', description: 'Start without a preview', isAskedLater: true }),
  }),
  positional: ['scopes'],
  handler: (context, args) => previewOrStartBatch(context, { ...args, isLeak: true }),
});
