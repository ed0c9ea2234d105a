/**
 * The schema of the configuration. The reference page, the JSON schema for editors and the checks at startup are all
 * generated from it.
 */

import { z } from 'zod';
import { BranchName, GitLogin, RepositoryName } from '../core/git-names.ts';
import { Namespace, ResourceName, RoleName, VaultMount } from '../core/names.ts';
import { PathTemplate, SecretPathTemplate } from '../core/path-templates.ts';
import { isTimeZone } from '../core/time.ts';
import type { Permission } from '../permissions/permissions.ts';
import { permissionNames, renamedPermissions } from '../permissions/permissions.ts';
import { weekdays } from '../rotation/reminder-slot.ts';
import { maxVersionRecords } from '../secrets/version-metadata.ts';
import {
  channelIdOf,
  channelIdOrLink,
  channelRequirement,
  selectsVaultNamespace,
  withoutVaultUiPath,
} from './pasted-values.ts';

/** Where to read a secret when it is needed. The secret is never in the configuration itself. */
export const secretSource = z
  .union(
    [
      z.strictObject({ file: z.string().min(1) }),
      z.strictObject({
        env: z.string().regex(/^[A-Za-z_][A-Za-z0-9_]*$/, 'is not a valid environment variable name'),
      }),
    ],
    { error: 'must be `file: /path` or `env: NAME`, not the secret itself' },
  )
  .meta({ description: 'Location of the secret: `file: /path` or `env: NAME`' });

export type SecretSource = z.infer<typeof secretSource>;

/** An HTTP or HTTPS URL. Threat: a username and password in the URL would be logged and shown to users. */
export const url = z
  .url({ protocol: /^https?$/, error: 'must be a URL that starts with http:// or https://' })
  .refine((text) => !text.includes('@'), 'must not contain a username or password');

const slackUserId = z.string().regex(/^[UW][A-Z0-9]{2,20}$/, 'must be a Slack user ID (U…)');

const numericId = z
  .union([z.int().min(0), z.string().regex(/^[0-9]{1,20}$/, 'must be a numeric ID')], {
    error: 'must be a numeric ID',
  })
  .transform(String);

/** Accepts a URL copied from Vault's web UI. */
const vaultUrl = url
  .refine(
    (text) => !selectsVaultNamespace(text),
    'must not select a namespace. Remove everything after the host and port, and set vault.namespace',
  )
  .overwrite(withoutVaultUiPath);

const label = z
  .string()
  .regex(
    /^[A-Za-z0-9][A-Za-z0-9 ._/-]{0,49}$/,
    'is not a valid label. Use up to 50 letters, digits, spaces and . _ / -',
  );

export const Git = z
  .strictObject({
    host: z.enum(['github', 'gitea']).default('github').meta({
      description:
        'Type of Git host. Use `github` for GitHub Enterprise Server too, and `gitea` for Forgejo.',
    }),
    address: url.default('https://github.com').meta({ description: 'Web URL of the Git host' }),
    caFile: z.string().min(1).optional().meta({ description: 'CA certificate (PEM file) for the Git host' }),
    repository: RepositoryName.meta({ description: 'The cluster’s GitOps repository, as `owner/name`' }),
    base: BranchName.default('main' as BranchName).meta({
      description: 'Branch that the cluster is deployed from. Pull requests target this branch.',
    }),
    artifacts: z
      .record(
        z.string().regex(/^[a-z0-9-]{1,63}\/[a-z0-9.-]{1,253}$/, 'must be namespace/name'),
        z
          .string()
          .regex(/^(?:\.|[\w-][\w./-]{0,200})$/, 'must be a directory relative to the repository root'),
      )
      .default({})
      .meta({
        description:
          'If Flux deploys from OCI artifacts, maps each OCIRepository to the directory of `base` that its artifact is built from, such as `flux-system/home-ops: kubernetes`',
      }),
    auth: z
      .union(
        [
          z.strictObject({
            token: secretSource.meta({
              description:
                'Access token with the permissions listed in docs/git-host.md. It is read again on each use.',
            }),
          }),
          z.strictObject({
            app: z
              .strictObject({
                id: numericId.meta({ description: 'App ID' }),
                installation: numericId.meta({ description: 'Installation ID' }),
                privateKey: secretSource.meta({ description: 'The app’s private key (PEM)' }),
              })
              .meta({ description: 'GitHub App credentials' }),
          }),
        ],
        { error: 'must be `token: { file }` or `app: { id, installation, privateKey }`' },
      )
      .meta({
        description:
          'How the bot authenticates: `token: { file }` for a dedicated bot account, or `app` for a GitHub App',
      }),
    people: z.record(slackUserId, z.array(GitLogin).min(1)).default({}).meta({
      description:
        'Maps Slack user IDs to their accounts on the Git host. Approvals from unlisted accounts don’t count.',
    }),
    approval: z.enum(['second-person', 'anybody']).default('second-person').meta({
      description:
        'Who must approve a pull request before the bot changes Vault. `second-person`: someone other than the requester. `anybody`: merging counts as approval, which suits a single admin.',
    }),
    label: label
      .default('chatelaine')
      .meta({ description: 'Label added to the bot’s pull requests, to make them easy to find' }),
    labels: z
      .array(label)
      .max(10)
      .default([])
      .meta({ description: 'Additional labels for the bot’s pull requests' }),
    pollSeconds: z.number().min(0.2).max(3600).default(20).meta({
      description: 'How often to poll open pull requests, in seconds',
    }),
    webhook: z
      .strictObject({
        port: z.int().min(1).max(65535).default(8082).meta({
          description: 'Dedicated port for the webhook, to expose with an Ingress. The path is `/webhook`.',
        }),
        secret: secretSource.meta({
          description: 'Webhook secret, at least 16 characters long',
        }),
      })
      .optional()
      .meta({
        description:
          'Repository webhook, which lets the bot react to reviews and merges immediately. The bot also polls, so a lost delivery only causes a delay.',
      }),
    expiryDays: z.int().min(1).max(365).default(14).meta({
      description: 'Days before an unmerged pull request is closed',
    }),
    graceDays: z.int().min(1).max(365).default(30).meta({
      description:
        'Days that a removed secret stays restorable before the bot sends a reminder to destroy it',
    }),
  })
  .superRefine(({ host, address, auth }, context) => {
    const addIssue = (path: string, message: string): void =>
      context.addIssue({ code: 'custom', path: [path], message });
    if (host === 'gitea' && 'app' in auth)
      addIssue('auth', 'must be a token for host: gitea, because apps are only available on GitHub');
    if (host === 'gitea' && /\/\/(?:[a-z]+\.)?github\.com/.test(address)) {
      addIssue('address', 'is required for host: gitea');
    }
  });

const appFile = (file: string): PathTemplate =>
  `kubernetes/apps/{namespace}/{app}/app/${file}` as PathTemplate;

const ObjectName = ResourceName.meta({ description: 'Name of the object in the cluster' });

export const Gitops = z
  .strictObject({
    paths: z
      .strictObject({
        bootstrap: PathTemplate.default(appFile('secret.sops.yaml')).meta({
          description: 'Path for SOPS-encrypted Secrets. It must match a creation rule in `.sops.yaml`.',
        }),
        infrastructure: PathTemplate.default(appFile('externalsecret.yaml')).meta({
          description: 'Path for the ExternalSecrets of infrastructure secrets',
        }),
        application: PathTemplate.default(appFile('externalsecret.yaml')).meta({
          description: 'Path for the ExternalSecrets of application secrets',
        }),
        certificate: PathTemplate.default(appFile('certificate.yaml')).meta({
          description: 'Path for Certificates',
        }),
      })
      .prefault({})
      .meta({
        description:
          'Path templates for new files in each category, relative to the repository root. `{namespace}` and `{app}` are replaced with the secret’s namespace and name.',
      }),
    secretPath: SecretPathTemplate.default('{namespace}/{app}' as SecretPathTemplate).meta({
      description: 'Path template for new secrets in Vault, relative to the mount',
    }),
    store: z
      .strictObject({
        kind: z.enum(['ClusterSecretStore', 'SecretStore']).default('ClusterSecretStore').meta({
          description: 'Kind of the secret store',
        }),
        name: ObjectName.default('vault' as ResourceName),
      })
      .prefault({})
      .meta({ description: 'Secret store for new ExternalSecrets' }),
    key: z.enum(['mount/data/path', 'mount/path', 'path']).default('mount/data/path').meta({
      description: 'Format of remote keys, if it can’t be inferred from neighbouring files',
    }),
    read: z.enum(['data', 'extract']).default('data').meta({
      description:
        'How new ExternalSecrets read Vault. `data`: one entry per key. `extract`: the whole path, with a template that selects the keys.',
    }),
    refreshInterval: z
      .string()
      .regex(/^(?:[0-9]+(?:h|m|s))+$/, 'must be a duration in hours, minutes or seconds, such as 1h or 30m')
      .default('1h')
      .meta({ description: 'Refresh interval of new ExternalSecrets' }),
    issuer: z
      .strictObject({
        kind: z
          .enum(['ClusterIssuer', 'Issuer'])
          .default('ClusterIssuer')
          .meta({ description: 'Kind of the issuer' }),
        name: ObjectName,
      })
      .optional()
      .meta({ description: 'Default issuer for new Certificates' }),
  })
  .prefault({})
  .meta({ description: 'Settings for the manifests that the bot generates' });

/**
 * The URL of the one-time page. Threats: values are sent unencrypted, or an Ingress rewrites the page's path and
 * breaks its links.
 */
const publicUrl = url
  .refine(
    (text) => text.startsWith('https:') || /^http:\/\/(?:127\.0\.0\.1|localhost)(?::|\/|$)/.test(text),
    'must use https, because people submit secret values to it',
  )
  .refine((text) => !URL.canParse(text) || new URL(text).pathname === '/', 'must be a URL without a path')
  .refine((text) => !/[?#]/.test(text), 'must be a URL without a path');

const port = z.int().min(1).max(65535);

export const Web = z
  .strictObject({
    port: port.meta({ description: 'Port for health checks. Don’t expose it outside the cluster.' }),
    page: z
      .strictObject({
        port: port
          .default(8081)
          .meta({ description: 'Dedicated port for the page, to expose with an Ingress' }),
        publicUrl: publicUrl.meta({
          description:
            'Public URL of the page, such as https://secrets.example.org. Terminate TLS at your ingress. Plain HTTP is only allowed for localhost.',
        }),
      })
      .optional()
      .meta({
        description:
          'One-time web page for entering secret values. If unset, `/secret set` shows a command to run instead.',
      }),
    metrics: z
      .strictObject({
        port: port.default(8083).meta({
          description:
            'Dedicated port for metrics. Only Prometheus should be able to reach it. The path is `/metrics`.',
        }),
      })
      .optional()
      .meta({ description: 'Prometheus metrics. If unset, no metrics are collected.' }),
  })
  .superRefine(({ port: health, page, metrics }, context) => {
    const refuse = (part: string, other: string): void =>
      context.addIssue({
        code: 'custom',
        path: [part, 'port'],
        message: `must be different from ${other}`,
      });
    if (page?.port === health) refuse('page', 'web.port');
    if (metrics?.port === health) refuse('metrics', 'web.port');
    else if (metrics !== undefined && metrics.port === page?.port) refuse('metrics', 'web.page.port');
  });

const channelId = z
  .string({ error: channelRequirement })
  .regex(channelIdOrLink, channelRequirement)
  .overwrite((text) => channelIdOf(text) ?? text);

const slashName = z
  .string()
  .regex(/^\/[a-z0-9_-]{1,32}$/, 'must be a slash followed by up to 32 lowercase letters, digits, - or _');

const userId = z
  .string()
  .regex(/^(?:[UW][A-Z0-9]{2,20}|\*|terminal|agent)$/, 'must be a Slack user ID (U…), *, terminal or agent');

const pattern = z.string().min(1).max(256);

/** A pattern with any other character could never match, so its grant would silently do nothing. */
const namespacePattern = pattern.regex(
  /^[a-z0-9*-]*$/,
  'is not a valid namespace pattern. Use lowercase letters, digits, - and *, with one namespace per item: [media, home]',
);

const timeZone = z
  .string()
  .refine(isTimeZone, 'is not a valid time zone. Use a name such as Europe/Berlin')
  .default('UTC');

const Slack = z
  .strictObject({
    mode: z.enum(['socket', 'http']).default('socket').meta({
      description:
        'How the bot receives Slack events. `socket`: Socket Mode, which needs no inbound access. `http`: Slack sends signed requests to the bot.',
    }),
    botToken: secretSource.meta({ description: 'Slack bot token (xoxb-…)' }),
    appToken: secretSource.optional().meta({
      description: 'App-level token (xapp-…) with the `connections:write` scope. Required in `socket` mode.',
    }),
    signingSecret: secretSource
      .optional()
      .meta({ description: 'Slack signing secret. Required in `http` mode.' }),
    port: z.int().min(1).max(65535).default(3000).meta({ description: 'Port to listen on in `http` mode' }),
    commands: z
      .strictObject({
        secret: slashName.default('/secret').meta({ description: 'Slash command for managing secrets' }),
        vault: slashName.default('/vault').meta({ description: 'Slash command for operating Vault' }),
      })
      .prefault({})
      .meta({
        description:
          'Slash command names. Change them if another app in your workspace already uses the defaults.',
      }),
    quietHours: z
      .strictObject({
        from: z.int().min(0).max(23).meta({ description: 'Hour at which quiet hours start' }),
        to: z
          .int()
          .min(0)
          .max(23)
          .meta({ description: 'Hour at which quiet hours end, which may be on the next day' }),
        zone: timeZone.meta({ description: 'Time zone for `from` and `to`' }),
      })
      .refine(({ from, to }) => from !== to, 'must have different hours for from and to')
      .optional()
      .meta({
        description:
          'Hours during which non-urgent notifications are held back: overdue rotations, expired pull requests, ended grace periods and missing snapshots. Seal alerts, failing secrets and replies are always sent immediately.',
      }),
    editsPerMinute: z
      .int()
      .min(5)
      .max(200)
      .default(40)
      .meta({ description: 'Maximum number of message updates per minute, across all messages' }),
    apiUrl: url.optional().meta({ description: 'Alternative URL for the Slack Web API, for tests' }),
  })
  .superRefine((slack, context) => {
    if (slack.mode === 'socket' && slack.appToken === undefined) {
      context.addIssue({ code: 'custom', path: ['appToken'], message: 'is required for mode: socket' });
    }
    if (slack.mode === 'http' && slack.signingSecret === undefined) {
      context.addIssue({ code: 'custom', path: ['signingSecret'], message: 'is required for mode: http' });
    }
  });

const Vault = z.strictObject({
  address: vaultUrl.meta({
    description:
      'URL that the bot uses to reach Vault, usually that of its Service. A `/ui/…` or `/v1` path is ignored.',
  }),
  knownAs: z.array(vaultUrl).default([]).meta({
    description:
      'Other URLs that secret stores use for the same Vault, such as the in-cluster Service if the bot runs outside the cluster',
  }),
  namespace: z
    .string()
    .min(1)
    .optional()
    .meta({ description: 'Vault namespace (OpenBao or Vault Enterprise)' }),
  mount: VaultMount.default('kv' as VaultMount).meta({
    description: 'Mount path of the KV v2 secrets engine',
  }),
  people: z.record(slackUserId, RoleName).default({}).meta({
    description: 'Maps Slack user IDs to Vault usernames, for the people who can use `/secret lease`',
  }),
  caFile: z.string().min(1).optional().meta({ description: 'CA certificate (PEM file) for Vault' }),
  auth: z
    .union(
      [
        z.strictObject({
          kubernetes: z.strictObject({
            mount: z
              .string()
              .min(1)
              .default('kubernetes')
              .meta({ description: 'Mount path of the Kubernetes auth method' }),
            role: z
              .string()
              .min(1)
              .default('chatelaine')
              .meta({ description: 'Vault role that the bot logs in with' }),
            tokenFile: z.string().min(1).default('/var/run/secrets/vault/token').meta({
              description:
                'ServiceAccount token file with Vault’s audience. It is read again for each login.',
            }),
          }),
        }),
        z.strictObject({
          tokenFile: z
            .string()
            .min(1)
            .meta({ description: 'File that contains a Vault token, for development' }),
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
        name: z.string().min(1).max(63).meta({ description: 'Name of the node, as shown in messages' }),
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

const Kubernetes = z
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
        'The bot’s namespace, where it stores journals and locks as Leases. No one else should have write access to Leases there.',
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

const oldPermissions = Object.keys(renamedPermissions) as (keyof typeof renamedPermissions)[];

/** Accepts old names too, but doesn't suggest them. */
const GrantedPermission = z
  .enum([...permissionNames, ...oldPermissions], {
    error: `must be one of ${permissionNames.join(', ')}`,
  })
  // Not `transform`, which would remove the default of `grants` from the JSON schema.
  .overwrite((name) => (isOldPermission(name) ? renamedPermissions[name] : name)) as z.ZodType<Permission>;

function isOldPermission(name: string): name is keyof typeof renamedPermissions {
  return Object.hasOwn(renamedPermissions, name);
}

const Grant = z.strictObject({
  to: z.array(z.string().min(1)).min(1).meta({
    description:
      'Who gets the permissions: names from `groups`, Slack user IDs, `*` (all full workspace members), `terminal` or `agent`',
  }),
  may: z.array(GrantedPermission).min(1).meta({ description: 'Permissions to grant' }),
  namespaces: z
    .array(namespacePattern)
    .default([])
    .meta({ description: 'Namespaces that the grant covers. `*` matches any characters.' }),
  paths: z.array(pattern).optional().meta({
    description:
      'Vault paths that the grant covers, relative to the mount. `*` matches within one segment, and `**` across segments. If unset, a grant for the namespace `*` covers every path. Any other grant can then change only paths that are read exclusively by ExternalSecrets in its namespaces, which Flux must deploy from the repository in `git`.',
  }),
});

const Limits = z
  .strictObject({
    rotationsPerDay: z.int().min(1).max(maxVersionRecords).default(5).meta({
      description:
        'Maximum rotations of one path per day. If half of the path’s `max_versions` is lower, that limit applies instead.',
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

const Alerts = z.strictObject({
  channel: channelId.meta({ description: 'ID or link of the alerts channel. The bot must be a member.' }),
  mention: z.array(z.string().min(1)).max(50).default([]).meta({
    description:
      'Groups or Slack user IDs to mention when Vault has no active node, usually the unseal key holders',
  }),
  pollSeconds: z.number().min(0.2).max(60).default(1.5).meta({
    description: 'How often to check each Vault node’s seal status, in seconds',
  }),
  reminders: z
    .strictObject({
      day: z.enum(weekdays).default('monday').meta({ description: 'Day of the week' }),
      hour: z.int().min(0).max(23).default(9).meta({ description: 'Hour at which the reminder is sent' }),
      zone: timeZone.meta({ description: 'Time zone for `day` and `hour`' }),
    })
    .prefault({})
    .meta({
      description:
        'Schedule for the weekly reminder of overdue rotations. Nothing is sent if no rotation is overdue.',
    }),
  autoRotation: z
    .strictObject({
      from: z.int().min(0).max(23).default(2).meta({ description: 'Hour at which the window opens' }),
      to: z
        .int()
        .min(1)
        .max(24)
        .default(5)
        .meta({ description: 'Hour at which the window closes. No rotation starts after it.' }),
    })
    .refine(({ from, to }) => from < to, 'must have a from that is earlier than its to')
    .prefault({})
    .meta({
      description:
        'Daily window for rotating secrets that have an `--auto` policy, one at a time. It uses the time zone of `reminders`.',
    }),
  calmSeconds: z.number().min(1).max(3600).default(300).meta({
    description:
      'Seconds of healthy status before an incident is closed. A recurrence within this window counts as the same incident.',
  }),
  failingSeconds: z.number().min(1).max(3600).default(60).meta({
    description: 'How long an ExternalSecret must be failing before it is reported, in seconds',
  }),
});

const Recovery = z.strictObject({
  snapshots: z
    .strictObject({
      namespace: Namespace.default('vault-snapshots' as Namespace).meta({
        description: 'Namespace of the snapshot CronJob',
      }),
      // The name of each snapshot Job is this name plus a suffix, and must fit in a 63-character label on the Job's
      // pods.
      cronJob: ResourceName.refine((name) => name.length <= 40, 'is longer than 40 characters')
        .default('vault-snapshots' as ResourceName)
        .meta({
          description: 'Name of the CronJob that takes Raft snapshots. The Helm chart can create it.',
        }),
      maxAgeHours: z.number().min(1).max(720).default(13).meta({
        description:
          'Age in hours at which the latest successful snapshot triggers an alert. The default allows for two failed runs on a six-hour schedule.',
      }),
    })
    .prefault({})
    .meta({ description: 'Location of the snapshot CronJob, and when to alert on missing snapshots' }),
  shareHolders: z.array(z.string().min(1)).max(50).default([]).meta({
    description:
      'Groups or Slack user IDs of the unseal key holders. Each confirms that they still have their key with `/vault confirm shares`.',
  }),
});

export const Configuration = z.strictObject({
  slack: Slack.optional().meta({ description: 'Slack connection. If unset, only the CLI is available.' }),
  vault: Vault.meta({ description: 'Connection to the Vault or OpenBao server that stores the secrets' }),
  kubernetes: Kubernetes,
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
  grants: z
    .array(Grant)
    .default([])
    .meta({ description: 'Permissions for users and groups. Anything that no grant allows is denied.' }),
  limits: Limits,
  git: Git.optional().meta({
    description:
      'Git repository for pull requests. If unset, commands that open pull requests are unavailable.',
  }),
  gitops: Gitops,
  alerts: Alerts.optional().meta({
    description: 'Alerts for sealed Vault nodes and failing ExternalSecrets. If unset, nothing is monitored.',
  }),
  recovery: Recovery.optional().meta({
    description:
      'Vault snapshots and disaster recovery checks. If unset, the bot neither monitors nor takes snapshots.',
  }),
  docsUrl: url.optional().meta({
    description:
      'URL of Chatelaine’s `docs` directory, for links in messages. If unset, messages show the file name.',
  }),
  operations: z
    .strictObject({
      leaseSeconds: z
        .int()
        .min(1)
        .max(120)
        .default(15)
        .meta({ description: 'Seconds before another bot pod resumes the work of an unresponsive one' }),
    })
    .prefault({})
    .meta({ description: 'Settings for operations that continue when a bot pod fails' }),
  signing: z
    .strictObject({
      keys: secretSource.default({ file: '/var/run/secrets/signing/bot' }).meta({
        description:
          'The bot’s signing keys, one per line. The first key signs, and all keys verify. The bot’s ServiceAccount must not be able to read them through the Kubernetes API.',
      }),
      terminalKeys: secretSource.optional().meta({
        description:
          'Signing keys for the CLI. Records signed with them are valid only for the actor `terminal`. If unset, the CLI can only run read-only commands.',
      }),
      agentKeys: secretSource.optional().meta({
        description:
          'Signing keys for coding agents (`chatelaine mcp`). Records signed with them are valid only for the actor `agent`. If unset, agents can’t run commands.',
      }),
    })
    .prefault({})
    .meta({
      description:
        'Keys that sign the records that the bot stores in Leases. Records without a valid signature are never acted on.',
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
