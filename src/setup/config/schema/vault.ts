/** The `vault` and `vaults` sections of the configuration. */

import { z } from 'zod';
import { ClusterName, RoleName, VaultMount } from '../../../core/names/names.ts';
import { selectsVaultNamespace, withoutVaultUiPath } from '../../../core/pasted-values.ts';
import { nonEmptyText, slackUserId, url } from './fields.ts';

/** Accepts a URL copied from Vault's web UI. */
const vaultUrl = url
  .refine(
    (text) => !selectsVaultNamespace(text),
    'must not select a namespace. Remove everything after the host and port, and set vault.namespace',
  )
  .overwrite(withoutVaultUiPath);

/** Vault names follow the same rules as cluster names. */
export const VaultName: z.ZodType<string, string> = ClusterName;

export const maxOtherMounts = 20;

export const VaultSection = z.strictObject({
  name: VaultName.default('vault').meta({
    description:
      'Name that identifies this Vault in `clusters[].vaults` and in the bot’s messages. Running operations, such as rotations, refer to the Vault by this name, so wait for them to finish before you change it.',
  }),
  address: vaultUrl.meta({
    description:
      'Vault URL, usually the address of the Vault Service. If the URL ends in `/ui/…` or `/v1`, that part is ignored.',
  }),
  knownAs: z.array(vaultUrl).default([]).meta({
    description:
      'Other URLs that your SecretStores and ClusterSecretStores use to reach this Vault. The bot needs these URLs to recognise which stores read from this Vault. For example, if `address` is an external URL, add the URL of the in-cluster Service here.',
  }),
  namespace: nonEmptyText.optional().meta({ description: 'Vault namespace (OpenBao or Vault Enterprise)' }),
  mount: VaultMount.default('kv' as VaultMount).meta({
    description: 'Mount path of the KV v2 secrets engine',
  }),
  otherMounts: z.array(VaultMount).max(maxOtherMounts).default([]).meta({
    description: 'Mount paths of additional KV v2 secrets engines in this Vault',
  }),
  people: z.record(slackUserId, RoleName).default({}).meta({
    description:
      'Maps Slack user IDs to Vault usernames. List everyone who uses `/secret lease`, the command for requesting temporary credentials.',
  }),
  caFile: nonEmptyText.optional().meta({ description: 'CA certificate (PEM file) for Vault' }),
  auth: z
    .union(
      [
        z.strictObject({
          kubernetes: z.strictObject({
            mount: nonEmptyText
              .default('kubernetes')
              .meta({ description: 'Mount path of the Kubernetes auth method' }),
            role: nonEmptyText
              .default('chatelaine')
              .meta({ description: 'Vault role that the bot logs in with' }),
            tokenFile: nonEmptyText.default('/var/run/secrets/vault/token').meta({
              description:
                'File that contains a ServiceAccount token with the audience that Vault expects. The file is read again for each login.',
            }),
          }),
        }),
        z.strictObject({
          tokenFile: nonEmptyText.meta({ description: 'File that contains a Vault token, for development' }),
        }),
      ],
      {
        error:
          'must be `kubernetes: { mount, role, tokenFile }` (each key is optional) or `tokenFile: /path`',
      },
    )
    .meta({
      description:
        'How the bot logs in to Vault: with its ServiceAccount (`kubernetes`), or with a token in a file (`tokenFile`, for development)',
    }),
  replicas: z
    .array(
      z.strictObject({
        name: nonEmptyText.max(63).meta({ description: 'Name of the node, as shown in messages' }),
        address: vaultUrl.meta({ description: 'URL of this node' }),
      }),
    )
    .refine(
      (all) => new Set(all.map(({ name }) => name)).size === all.length,
      'must not have two nodes with the same name',
    )
    .default([])
    .meta({
      description:
        'The URL of each Vault node, so that the bot can check each node’s seal status. If empty, only `address` is checked.',
    }),
});

export type VaultSection = z.infer<typeof VaultSection>;

export const VaultsSection = z
  .array(
    VaultSection.extend({
      name: VaultName.meta({
        description:
          'Name that identifies this Vault in `clusters[].vaults` and in the bot’s messages. The bot locks a Vault path while changing it, and also uses this name to identify the lock.',
      }),
      skipDuplicateCheck: z.boolean().default(false).meta({
        description:
          'Whether to skip the check for duplicate Vaults. By default, the bot doesn’t use a Vault that reports the same Vault cluster ID as an earlier entry, because both entries probably point to the same server. Set this to `true` only if this Vault is a separate server that has the same ID because it was restored from a snapshot.',
      }),
    }),
  )
  .max(100)
  .default([])
  .meta({
    description:
      'Additional Vaults, each with the same keys as `vault`. See docs/clusters.md#several-vaults-and-mounts.',
  });
