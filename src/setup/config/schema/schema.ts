/**
 * The schema of the configuration. The reference page, the JSON schema for editors and the checks at startup are all
 * generated from it.
 */

import { z } from 'zod';
import { maxVersionRecords } from '../../../keys/metadata/versions.ts';
import { AlertsSection, RecoverySection } from './alerts.ts';
import { ClustersSection, KubernetesSection } from './clusters.ts';
import { secretSource, url } from './fields.ts';
import { Git } from './git.ts';
import { Gitops } from './gitops.ts';
import { GrantSection } from './grants.ts';
import { ProxySection } from './proxy.ts';
import { SlackSection } from './slack.ts';
import { VaultSection, VaultsSection } from './vault.ts';
import { Web } from './web.ts';
import { WorkerSection } from './worker.ts';

const userId = z
  .string()
  .regex(
    /^(?:[UW][A-Z0-9]{2,20}|\*|terminal|agent)$/,
    'must be a Slack user ID (U…), “*”, “terminal” or “agent”',
  );

const defaultRolloutSeconds = 300;

const Limits = z
  .strictObject({
    rotationsPerDay: z.int().min(1).max(maxVersionRecords).default(5).meta({
      description:
        'Maximum number of rotations of one Vault path in 24 hours. The bot also caps this number at half of the path’s `max_versions` setting in Vault, so that repeated rotations don’t push the last working value out of the version history.',
    }),
    pauseSeconds: z
      .int()
      .min(0)
      .max(86_400)
      .default(30)
      .meta({ description: 'Minimum time between two rotations of the same Vault path, in seconds' }),
    syncSeconds: z.int().min(1).max(600).default(60).meta({
      description:
        'How long to wait for External Secrets Operator to sync a new value from Vault, in seconds',
    }),
    rolloutSeconds: z.int().min(1).max(3600).optional().meta({
      default: defaultRolloutSeconds,
      description:
        'How long to wait for a restarted workload to become ready, in seconds. Unless you set this, a change from Slack or the schedule fails sooner if the workload has no pod serving.',
    }),
    settleSeconds: z.int().min(0).max(600).default(30).meta({
      description:
        'How long new pods must run without a restart before the bot records a version as verified, deletes old versions, or moves on to the next app or cluster, in seconds. The change isn’t reported as successful before then.',
    }),
    watchSeconds: z.int().min(0).max(3600).default(600).meta({
      description:
        'How long the bot keeps checking the pods after a change, in seconds. If they start failing, it corrects its message and notifies the requester. 0 turns this off.',
    }),
  })
  .prefault({})
  .meta({ description: 'Rate limits and timeouts' })
  .transform(({ rolloutSeconds, ...limits }) => ({
    ...limits,
    rolloutSeconds: rolloutSeconds ?? defaultRolloutSeconds,
    endsOutagesEarly: rolloutSeconds === undefined,
  }));

export const Configuration = z.strictObject({
  slack: SlackSection.optional().meta({
    description:
      'Slack connection. If unset, people use the CLI and MCP, and the bot needs `alerts.alertmanager`.',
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
        'Named lists of Slack user IDs, for use in other settings such as `grants`. Slack user groups aren’t supported, because workspace members could edit a user group to give themselves permissions.',
    }),
  grants: z.array(GrantSection).default([]).meta({
    description:
      'Access rules. Each entry, called a grant, gives a set of permissions to users or groups. Anything that no grant allows is denied.',
  }),
  limits: Limits,
  rollback: z
    .strictObject({
      automatic: z.boolean().default(true).meta({
        description:
          'Whether the bot automatically undoes a rotation that breaks a workload. For one rotation, `--rollback` and `--no-rollback` override this.',
      }),
    })
    .prefault({})
    .meta({ description: 'Automatic undo. It requires the worker.' }),
  git: Git.optional().meta({
    description:
      'Git repository in which the bot opens pull requests. If unset, commands that open pull requests are unavailable.',
  }),
  gitops: Gitops,
  welcome: z.boolean().default(false).meta({
    description:
      'Whether the bot sends the result of `/vault doctor` once to each user who has the `inspect` permission, as a direct message. `chatelaine init` turns this on.',
  }),
  alerts: AlertsSection.optional().meta({
    description:
      'Alerts for sealed Vault nodes and failing ExternalSecrets. If unset, the bot doesn’t monitor Vault nodes or ExternalSecrets.',
  }),
  recovery: RecoverySection.optional().meta({
    description:
      'Vault snapshots and disaster recovery checks. If unset, the bot neither monitors nor takes snapshots.',
  }),
  worker: WorkerSection.optional().meta({
    description:
      'The worker, a Job that restores an earlier version of a secret for the bot. The chart value `worker.enabled` installs it and adds this section. If unset, a person has to restore versions. See docs/worker.md.',
  }),
  proxy: ProxySection.optional().meta({
    description: 'Outbound HTTP proxy. If unset, the bot connects directly, whatever `HTTPS_PROXY` says.',
  }),
  docsUrl: url.optional().meta({
    description:
      'URL of Chatelaine’s `docs` directory, which the bot uses to link to the documentation. If unset, messages show the file name of a page instead of a link.',
  }),
  operations: z
    .strictObject({
      leaseSeconds: z.int().min(1).max(120).default(15).meta({
        description:
          'How long a bot pod can be unresponsive before another pod takes over its operations, in seconds',
      }),
    })
    .prefault({})
    .meta({
      description: 'Settings for resuming unfinished operations, such as rotations, after a bot pod fails',
    }),
  signing: z
    .strictObject({
      keys: secretSource.default({ file: '/var/run/secrets/signing/bot' }).meta({
        description:
          'The bot’s signing keys, one per line. The first key is used to sign records, and all keys are used to verify them. The bot’s ServiceAccount must not be able to read these keys through the Kubernetes API.',
      }),
      terminalKeys: secretSource.optional().meta({
        description:
          'Signing keys for the CLI, which acts as the built-in `terminal` user. These keys can’t sign records on behalf of any other user. If unset, the CLI can only run read-only commands.',
      }),
      agentKeys: secretSource.optional().meta({
        description:
          'Signing keys for coding agents, which connect through `chatelaine mcp` and act as the built-in `agent` user. These keys can’t sign records on behalf of any other user. If unset, agents can’t run commands.',
      }),
    })
    .prefault({})
    .meta({
      description:
        'Signing keys. The bot saves its state, such as the progress of a rotation, as records in Kubernetes Lease objects. It signs each record to prevent forgery, and only acts on records that have a valid signature.',
    }),
  web: Web.optional().meta({
    description:
      'HTTP endpoints for health checks (`/healthz` and `/readyz`), metrics, and the web page where users enter secret values',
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
