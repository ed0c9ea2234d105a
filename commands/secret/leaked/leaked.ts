/** `secret leaked`: replaces the leaked values in a scope. */

import { z } from 'zod';
import { KeyName } from '../../../src/core/names/names.ts';
import { FreezeScope, maxScopes } from '../../../src/engine/permissions/freeze-scope.ts';
import { reasonArgument } from '../../../src/interfaces/dispatcher/arguments/schemas.ts';
import { timeArgument } from '../../../src/interfaces/dispatcher/arguments/time.ts';
import { defineCommand, type WiredTo } from '../../../src/interfaces/dispatcher/command.ts';
import type { BatchRequest } from '../../../src/workflows/rotation/batch/plan.ts';
import { separateKeys } from '../../../src/workflows/rotation/leaks/keys.ts';
import { closeLeaks } from './close.ts';
import { reportLeak } from './report.ts';

const maxKeys = 50;

const schema = z.object({
  scopes: z.array(FreezeScope).min(1).max(maxScopes).meta({
    title: 'Scope',
    acceptsSeveral: true,
    description:
      'What was exposed: one or more namespaces, secrets, Vault paths, workloads, patterns (such as media/*) or Slack users (such as @U024BE7LH). If only some keys leaked, name them after the secret',
  }),
  key: z.array(KeyName).max(maxKeys).optional().meta({
    title: 'Key',
    description:
      'Only report this key, even if a namespace has the same name. Repeat the flag for several keys',
    isAskedLater: true,
  }),
  location: z.enum(['vault-only']).optional().meta({
    title: 'Location',
    description:
      'Use vault-only to declare that the values exist only in Vault. Otherwise, values with an unknown location are skipped',
    isAskedLater: true,
  }),
  before: timeArgument().optional().meta({
    title: 'Written before',
    description:
      'Only replace values that were written before this date or time. To resume an interrupted run without replacing values twice, specify the time when that run started',
    isAskedLater: true,
  }),
  revokeFirst: z.boolean().optional().meta({
    title: 'Revoke first',
    description:
      'Delete leaked credentials at their configured issuers before the apps have the new ones. The apps fail until they have restarted',
    isAskedLater: true,
  }),
  replaced: z.boolean().optional().meta({
    title: 'Replaced',
    description:
      'Confirm that you have replaced the leaked values that Chatelaine can’t check, such as a certificate’s private key or a SOPS file',
    isAskedLater: true,
  }),
  withdraw: z.boolean().optional().meta({
    title: 'Withdraw',
    description: 'Withdraw the latest report of a leak in this scope, because it was a mistake',
    isAskedLater: true,
  }),
  reason: reasonArgument(),
  confirm: z
    .boolean()
    .optional()
    .meta({ title: 'Confirm', description: 'Skip the preview and start immediately', isAskedLater: true }),
});

declare module '../../../src/core/cards/bot-command.ts' {
  interface CommandArguments {
    'secret leaked': z.input<typeof schema>;
  }
}

/** The old values are deleted as soon as nothing needs them. */
export const leaked = defineCommand({
  name: 'secret leaked',
  notDone: () => 'No values were replaced',
  whenCancelled: ({ replaced }) =>
    replaced === true
      ? 'The leak is still on the to-do list.'
      : 'This request didn’t record the leak, and replaced nothing. To record it, run the command again, and confirm.',
  summary: 'Replace leaked values and delete their old versions',
  details: [
    'Use this command if secret values may have been exposed. It first shows a preview of the keys that Chatelaine can rotate and the keys that you must change yourself. After you confirm, it puts the leak on the to-do list, even during a freeze. Then it rotates the keys and deletes their old versions from Vault.',
    'You can specify the affected secrets by namespace, name, Vault path, workload or pattern. If a Slack account was compromised, specify the Slack user. Chatelaine will select all the secrets that this user has permissions for.',
  ],
  guide: 'leaks.md',
  examples: [
    'secret leaked media',
    'secret leaked home/paperless smtp-password',
    'secret leaked home/paperless --reason "key in a public repository"',
  ],
  permission: 'rotate',
  writes: true,
  spansMounts: true,
  // A leak is recorded even during a freeze. The batch checks for a freeze before it rotates each secret.
  allowedWhileFrozen: true,
  needsPerson: ({ location, confirm }) => location !== undefined || confirm !== undefined,
  args: schema
    .refine(({ replaced, withdraw }) => !(replaced && withdraw), {
      path: ['withdraw'],
      message: 'can’t be combined with --replaced',
    })
    .refine(({ replaced, key = [] }) => !(replaced && key.length > 0), {
      path: ['key'],
      message: 'can’t be combined with --replaced',
    }) satisfies WiredTo<typeof schema, BatchRequest, 'key' | 'replaced' | 'withdraw' | 'confirm'>,
  positional: ['scopes'],
  async handler(context, { replaced, withdraw, key: keys, ...args }) {
    if (replaced === true) return closeLeaks(context, { ...args, way: 'replaced' });
    const request = { ...args, ...(await separateKeys(context, { scopes: args.scopes, keys })) };
    return withdraw === true
      ? closeLeaks(context, { ...request, way: 'withdraw' })
      : reportLeak(context, request);
  },
});
