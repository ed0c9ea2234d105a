/**
 * The schema of the configuration. The reference page, the JSON schema for editors and the checks at startup are all
 * generated from it.
 */

import { z } from 'zod';
import { maxVersionRecords } from '../secrets/version-metadata.ts';
import { AlertsSection, RecoverySection } from './schema-alerts.ts';
import { ClustersSection, KubernetesSection } from './schema-clusters.ts';
import { secretSource, url } from './schema-fields.ts';
import { Git } from './schema-git.ts';
import { Gitops } from './schema-gitops.ts';
import { GrantSection } from './schema-grants.ts';
import { SlackSection } from './schema-slack.ts';
import { VaultSection, VaultsSection } from './schema-vault.ts';
import { Web } from './schema-web.ts';

const userId = z
  .string()
  .regex(/^(?:[UW][A-Z0-9]{2,20}|\*|terminal|agent)$/, 'must be a Slack user ID (U…), *, terminal or agent');

const Limits = z
  .strictObject({
    rotationsPerDay: z.int().min(1).max(maxVersionRecords).default(5).meta({
      description:
        'Maximum rotations of one path per day. The limit is never more than half of the path’s `max_versions`.',
    }),
    pauseSeconds: z
      .int()
      .min(0)
      .max(86_400)
      .default(30)
      .meta({ description: 'Minimum time between two rotations of one path, in seconds' }),
    syncSeconds: z
      .int()
      .min(1)
      .max(600)
      .default(60)
      .meta({ description: 'How long to wait for External Secrets to sync a new version, in seconds' }),
    rolloutSeconds: z
      .int()
      .min(1)
      .max(3600)
      .default(300)
      .meta({ description: 'How long to wait for a rollout to become ready, in seconds' }),
  })
  .prefault({})
  .meta({ description: 'Rate limits and timeouts' });

export const Configuration = z.strictObject({
  slack: SlackSection.optional().meta({
    description: 'Slack connection. If unset, only the CLI is available.',
  }),
  vault: VaultSection.meta({
    description: 'Connection to the Vault or OpenBao server that stores the secrets',
  }),
  vaults: VaultsSection,
  kubernetes: KubernetesSection,
  clusters: ClustersSection,
  groups: z
    .record(
      z
        .string()
        .regex(
          /^[a-z][a-z0-9_-]*$/,
          'must start with a lowercase letter and contain only lowercase letters, digits, - and _, such as platform-admins',
        ),
      z.array(userId),
    )
    .default({})
    .meta({
      description:
        'Named lists of Slack user IDs. Slack’s own user groups aren’t supported, because workspace members can edit them.',
    }),
  grants: z.array(GrantSection).default([]).meta({
    description: 'Permissions for users and groups. Everything is denied unless a grant allows it.',
  }),
  limits: Limits,
  git: Git.optional().meta({
    description:
      'Git repository for pull requests. If unset, commands that open pull requests are unavailable.',
  }),
  gitops: Gitops,
  alerts: AlertsSection.optional().meta({
    description: 'Alerts for sealed Vault nodes and failing ExternalSecrets. If unset, nothing is monitored.',
  }),
  recovery: RecoverySection.optional().meta({
    description:
      'Vault snapshots and disaster recovery checks. If unset, the bot neither monitors nor takes snapshots.',
  }),
  docsUrl: url.optional().meta({
    description:
      'URL of Chatelaine’s `docs` directory, for links in messages. If unset, messages show the file name.',
  }),
  operations: z
    .strictObject({
      leaseSeconds: z.int().min(1).max(120).default(15).meta({
        description:
          'How long a bot pod can be unresponsive before another pod takes over its operations, in seconds',
      }),
    })
    .prefault({})
    .meta({ description: 'Settings for resuming operations after a bot pod fails' }),
  signing: z
    .strictObject({
      keys: secretSource.default({ file: '/var/run/secrets/signing/bot' }).meta({
        description:
          'The bot’s signing keys, one per line. The first key is used to sign records, and all keys are used to verify them. The bot’s ServiceAccount must not be able to read them through the Kubernetes API.',
      }),
      terminalKeys: secretSource.optional().meta({
        description:
          'Signing keys for the CLI. Records signed with them are valid only for actions by the `terminal` user. If unset, the CLI can only run read-only commands.',
      }),
      agentKeys: secretSource.optional().meta({
        description:
          'Signing keys for coding agents (`chatelaine mcp`). Records signed with them are valid only for actions by the `agent` user. If unset, agents can’t run commands.',
      }),
    })
    .prefault({})
    .meta({
      description:
        'Keys for signing the records that the bot stores in Leases. The bot never acts on a record without a valid signature.',
    }),
  web: Web.optional().meta({
    description: 'HTTP endpoints: health checks (`/healthz` and `/readyz`), the one-time page and metrics',
  }),
  log: z
    .strictObject({
      level: z
        .enum(['trace', 'debug', 'info', 'warn', 'error'])
        .default('info')
        .meta({ description: 'Minimum log level. Secret values are never logged at any level.' }),
    })
    .prefault({})
    .meta({ description: 'Logging. The bot writes one JSON object per line to standard output.' }),
});
export type Configuration = z.infer<typeof Configuration>;
