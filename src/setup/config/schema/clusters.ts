/** The `kubernetes` and `clusters` sections of the configuration. */

import { z } from 'zod';
import { ClusterName, Namespace, VaultMount } from '../../../core/names/names.ts';
import { nonEmptyText, url } from './fields.ts';
import { GitopsOverrides } from './gitops.ts';
import { VaultName } from './vault.ts';

export const KubernetesSection = z
  .strictObject({
    kubeconfig: nonEmptyText.optional().meta({
      description:
        'Path of a kubeconfig file. If neither this nor `server` is set, the bot uses its pod’s ServiceAccount.',
    }),
    context: nonEmptyText.optional().meta({ description: 'Kubeconfig context to use' }),
    server: url.optional().meta({
      description:
        'URL of the API server. To connect without a kubeconfig file, set both `server` and `tokenFile`.',
    }),
    tokenFile: nonEmptyText.optional().meta({
      description:
        'File that contains the token for authenticating to `server`. The bot reloads the file when it changes.',
    }),
    caFile: nonEmptyText.optional().meta({ description: 'CA certificate (PEM file) for the API server' }),
    namespace: Namespace.default('chatelaine' as Namespace).meta({
      description:
        'The bot’s namespace. The bot stores its locks and the progress of its operations in Kubernetes Lease objects in this namespace. No one else should have write access to these Leases.',
    }),
  })
  .refine(({ kubeconfig, server }) => kubeconfig === undefined || server === undefined, {
    path: ['server'],
    error: 'can’t be used together with kubernetes.kubeconfig',
  })
  .prefault({})
  .meta({ description: 'Connection to the Kubernetes cluster' });

const ClusterEntry = z.strictObject({
  name: ClusterName.meta({
    description:
      'Name that identifies the cluster in commands and messages. For example, `staging:media/jellyfin` refers to the secret `media/jellyfin` in the cluster `staging`. When the bot suggests a command for you to run, it also uses this name as the kubeconfig context.',
  }),
  local: z.boolean().default(false).meta({
    description:
      'Whether the bot runs in this cluster. If true, the bot connects using the `kubernetes` settings. Exactly one cluster must be local. All other clusters are remote.',
  }),
  server: url
    .optional()
    .meta({ description: 'URL of a remote cluster’s API server. Use it with `tokenFile`.' }),
  tokenFile: nonEmptyText.optional().meta({
    description:
      'File that contains the token for authenticating to `server`. The bot reloads the file when it changes.',
  }),
  caFile: nonEmptyText.optional().meta({ description: 'CA certificate (PEM file) for `server`' }),
  kubeconfig: nonEmptyText
    .optional()
    .meta({ description: 'Path of a kubeconfig file. This is an alternative to `server`.' }),
  context: nonEmptyText.optional().meta({ description: 'Kubeconfig context to use' }),
  vaults: z.array(VaultName).min(1).optional().meta({
    description:
      'Names of the Vault servers that this cluster reads from (default: the server configured under `vault`). To find out which Vault a secret store in this cluster uses, the bot compares the store’s URL with the URLs of these servers only.',
  }),
  mounts: z.array(VaultMount).min(1).optional().meta({
    description:
      'KV mounts that this cluster reads from (default: every mount in the cluster’s Vault servers). Listing the mounts limits the impact of an outage: if this cluster is unreachable, the bot can still complete changes to secrets in other mounts.',
  }),
  maxObjects: z.int().min(1).max(1_000_000).default(20_000).meta({
    description:
      'Maximum number of Kubernetes objects of each kind that the bot caches for a remote cluster. If the cluster has more objects than this, the bot stops managing it, so that the bot has enough memory left for the other clusters.',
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
