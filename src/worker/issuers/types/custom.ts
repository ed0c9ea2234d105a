/** Manages credentials through the user's own command, whose contract is in docs/issuers.md. */

import { z } from 'zod';
import { parseSettings } from '../../settings.ts';
import { CredentialId, CredentialSecret } from '../credentials.ts';
import { type CommandRequest, callIssuerCommand } from '../custom-command.ts';
import { requireShape } from '../http.ts';
import type { IssuerContext, KeyIssuer } from '../issuer.ts';
import { expiryAfter, requireSetting } from '../settings.ts';

const Listed = z.object({
  id: CredentialId,
  name: z.string().max(1024),
  state: z.enum(['active', 'disabled', 'unusable']),
  hasExpiry: z.boolean().default(false),
});

const Created = z.object({ id: CredentialId, secret: CredentialSecret });

export function openIssuer(context: IssuerContext): KeyIssuer {
  const { settings, entry, clock } = context;
  const directory = requireSetting(z.string(), settings.callDirectory);
  requireSetting(z.string(), entry.idKey);
  const call = async (
    verb: CommandRequest['verb'],
    given: CommandRequest['variables'] = {},
  ): Promise<unknown> => {
    const variables = { IDENTITY: entry.identity, ...given };
    return parseSettings(z.unknown(), await callIssuerCommand(context, directory, { verb, variables }));
  };
  const works: KeyIssuer['works'] = async ({ id = '', secret }) =>
    requireShape(z.boolean(), await call('test', { KEY_ID: id, KEY_SECRET: secret.open() }));
  return {
    list: async () => requireShape(z.array(Listed), await call('list')),
    works,
    identify: async (credential) => ((await works(credential)) ? credential.id : undefined),
    async create(name, modelId) {
      const variables = {
        KEY_ID: modelId,
        KEY_NAME: name,
        KEY_EXPIRES: expiryAfter(clock.now(), entry) ?? '',
      };
      const created = requireShape(Created, await call('create', variables));
      // The worker deletes a new key that it can't store, so this must not be the one that the apps use.
      requireShape(z.literal(false), created.id === modelId);
      return created;
    },
    disable: async (id) => void (await call('disable', { KEY_ID: id })),
    enable: async (id) => void (await call('enable', { KEY_ID: id })),
    delete: async (id) => void (await call('delete', { KEY_ID: id })),
  };
}
