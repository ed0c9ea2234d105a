/** The `git` section of the configuration. */

import { z } from 'zod';
import { BranchName, GitLogin, RepositoryName } from '../../../core/names/git.ts';
import { gitHostKinds } from '../../../core/ports/git-host.ts';
import { nonEmptyText, portNumber, secretSource, url } from './fields.ts';

const numericId = z
  .union([z.int().min(0), z.string().regex(/^[0-9]{1,20}$/, 'must be a numeric ID')], {
    error: 'must be a numeric ID',
  })
  .transform(String);

const label = z
  .string()
  .regex(
    /^[A-Za-z0-9][A-Za-z0-9 ._/-]{0,49}$/,
    'is not a valid label. Use up to 50 characters: the letters a to z without accents, digits, spaces and . _ / -',
  );

export const Git = z
  .strictObject({
    host: z.enum(gitHostKinds).default('github').meta({
      description:
        'Type of Git host. Use `github` for GitHub or GitHub Enterprise Server, and `gitea` for Gitea or Forgejo.',
    }),
    address: url.default('https://github.com').meta({ description: 'Web URL of the Git host' }),
    caFile: nonEmptyText.optional().meta({ description: 'CA certificate (PEM file) for the Git host' }),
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
          'Source directories of your OCI artifacts. Only needed if Flux deploys from an OCIRepository. Each key is the `namespace/name` of an OCIRepository, and each value is the directory in the `git.base` branch that the artifact is built from. For example: `flux-system/home-ops: kubernetes`.',
      }),
    auth: z
      .union(
        [
          z.strictObject({
            token: secretSource.meta({
              description:
                'Access token with the permissions listed in docs/git-host.md. The bot reloads the token each time it is needed.',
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
          'How the bot authenticates to the Git host. Use `token: { file }` for a dedicated bot account, or `app` for a GitHub App.',
      }),
    people: z.record(nonEmptyText.max(100), z.array(GitLogin).min(1)).default({}).meta({
      description:
        'Maps each person to their usernames on the Git host. With Slack, the key must be their Slack user ID, by which the bot detects that someone approves their own request. Without Slack, it can be any name. The bot ignores pull request approvals from accounts that aren’t listed here.',
    }),
    approval: z.enum(['second-person', 'anybody']).default('second-person').meta({
      description:
        'Who must approve a pull request before the bot makes the corresponding change in Vault, such as writing the value of a new secret. With `second-person`, someone other than the requester must approve the pull request. With `anybody`, merging counts as approval, which is useful if you are the only admin.',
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
        port: portNumber.default(8082).meta({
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
      description:
        'Number of days after which the bot closes one of its pull requests if it hasn’t been merged',
    }),
    graceDays: z.int().min(1).max(365).default(30).meta({
      description:
        'Grace period for removed secrets, in days. When you remove a secret, its data can still be restored in Vault. After the grace period, the bot reminds you to destroy the data permanently.',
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
