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

/** Where to read a secret when it is needed. The secret is never in the configuration itself. */
export const secretSource = z
  .union(
    [
      z.strictObject({ file: z.string().min(1) }),
      z.strictObject({ env: z.string().regex(/^[A-Za-z_][A-Za-z0-9_]*$/, 'is not a variable name') }),
    ],
    { error: 'must be `file: /path` or `env: NAME`, and never the secret itself' },
  )
  .meta({ description: 'where the secret is: `file: /path` or `env: NAME`. Never the secret itself.' });

export type SecretSource = z.infer<typeof secretSource>;

/** An HTTP or HTTPS URL. Threat: a username and password in the URL would be logged and shown to users. */
export const url = z
  .url({ protocol: /^https?$/, error: 'must be a URL that begins with http:// or https://' })
  .refine((text) => !text.includes('@'), 'must not have a name or password in it');

const slackUserId = z.string().regex(/^[UW][A-Z0-9]{2,20}$/, 'must be a Slack user id (U…)');

const numericId = z.string().regex(/^[0-9]{1,20}$/, 'must be a number, in quotes');

const label = z.string().regex(/^[A-Za-z0-9][A-Za-z0-9 ._/-]{0,49}$/, 'is not the name of a label');

export const Git = z
  .strictObject({
    host: z.enum(['github', 'gitea']).default('github').meta({
      description: 'github: also an Enterprise Server. gitea: also Forgejo.',
    }),
    address: url.default('https://github.com').meta({ description: 'as people open it' }),
    caFile: z
      .string()
      .min(1)
      .optional()
      .meta({ description: 'PEM file of the authority that signed its certificate' }),
    repository: RepositoryName.meta({ description: 'the cluster’s: `owner/name`' }),
    base: BranchName.default('main' as BranchName).meta({
      description: 'the branch that the cluster runs from, and that proposals go to',
    }),
    artifacts: z
      .record(
        z.string().regex(/^[a-z0-9-]{1,63}\/[a-z0-9.-]{1,253}$/, 'must be namespace/name'),
        z.string().regex(/^(?:\.|[\w-][\w./-]{0,200})$/, 'must be a folder, from the root of the repository'),
      )
      .default({})
      .meta({
        description:
          'where Flux doesn’t read the repository but an artifact: the folder that is packed from `base`, by the OCIRepository that fetches it, such as `flux-system/home-ops: kubernetes`',
      }),
    auth: z
      .union(
        [
          z.strictObject({
            token: secretSource.meta({
              description: 'with the rights that the guide lists; read anew each time',
            }),
          }),
          z.strictObject({
            app: z
              .strictObject({
                id: numericId.meta({ description: 'the app’s id' }),
                installation: numericId.meta({ description: 'the id of its installation' }),
                privateKey: secretSource.meta({ description: 'its private key, PEM' }),
              })
              .meta({ description: 'a GitHub App’s' }),
          }),
        ],
        { error: 'must be `token: { file }` or `app: { id, installation, privateKey }`' },
      )
      .meta({ description: 'token: of an account of the bot’s own. app: a GitHub App, which has none.' }),
    people: z.record(slackUserId, z.array(GitLogin).min(1)).default({}).meta({
      description:
        'whose the accounts on the Git host are, by Slack user id. An account of nobody approves nothing.',
    }),
    approval: z.enum(['second-person', 'anybody']).default('second-person').meta({
      description:
        'who approves a change before the bot acts on it in Vault. second-person: somebody other than who asked. anybody: the merge is the approval, for who is alone',
    }),
    label: label
      .default('chatelaine')
      .meta({ description: 'on each proposal, for people to find them; nothing depends on it' }),
    labels: z.array(label).max(10).default([]).meta({ description: 'more of them for each proposal' }),
    pollSeconds: z.number().min(0.2).max(3600).default(20).meta({
      description: 'between two looks at each proposal that waits',
    }),
    webhook: z
      .strictObject({
        port: z.int().min(1).max(65535).default(8082).meta({
          description: 'the port of the webhook alone, for an Ingress; its path is `/webhook`',
        }),
        secret: secretSource.meta({
          description: 'what the host signs deliveries with, of at least 16 characters',
        }),
      })
      .optional()
      .meta({
        description:
          'a webhook of the repository: what happens on the host is looked at at once. It may be left out, or lost: the host is polled all the same.',
      }),
    expiryDays: z.int().min(1).max(365).default(14).meta({
      description: 'after which a proposal that nobody merged is closed',
    }),
    graceDays: z.int().min(1).max(365).default(30).meta({
      description:
        'for which what was removed is left so that it can be brought back, before somebody is reminded to destroy it',
    }),
  })
  .superRefine(({ host, address, auth }, context) => {
    const addIssue = (path: string, message: string): void =>
      context.addIssue({ code: 'custom', path: [path], message });
    if (host === 'gitea' && 'app' in auth) addIssue('auth', 'an app is one of GitHub’s: Gitea takes a token');
    if (host === 'gitea' && /\/\/(?:[a-z]+\.)?github\.com/.test(address)) {
      addIssue('address', 'is needed for host: gitea');
    }
  });

const appFile = (file: string): PathTemplate =>
  `kubernetes/apps/{namespace}/{app}/app/${file}` as PathTemplate;

const ObjectName = ResourceName.meta({ description: 'its name in the cluster' });

export const Gitops = z
  .strictObject({
    paths: z
      .strictObject({
        bootstrap: PathTemplate.default(appFile('secret.sops.yaml')).meta({
          description: 'an encrypted Secret; the rules of `.sops.yaml` go by it',
        }),
        infrastructure: PathTemplate.default(appFile('externalsecret.yaml')).meta({
          description: 'an ExternalSecret',
        }),
        application: PathTemplate.default(appFile('externalsecret.yaml')).meta({
          description: 'an ExternalSecret',
        }),
        certificate: PathTemplate.default(appFile('certificate.yaml')).meta({ description: 'a Certificate' }),
      })
      .prefault({})
      .meta({
        description:
          'where each category’s new files go, from the repository’s root; `{namespace}` and `{app}` (the secret’s name) are filled in',
      }),
    secretPath: SecretPathTemplate.default('{namespace}/{app}' as SecretPathTemplate).meta({
      description: 'where the values of a new secret go, below the mount of Vault',
    }),
    store: z
      .strictObject({
        kind: z.enum(['ClusterSecretStore', 'SecretStore']).default('ClusterSecretStore').meta({
          description: 'its kind',
        }),
        name: ObjectName.default('vault' as ResourceName),
      })
      .prefault({})
      .meta({ description: 'the store that new ExternalSecrets read from' }),
    key: z.enum(['mount/data/path', 'mount/path', 'path']).default('mount/data/path').meta({
      description: 'how remote keys are written, where the neighbours of a new file don’t show it',
    }),
    read: z.enum(['data', 'extract']).default('data').meta({
      description: 'data: one entry a property. extract: the whole path, with a template of what is taken.',
    }),
    refreshInterval: z
      .string()
      .regex(/^(?:[0-9]+(?:h|m|s))+$/, 'must be a duration as Go writes it: 1h, 30m')
      .default('1h')
      .meta({ description: 'of new ExternalSecrets' }),
    issuer: z
      .strictObject({
        kind: z.enum(['ClusterIssuer', 'Issuer']).default('ClusterIssuer').meta({ description: 'its kind' }),
        name: ObjectName,
      })
      .optional()
      .meta({ description: 'of new Certificates, where the request names none' }),
  })
  .prefault({})
  .meta({ description: 'the manifests that proposals hold' });

/**
 * The URL of the one-time page. Threats: values are sent unencrypted, or an Ingress rewrites the page's path and
 * breaks its links.
 */
const publicUrl = url
  .refine(
    (text) => text.startsWith('https:') || /^http:\/\/(?:127\.0\.0\.1|localhost)(?::|\/|$)/.test(text),
    'must be https: values go there',
  )
  .refine(
    (text) => !URL.canParse(text) || new URL(text).pathname === '/',
    'must be an address without a path',
  )
  .refine((text) => !/[?#]/.test(text), 'must be an address without a path');

const port = z.int().min(1).max(65535);

export const Web = z
  .strictObject({
    port: port.meta({ description: 'the port to listen on; keep it inside the cluster' }),
    page: z
      .strictObject({
        port: port.default(8081).meta({ description: 'the port of the page alone, for an Ingress' }),
        publicUrl: publicUrl.meta({
          description:
            'where people reach it, as https://name: TLS ends before it. http only for this machine (localhost).',
        }),
      })
      .optional()
      .meta({
        description:
          'the one-time page, by which people enter values. Without it `/secret set` shows a command instead.',
      }),
    metrics: z
      .strictObject({
        port: port.default(8083).meta({
          description:
            'the port of the metrics alone, for Prometheus and nobody else; their path is `/metrics`',
        }),
      })
      .optional()
      .meta({ description: 'what Prometheus reads. Without it nothing is counted.' }),
  })
  .superRefine(({ port: health, page, metrics }, context) => {
    const refuse = (part: string, other: string): void =>
      context.addIssue({
        code: 'custom',
        path: [part, 'port'],
        message: `must be another one than ${other}`,
      });
    if (page?.port === health) refuse('page', 'web.port');
    if (metrics?.port === health) refuse('metrics', 'web.port');
    else if (metrics !== undefined && metrics.port === page?.port) refuse('metrics', 'web.page.port');
  });

const channelId = z.string().regex(/^[CG][A-Z0-9]{2,20}$/, 'must be a Slack channel id (C…)');

const slashName = z.string().regex(/^\/[a-z0-9_-]{1,32}$/, 'must be a slash and up to 32 lower-case letters');

const userId = z
  .string()
  .regex(/^(?:[UW][A-Z0-9]{2,20}|\*|terminal|agent)$/, 'must be a Slack user id (U…), *, terminal or agent');

const pattern = z.string().min(1).max(256);

const timeZone = z.string().refine(isTimeZone, 'is no time zone: Europe/Berlin is one').default('UTC');

const Slack = z
  .strictObject({
    mode: z.enum(['socket', 'http']).default('socket').meta({
      description: 'socket: Socket Mode, needs no way in from outside. http: Slack posts signed requests.',
    }),
    botToken: secretSource.meta({ description: 'the bot token (xoxb-…)' }),
    appToken: secretSource
      .optional()
      .meta({ description: 'socket only: the app-level token (xapp-…) with connections:write' }),
    signingSecret: secretSource
      .optional()
      .meta({ description: 'http only: what Slack signs its requests with' }),
    port: z.int().min(1).max(65535).default(3000).meta({ description: 'http only: the port to listen on' }),
    commands: z
      .strictObject({
        secret: slashName.default('/secret').meta({ description: 'for all about secrets' }),
        vault: slashName.default('/vault').meta({ description: 'for all about Vault' }),
      })
      .prefault({})
      .meta({
        description:
          'slash commands as this workspace has them: they are not namespaced in Slack, and may be taken',
      }),
    quietHours: z
      .strictObject({
        from: z.int().min(0).max(23).meta({ description: 'the hour in which they begin' }),
        to: z.int().min(0).max(23).meta({ description: 'the hour in which they end, also on the next day' }),
        zone: timeZone.meta({ description: 'the time zone of both' }),
      })
      .refine(({ from, to }) => from !== to, 'from and to must be different hours')
      .optional()
      .meta({
        description:
          'in which nobody is told what can wait: overdue rotations, proposals that nobody merged in time, the end of grace periods, and snapshots that stopped. Seals, secrets that fail and answers never wait.',
      }),
    editsPerMinute: z
      .int()
      .min(5)
      .max(200)
      .default(40)
      .meta({ description: 'edits of messages that all cards share' }),
    apiUrl: url.optional().meta({ description: 'another address of the Web API, for tests' }),
  })
  .superRefine((slack, context) => {
    if (slack.mode === 'socket' && slack.appToken === undefined) {
      context.addIssue({ code: 'custom', path: ['appToken'], message: 'is needed for mode: socket' });
    }
    if (slack.mode === 'http' && slack.signingSecret === undefined) {
      context.addIssue({ code: 'custom', path: ['signingSecret'], message: 'is needed for mode: http' });
    }
  });

const Vault = z.strictObject({
  address: url.meta({ description: 'of the active service, as the bot reaches it' }),
  knownAs: z.array(url).default([]).meta({
    description:
      'other addresses of the same Vault that SecretStores name (the in-cluster service, when the bot comes from outside)',
  }),
  namespace: z.string().min(1).optional().meta({ description: 'of OpenBao or Vault Enterprise' }),
  mount: VaultMount.default('kv' as VaultMount).meta({ description: 'the KV v2 mount' }),
  people: z.record(slackUserId, RoleName).default({}).meta({
    description: 'who may ask for access by `/secret lease`: their names in Vault, by Slack user id',
  }),
  caFile: z
    .string()
    .min(1)
    .optional()
    .meta({ description: 'PEM file of the authority that signed its certificate' }),
  auth: z
    .union(
      [
        z.strictObject({
          kubernetes: z.strictObject({
            mount: z
              .string()
              .min(1)
              .default('kubernetes')
              .meta({ description: 'where the method is mounted' }),
            role: z.string().min(1).default('chatelaine').meta({ description: 'the bot’s role there' }),
            tokenFile: z.string().min(1).default('/var/run/secrets/vault/token').meta({
              description: 'a token of the ServiceAccount for Vault’s audience; read anew each time',
            }),
          }),
        }),
        z.strictObject({
          tokenFile: z.string().min(1).meta({ description: 'a file with a token of Vault, for development' }),
        }),
      ],
      {
        error:
          'must be `kubernetes: { mount, role, tokenFile }`, all of them optional, or `tokenFile: /path`',
      },
    )
    .meta({
      description: 'kubernetes: by the ServiceAccount. tokenFile: a token in a file, for development.',
    }),
  replicas: z
    .array(
      z.strictObject({
        name: z.string().min(1).max(63).meta({ description: 'as people call it' }),
        address: url.meta({ description: 'of this one alone' }),
      }),
    )
    .refine((all) => new Set(all.map(({ name }) => name)).size === all.length, 'has two of the same name')
    .default([])
    .meta({
      description:
        'each replica by its own address: the service hides the sealed ones. Without it: the one address.',
    }),
});

const Kubernetes = z
  .strictObject({
    kubeconfig: z.string().min(1).optional().meta({
      description: 'a kubeconfig file; without it and without `server`, the pod’s own ServiceAccount',
    }),
    context: z.string().min(1).optional().meta({ description: 'which of the kubeconfig’s' }),
    server: url.optional().meta({ description: 'the API server, with `tokenFile`, instead of a kubeconfig' }),
    tokenFile: z
      .string()
      .min(1)
      .optional()
      .meta({ description: 'a token for `server`; read anew when it changes' }),
    caFile: z
      .string()
      .min(1)
      .optional()
      .meta({ description: 'PEM file of the authority that signed its certificate' }),
    namespace: Namespace.default('chatelaine' as Namespace).meta({
      description:
        'the bot’s own: journals and locks are Leases in it. Nobody else should be able to write Leases there.',
    }),
  })
  .superRefine(({ kubeconfig, server }, context) => {
    if (kubeconfig !== undefined && server !== undefined) {
      context.addIssue({
        code: 'custom',
        path: ['server'],
        message: 'is instead of kubeconfig: one of them',
      });
    }
  })
  .prefault({})
  .meta({ description: 'which cluster, and how it is reached' });

const oldPermissions = Object.keys(renamedPermissions) as (keyof typeof renamedPermissions)[];

/** Accepts old names too, but doesn't suggest them. */
const GrantedPermission = z
  .enum([...permissionNames, ...oldPermissions], {
    error: `Invalid option: expected one of ${permissionNames.map((name) => `"${name}"`).join('|')}`,
  })
  // Not `transform`, which would remove the default of `grants` from the JSON schema.
  .overwrite((name) => (isOldPermission(name) ? renamedPermissions[name] : name)) as z.ZodType<Permission>;

function isOldPermission(name: string): name is keyof typeof renamedPermissions {
  return Object.hasOwn(renamedPermissions, name);
}

const Grant = z.strictObject({
  to: z.array(z.string().min(1)).min(1).meta({
    description: 'groups of this file, Slack user ids, `*` (all full members), `terminal` or `agent`',
  }),
  may: z.array(GrantedPermission).min(1).meta({ description: 'the rights that it gives' }),
  namespaces: z.array(pattern).default([]).meta({ description: 'patterns; `*` is anything' }),
  paths: z.array(pattern).optional().meta({
    description:
      'patterns of paths in the mount; `*` is one segment, `**` is any. Without it: with the namespaces `*` every path, else values can be changed only where nobody but ExternalSecrets of its namespaces reads them, as Flux applies these from the repository in `git`',
  }),
});

const Limits = z
  .strictObject({
    rotationsPerDay: z.int().min(1).max(maxVersionRecords).default(5).meta({
      description: 'of one path; half of what the path keeps of versions holds as well, if that is less',
    }),
    pauseSeconds: z
      .int()
      .min(0)
      .max(86_400)
      .default(30)
      .meta({ description: 'between two rotations of one path' }),
    syncSeconds: z
      .int()
      .min(1)
      .max(600)
      .default(60)
      .meta({ description: 'that External Secrets has for a new version' }),
    rolloutSeconds: z
      .int()
      .min(1)
      .max(3600)
      .default(300)
      .meta({ description: 'that a rollout has to become ready' }),
  })
  .prefault({})
  .meta({ description: 'how often, and how long' });

const Alerts = z.strictObject({
  channel: channelId.meta({ description: 'where they are reported: the bot must be a member' }),
  mention: z.array(z.string().min(1)).max(50).default([]).meta({
    description:
      'groups of this file or Slack user ids: who holds shares, and is called when no replica is active',
  }),
  pollSeconds: z.number().min(0.2).max(60).default(1.5).meta({
    description: 'between two looks at every replica’s seal',
  }),
  reminders: z
    .strictObject({
      day: z.enum(weekdays).default('monday').meta({ description: 'of the week' }),
      hour: z.int().min(0).max(23).default(9).meta({ description: 'from which on it is sent' }),
      zone: timeZone.meta({ description: 'the time zone of both' }),
    })
    .prefault({})
    .meta({
      description: 'when overdue rotations are listed in the channel, once a week; nothing where none is',
    }),
  autoRotation: z
    .strictObject({
      from: z.int().min(0).max(23).default(2).meta({ description: 'the hour in which it begins' }),
      to: z.int().min(1).max(24).default(5).meta({ description: 'the hour by which no other one begins' }),
    })
    .refine(({ from, to }) => from < to, 'from must be before to')
    .prefault({})
    .meta({
      description:
        'when secrets whose policy says `--auto` are rotated, one after the other, in the time zone of the reminders',
    }),
  calmSeconds: z.number().min(1).max(3600).default(300).meta({
    description: 'that all must be well before an incident ends; what comes back sooner is the same one',
  }),
  failingSeconds: z.number().min(1).max(3600).default(60).meta({
    description: 'that an ExternalSecret must fail before it is reported; what recovers sooner is not',
  }),
});

const Recovery = z.strictObject({
  snapshots: z
    .strictObject({
      namespace: Namespace.default('vault-snapshots' as Namespace).meta({ description: 'the CronJob’s' }),
      // The name of each snapshot Job is this name plus a suffix, and must fit in a 63-character label on the Job's
      // pods.
      cronJob: ResourceName.refine((name) => name.length <= 40, 'is longer than 40 characters')
        .default('vault-snapshots' as ResourceName)
        .meta({ description: 'which takes Raft snapshots, as the chart makes it' }),
      maxAgeHours: z.number().min(1).max(720).default(13).meta({
        description:
          'of the last good one, before it is reported: two runs that failed, as it runs every six hours',
      }),
    })
    .prefault({})
    .meta({ description: 'the snapshots, and when their absence is reported' }),
  shareHolders: z.array(z.string().min(1)).max(50).default([]).meta({
    description:
      'groups of this file or Slack user ids: each confirms with /vault confirm shares that the share is at hand',
  }),
});

export const Configuration = z.strictObject({
  slack: Slack.optional().meta({ description: 'without it only the terminal works' }),
  vault: Vault.meta({ description: 'the Vault or OpenBao whose secrets it keeps' }),
  kubernetes: Kubernetes,
  groups: z
    .record(z.string().regex(/^[a-z][a-z0-9-]*$/, 'must be lower-case words joined by -'), z.array(userId))
    .default({})
    .meta({
      description:
        'names for people, by Slack user id. User groups of Slack are not used: members can change those.',
    }),
  grants: z
    .array(Grant)
    .default([])
    .meta({ description: 'who may do what. What no grant allows is refused.' }),
  limits: Limits,
  git: Git.optional().meta({
    description: 'where proposals go. Without it nothing can be proposed.',
  }),
  gitops: Gitops,
  alerts: Alerts.optional().meta({
    description:
      'seals of Vault and ExternalSecrets that fail, reported without being asked. Without it nothing is watched.',
  }),
  recovery: Recovery.optional().meta({
    description: 'snapshots of Vault, and what recovery needs. Without it no snapshot is seen or asked for.',
  }),
  docsUrl: url.optional().meta({
    description:
      'where people read the folder `docs` of this repository: cards link there. Without it they name the file.',
  }),
  operations: z
    .strictObject({
      leaseSeconds: z
        .int()
        .min(1)
        .max(120)
        .default(15)
        .meta({ description: 'after which another replica goes on with the work of a silent one' }),
    })
    .prefault({})
    .meta({ description: 'work that survives the replica that does it' }),
  signing: z
    .strictObject({
      keys: secretSource.default({ file: '/var/run/secrets/signing/bot' }).meta({
        description:
          'the bot’s, one a line: the first signs, all verify. Its own ServiceAccount must not be able to read them.',
      }),
      terminalKeys: secretSource.optional().meta({
        description:
          'the same for commands in a terminal: what these sign counts only for the actor `terminal`. Without them a terminal can only run read-only commands.',
      }),
      agentKeys: secretSource.optional().meta({
        description:
          'the same for coding agents (`chatelaine mcp`): what these sign counts only for the actor `agent`. Without them no agent can run a command.',
      }),
    })
    .prefault({})
    .meta({
      description:
        'the keys by which the bot knows its own work in Leases: what somebody else wrote there is ignored',
    }),
  web: Web.optional().meta({
    description: 'health: /healthz and /readyz on this port; the one-time page; and metrics',
  }),
  log: z
    .strictObject({
      level: z
        .enum(['trace', 'debug', 'info', 'warn', 'error'])
        .default('info')
        .meta({ description: 'the least that is logged; no level logs a value' }),
    })
    .prefault({})
    .meta({ description: 'one JSON object a line, on standard output' }),
});
export type Configuration = z.infer<typeof Configuration>;
