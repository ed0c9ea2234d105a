/** The permissions that the bot needs on each Git host. `init`, the doctor and the documentation all use this list. */

import type { GitHostKind } from './git-host.ts';

/** GitHub App and fine-grained token permissions, and Gitea token scopes. Write access includes read access. */
export const gitPermissions = {
  github: ['Contents: write', 'Pull requests: write', 'Commit statuses: write'],
  gitea: ['write:repository', 'write:issue', 'read:user'],
} as const satisfies Record<GitHostKind, readonly string[]>;

export type GitPermission<Host extends GitHostKind> = (typeof gitPermissions)[Host][number];

/** An optional GitHub permission. Without it, the bot can only use labels that already exist. */
export const labelPermission = 'Issues: write';

/** Lists the permissions to select when creating a token or an app. */
export function describeGitPermissions(host: GitHostKind): string {
  const required = gitPermissions[host].join(', ');
  return host === 'github' ? `${required}, and optionally ${labelPermission} to create labels` : required;
}
