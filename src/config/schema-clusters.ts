/** The `kubernetes` and `clusters` sections of the configuration. */

import { z } from 'zod';
import { ClusterName, Namespace, VaultMount } from '../core/names.ts';
import { url } from './schema-fields.ts';
import { GitopsOverrides } from './schema-gitops.ts';
import { VaultName } from './schema-vault.ts';

export const KubernetesSection = z
  .strictObject({
    kubeconfig: z.string().min(1).optional().meta({
      description:
        'Path of a kubeconfig file. If neither this nor `server` is set, the bot uses its pod’s ServiceAccount.',
    }),
    context: z.string().min(1).optional().meta({ description: 'Kubeconfig context to use' }),
    server: url
      .optional()
      .meta({ description: 'URL of the API server. Use it with `tokenFile` instead of a kubeconfig.' }),
    tokenFile: z
      .string()
      .min(1)
      .optional()
      .meta({ description: 'Token file for `server`. It is read again when it changes.' }),
    caFile: z
      .string()
      .min(1)
      .optional()
      .meta({ description: 'CA certificate (PEM file) for the API server' }),
    namespace: Namespace.default('chatelaine' as Namespace).meta({
      description:
        'The bot’s namespace. The bot stores its locks and the progress of its operations there as Leases. No one else should have write access to Leases in this namespace.',
    }),
  })
  .superRefine(({ kubeconfig, server }, context) => {
    if (kubeconfig !== undefined && server !== undefined) {
      context.addIssue({
        code: 'custom',
        path: ['server'],
        message: 'can’t be used together with kubernetes.kubeconfig',
      });
    }
  })
  .prefault({})
  .meta({ description: 'Connection to the Kubernetes cluster' });

const ClusterEntry = z.strictObject({
  name: ClusterName.meta({
    description:
      'Name of the cluster in commands and messages, as in `staging:media/jellyfin`. The bot also uses this name as the kubeconfig context in the commands that it suggests.',
  }),
  local: z.boolean().default(false).meta({
    description:
      'Whether the bot runs in this cluster. If true, the bot connects using the `kubernetes` settings. Exactly one cluster must be local.',
  }),
  server: url
    .optional()
    .meta({ description: 'URL of a remote cluster’s API server. Use it with `tokenFile`.' }),
  tokenFile: z
    .string()
    .min(1)
    .optional()
    .meta({ description: 'Token file for `server`. It is read again when it changes.' }),
  caFile: z.string().min(1).optional().meta({ description: 'CA certificate (PEM file) for `server`' }),
  kubeconfig: z
    .string()
    .min(1)
    .optional()
    .meta({ description: 'Path of a kubeconfig file, instead of `server`' }),
  context: z.string().min(1).optional().meta({ description: 'Kubeconfig context to use' }),
  vaults: z.array(VaultName).min(1).optional().meta({
    description:
      'Names of the Vault servers that this cluster reads from (default: the server configured under `vault`). Secret store URLs in this cluster are matched only against these Vaults.',
  }),
  mounts: z.array(VaultMount).min(1).optional().meta({
    description:
      'The KV mounts that this cluster reads (default: all mounts of its Vaults). Commands that affect only other mounts can succeed even while this cluster is unreachable.',
  }),
  maxObjects: z.int().min(1).max(1_000_000).default(20_000).meta({
    description:
      'Maximum number of cached objects of one kind in a remote cluster. If the cluster exceeds this limit, the bot stops using the cluster so that enough memory is left for the others.',
  }),
  gitops: GitopsOverrides.optional().meta({
    description: 'Settings that override the top-level `gitops` settings for this cluster',
  }),
});

export type ClusterEntry = z.infer<typeof ClusterEntry>;

export const ClustersSection = z.array(ClusterEntry).max(100).default([]).meta({
  description:
    'The clusters that the bot manages, in the order in which changes are rolled out. If empty, the bot manages only its own cluster. See docs/clusters.md.',
});
