/** `secret revoke`: revokes a replaced credential at its issuer. */

import { z } from 'zod';
import { planRevocation } from '../../src/changes/operations/revocation/plan.ts';
import { checkRevokePermission, revocation } from '../../src/changes/operations/revocation/revocation.ts';
import { vaultLock } from '../../src/changes/write/vault-lock.ts';
import { commandExample } from '../../src/core/cards/message.ts';
import { start } from '../../src/engine/start.ts';
import { regenerateArgument } from '../../src/interfaces/dispatcher/arguments/regenerate.ts';
import {
  keyArguments,
  pathArgument,
  secretTarget,
} from '../../src/interfaces/dispatcher/arguments/schemas.ts';
import { defineCommand } from '../../src/interfaces/dispatcher/command.ts';
import { findSecretToChange } from '../../src/keys/selection/choose-path.ts';
import { lastOwnWrite, runUnlessChanged } from '../../src/workflows/rotation/late-request.ts';

const schema = z.object({
  target: secretTarget(),
  properties: keyArguments().default([]),
  confirm: z.boolean().optional().meta({
    title: 'Confirm',
    description: 'Also revoke a credential that was made by hand, and may be in use outside the cluster',
    isAskedLater: true,
  }),
  force: z.boolean().optional().meta({
    title: 'Force',
    description: 'Revoke before verifying. Anything that still has the old credential stops working',
    isAskedLater: true,
  }),
  regenerate: regenerateArgument(),
  path: pathArgument(),
});

declare module '../../src/core/cards/bot-command.ts' {
  interface CommandArguments {
    'secret revoke': z.input<typeof schema>;
  }
}

export const revoke = defineCommand({
  name: 'secret revoke',
  notDone: (target) => `Nothing was revoked for ${target}`,
  summary: 'Revoke a replaced credential at its issuer',
  details: [
    'Use this command if a rotation left the old credential valid. It restarts the workloads that still have the old one, verifies that all of them have switched, and then has the worker revoke it. It never revokes the credential that is in Vault.',
    `If you revoked a value yourself, record that with ${commandExample('secret revoked')}.`,
  ],
  guide: 'issuers.md',
  examples: ['secret revoke storage/backups', 'secret revoke storage/backups --confirm'],
  permission: 'rotate',
  writes: true,
  needsPerson: ({ confirm, force, regenerate }) =>
    confirm !== undefined || force !== undefined || regenerate === true,
  args: schema,
  positional: ['target', 'properties'],
  async handler(context, { target, properties: keys, path, confirm, force, regenerate }) {
    const secret = await findSecretToChange(context, { target, keys, path, permission: 'rotate' });
    const state = await planRevocation(context, secret, { keys, confirm, force, regenerate });
    checkRevokePermission({ ...context, state });
    const lock = vaultLock(context.vault, state.path, `revoking the old credential of ${secret.name}`);
    return runUnlessChanged(context, {
      is: 'revocation',
      target: secret.name,
      changedAt: () => lastOwnWrite(context, [state.path]),
      run: async (check) => ({
        operationCard: await start({ ...context, ...check }, revocation, state, [lock]),
      }),
    });
  },
});
