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
  summary: 'After a leak: replace everything that others may know, and make the old values worthless',
  details:
    'First shows what can be replaced at once, and what needs a person. A scope is a namespace (media), a secret, a path, ' +
    'a workload, a pattern (media/*), or a person (@U024BE7LH): then everything that their grants reach.',
  examples: ['secret leaked media', 'secret leaked home/paperless --reason "key in a public repository"'],
  permission: 'rotate',
  writes: true,
  // The batch checks for a freeze before it rotates each secret.
  allowedWhileFrozen: true,
  needsPerson: ({ location, confirm }) => location !== undefined || confirm !== undefined,
  args: z.object({
    scopes: z.array(FreezeScope).min(1).max(20).meta({
      title: 'Scope',
      acceptsSeveral: true,
      description: 'namespaces, secrets, paths, workloads, patterns or people',
    }),
    location: z.enum(['vault-only']).optional().meta({
      title: 'Location',
      description: 'only Vault has the values of which that is not known yet',
      isAskedLater: true,
    }),
    before: timeArgument().optional().meta({
      title: 'Before',
      description: 'only values older than this, to go on with what was stopped',
      isAskedLater: true,
    }),
    reason: reasonArgument(),
    confirm: z
      .boolean()
      .optional()
      .meta({ title: 'Confirm', description: 'begin, without a preview', isAskedLater: true }),
  }),
  positional: ['scopes'],
  handler: (context, args) => previewOrStartBatch(context, { ...args, isLeak: true }),
});
