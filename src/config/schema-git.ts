/** The `git` section of the configuration. */

import { z } from 'zod';
import { BranchName, GitLogin, RepositoryName } from '../core/git-names.ts';
import { secretSource, slackUserId, url } from './schema-fields.ts';

const numericId = z
  .union([z.int().min(0), z.string().regex(/^[0-9]{1,20}$/, 'must be a numeric ID')], {
    error: 'must be a numeric ID',
  })
  .transform(String);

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
        'Type of Git host. Use `github` for GitHub or GitHub Enterprise Server, and `gitea` for Gitea or Forgejo.',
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
          'Only needed if Flux deploys from OCI artifacts. Maps each OCIRepository to the directory in the `base` branch that its artifact is built from, such as `flux-system/home-ops: kubernetes`',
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
        'Who must approve a pull request before the bot changes Vault. With `second-person`, someone other than the requester must approve it. With `anybody`, merging counts as approval, which is useful if you are the only admin.',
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
          description: 'Dedicated port for the webhook. Expose it with an Ingress. The path is `/webhook`.',
        }),
        secret: secretSource.meta({
          description: 'Webhook secret, at least 16 characters long',
        }),
      })
      .optional()
      .meta({
        description:
          'Repository webhook, which lets the bot react to reviews and merges immediately. The bot also polls, so a missed webhook only causes a delay.',
      }),
    expiryDays: z.int().min(1).max(365).default(14).meta({
      description: 'Days before an unmerged pull request is closed',
    }),
    graceDays: z.int().min(1).max(365).default(30).meta({
      description:
        'Number of days after a secret is removed before the bot sends a reminder to destroy its data. The data can be restored until it is destroyed.',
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
