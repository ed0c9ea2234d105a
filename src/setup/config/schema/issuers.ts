/** The `worker.issuers` list, which is the same in the chart's values and in the configuration. */

import { z } from 'zod';
import { KeyName, ResourceName, VaultMount, WrittenVaultPath } from '../../../core/names/names.ts';
import {
  type IssuerType,
  issuerTypes,
  maxIssuerEntries,
  maxIssuers,
} from '../../../core/ports/issuer-types.ts';
import { changeStepSchema, httpTestFields } from '../../../core/presets/fields.ts';

const durationRequirement = 'must be a number with a unit (s, m, h, d, w or y), such as 12h or 90d';

function duration() {
  return z.string({ error: durationRequirement }).regex(/^[1-9][0-9]{0,3}[smhdwy]$/, durationRequirement);
}

/** The fields that have two names. The first is the one that a check has. */
export const entryAliases = [
  ['key', 'secretKey'],
  ['user', 'identity'],
] as const;

function entrySchema() {
  return writtenEntrySchema().transform((entry, context) => {
    for (const [name, other] of entryAliases) {
      if ((entry[name] === undefined) !== (entry[other] === undefined)) continue;
      const message =
        entry[name] === undefined ? 'is required' : `means the same as \`${other}\`. Remove one`;
      context.addIssue({ code: 'custom', path: [name], message });
    }
    const { key, user, secretKey = key, identity = user, ...rest } = entry;
    return secretKey === undefined || identity === undefined ? z.NEVER : { ...rest, secretKey, identity };
  });
}

function writtenEntrySchema() {
  const name = z.string().regex(/^[ -~]{1,128}$/, 'must be 1 to 128 printable ASCII characters');
  return z.strictObject({
    path: WrittenVaultPath.meta({
      description: 'Vault path of the credential. It may start with the name of its mount.',
    }),
    key: KeyName.optional().meta({
      description: 'Key that contains the secret, token or password. Required.',
    }),
    secretKey: KeyName.optional().meta({ description: 'Another name for `key`' }),
    idKey: KeyName.optional().meta({
      description: 'Key that contains the credential’s ID. Required for S3 keys and custom issuers.',
    }),
    user: name.optional().meta({
      description: 'Name of the key, token, IAM user, login or OIDC client at the issuer. Required.',
    }),
    identity: name.optional().meta({ description: 'Another name for `user`' }),
    vault: z.string().min(1).optional().meta({ description: 'Name of the Vault (default: the main Vault)' }),
    mount: VaultMount.optional().meta({ description: 'KV mount (default: that Vault’s `mount`)' }),
    initialId: name.optional().meta({
      description: 'ID of the first, hand-made credential. If unset, a person has to confirm its revocation.',
    }),
    lifetime: duration().optional().meta({
      description: 'How long a new credential is valid, such as `90d`. If unset, it doesn’t expire.',
    }),
  });
}

export function issuerSchema() {
  return z.strictObject({
    // A Job's name has at most 63 characters: `issuer-NAME-asked-` and 24 more.
    name: z
      .string()
      .regex(
        /^[a-z](?:[a-z0-9-]{0,22}[a-z0-9])?$/,
        'must be at most 24 lowercase letters, digits and hyphens, start with a letter, and not end with a hyphen',
      )
      .meta({
        description: 'Name of the issuer, which is also part of the names of its CronJob and Vault role',
      }),
    type: z.enum(Object.keys(issuerTypes) as IssuerType[]).meta({ description: 'Type of the issuer' }),
    url: z
      .string()
      .regex(/^[a-z]+:\/\/[^\s@?#]+$/, 'must be a URL without a username, password or query')
      .optional()
      .meta({
        description: 'URL of the admin API, the database or the app. AWS and Cloudflare have a default.',
      }),
    secretName: ResourceName.optional().meta({
      description:
        'Secret with the admin credential, in the worker’s namespace. Required unless the old password can authorise its own change.',
    }),
    options: z
      .record(z.string(), z.string())
      .optional()
      .meta({ description: 'Settings that depend on the type' }),
    caCertificates: z
      .string()
      .optional()
      .meta({ description: 'CA certificates (PEM) for verifying the issuer’s TLS certificate' }),
    deleteAfter: z
      .union([duration(), z.literal([0, '0'])], { error: `${durationRequirement}, or 0` })
      .optional()
      .meta({
        description:
          'How long a revoked credential stays disabled before it is deleted (default: `7d`). `0` deletes it at once.',
      }),
    image: z.string().min(1).optional().meta({ description: 'Container image of a `custom` issuer' }),
    command: z.array(z.string()).min(1).optional().meta({ description: 'Command of a `custom` issuer' }),
    ...httpTestFields(),
    change: z
      .array(changeStepSchema())
      .min(1)
      .max(5)
      .optional()
      .meta({ description: 'HTTP requests that change a value in an app' }),
    entries: z
      .array(entrySchema())
      .min(1)
      .max(maxIssuerEntries)
      .meta({ description: 'The credentials that this issuer manages' }),
  });
}

/** The schema of an item is only built if the list has one. */
export const IssuersSection = z.array(z.lazy(issuerSchema)).max(maxIssuers);

export type IssuerSection = z.infer<typeof IssuersSection>[number];
