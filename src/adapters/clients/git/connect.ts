/** Builds the `GitHost` port for GitHub or Gitea from the configuration. */

import type { Call } from '../../../core/async/call.ts';
import type { Clock } from '../../../core/clock.ts';
import type { BranchName, RepositoryName } from '../../../core/names/git.ts';
import type { DoctorCheck } from '../../../core/ports/doctor.ts';
import type { GitHost, GitHostKind, LoginsByPerson } from '../../../core/ports/git-host.ts';
import { trimEndSlashes } from '../../../core/text.ts';
import { Transport } from '../http.ts';
import type { OutboundProxy } from '../proxy.ts';
import type { Connection } from './dialect.ts';
import { createGitDoctorCheck } from './doctor.ts';
import { createGitHost } from './git-host.ts';
import { giteaDialect, giteaScope } from './gitea/gitea.ts';
import { appCredential, InstallationToken } from './github/app.ts';
import { githubDialect } from './github/github.ts';
import { tokenIdentity } from './github/token.ts';
import { HostClient, type HostClientOptions } from './request.ts';
import { staticToken } from './static-token.ts';
import type { WebhookDoctorOptions } from './webhook-doctor.ts';

export interface GitOptions {
  readonly host: GitHostKind;
  /** The host's web URL (`https://github.com`, `https://git.example.org`), or the URL of its API. */
  readonly address: string;
  readonly repository: RepositoryName;
  readonly base: BranchName;
  readonly auth: GitAuth;
  readonly label: string;
  readonly people: LoginsByPerson;
  /** The approval mode. Only the doctor checks use it. */
  readonly approval?: 'second-person' | 'anybody';
  readonly clock: Clock;
  readonly version: string;
  /** PEM of the CA that signed the host's certificate. If set, no other CA is trusted. */
  readonly ca?: string;
  readonly proxy?: OutboundProxy | undefined;
  /** Replaces the HTTP transport in tests. */
  readonly transport?: Pick<Transport, 'send' | 'close'>;
  readonly deadlineMs?: number;
}

export type GitAuth =
  | { readonly kind: 'token'; readonly read: () => string }
  | {
      readonly kind: 'app';
      readonly appId: string;
      readonly installationId: string;
      readonly privateKey: () => string;
    };

export interface GitAdapter {
  readonly gitHost: GitHost;
  /** Creates the doctor checks. Pass `webhook` if a webhook is configured. */
  readonly inspector: (webhook?: WebhookDoctorOptions) => DoctorCheck;
  /**
   * Whether the base branch can be protected, which GitHub Free doesn't offer for private repositories. Throws the
   * same errors as the port.
   */
  canProtect(call: Call): Promise<boolean>;
  close(): Promise<void>;
}

/** Creates the adapter without sending any request. */
export function connectGit(options: GitOptions): GitAdapter {
  const { base, label, ca, people, approval = 'second-person' } = options;
  const transport = options.transport ?? new Transport(ca, options.proxy);
  const { repository, version, clock, deadlineMs } = options;
  const access = { api: apiAddress(options), transport, repository, version, clock, deadlineMs };
  const connection = { github: connectGithub, gitea: connectGitea }[options.host](options, access);
  const gitHost = createGitHost(connection.host, connection.dialect, { base, label });
  return {
    gitHost,
    inspector: (webhook) =>
      createGitDoctorCheck({ ...connection, gitHost, label, people, approval, webhook }),
    canProtect: async (call) => (await connection.dialect.protection(base, call)).isInPlan !== false,
    close: () => transport.close(),
  };
}

type ApiAccess = Omit<HostClientOptions, 'headers' | 'credential'>;

/**
 * Derives the API's URL from the configured address. On github.com and GHE.com, the API has its own hostname. On
 * GitHub Enterprise Server and Gitea, it is a path under the web URL.
 */
export function apiAddress({ host, address }: GitOptions): string {
  const plain = trimEndSlashes(address);
  if (host === 'gitea') return `${plain.replace(/\/api\/v1$/, '')}/api/v1`;
  const web = plain.replace(/\/api\/v3$/, '');
  const cloud = /^https:\/\/(?:www\.|api\.)?(github\.com|[a-z0-9-]+\.ghe\.com)$/i.exec(web)?.[1];
  return cloud === undefined ? `${web}/api/v3` : `https://api.${cloud}`;
}

function connectGithub(options: GitOptions, access: ApiAccess): Connection {
  // Pin the API version, because GitHub otherwise chooses one. Version 2026-03-10 no longer returns the merge commit.
  const headers = { accept: 'application/vnd.github+json', 'x-github-api-version': '2022-11-28' };
  const { auth, clock } = options;
  if (auth.kind === 'token') {
    const host = new HostClient({ ...access, headers, credential: staticToken('Bearer', auth.read) });
    return { host, dialect: githubDialect(host, tokenIdentity(host)) };
  }
  const app = { ...auth, clock };
  const asApp = new HostClient({ ...access, headers, credential: appCredential(app) });
  const credential = new InstallationToken({ ...app, asApp });
  const host = new HostClient({ ...access, headers, credential });
  return { host, dialect: githubDialect(host, credential.identity()) };
}

function connectGitea(options: GitOptions, access: ApiAccess): Connection {
  const { auth } = options;
  // The configuration rejects app authentication for Gitea, so this is always a token.
  const read = auth.kind === 'token' ? auth.read : auth.privateKey;
  const host = new HostClient({
    ...access,
    headers: { accept: 'application/json' },
    credential: staticToken('token', read),
    permissionOf: giteaScope,
  });
  return { host, dialect: giteaDialect(host) };
}
