/** One item of `worker.checks`, as both the bot and the worker read it. */

import { z } from 'zod';
import { KeyName, VaultMount, WrittenVaultPath } from '../names/names.ts';
import { httpTestFields } from './fields.ts';
import { loginTypes } from './presets.ts';

export function checkSchema() {
  return z.strictObject({
    path: WrittenVaultPath.meta({
      description: 'Vault path of the value. It may start with the name of its mount.',
    }),
    key: KeyName.meta({ description: 'Key that contains the password, token or secret' }),
    type: z.enum(loginTypes).meta({ description: 'Protocol or product. See [Login types](login-types.md).' }),
    url: z
      .string()
      .regex(/^[a-z]+:\/\/[^\s@?#]+$/, 'must be a URL without a username, password or query')
      .optional()
      .meta({ description: 'URL of the server. Vendors such as GitHub have a default.' }),
    user: z
      .string()
      .regex(/^[ -~]{1,128}$/, 'must be 1 to 128 printable ASCII characters')
      .optional()
      .meta({ description: 'Username, OIDC client ID, or the ID of an S3 key that has no `idKey`' }),
    idKey: KeyName.optional().meta({ description: 'Key that contains an S3 key’s ID' }),
    vault: z.string().min(1).optional().meta({ description: 'Name of the Vault (default: the main Vault)' }),
    mount: VaultMount.optional().meta({ description: 'KV mount (default: that Vault’s `mount`)' }),
    external: z.boolean().optional().meta({
      description:
        'Whether the server has a new value before Vault does, as with a vendor’s token. It is then tested before it is delivered. Default: true for vendors, and for S3 keys with an `idKey`.',
    }),
    caCertificates: z
      .string()
      .optional()
      .meta({ description: 'CA certificates (PEM) for verifying the server’s TLS certificate' }),
    options: z
      .strictObject({
        tls: z
          .enum(['verify-full', 'require', 'disable'])
          .optional()
          .meta({ description: 'TLS mode for PostgreSQL and MariaDB (default: `verify-full`)' }),
        region: z
          .string()
          .regex(/^[\w-]{1,64}$/)
          .optional()
          .meta({ description: 'S3 region (default: `us-east-1`)' }),
      })
      .optional()
      .meta({ description: 'Settings that depend on the type' }),
    ...httpTestFields(),
  });
}

export type CheckSettings = z.infer<ReturnType<typeof checkSchema>>;
