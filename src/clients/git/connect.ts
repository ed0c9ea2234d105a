/** Builds the `GitHost` port for GitHub or Gitea from the configuration. */

import type { Call, Clock } from '../../core/call.ts';
import { isFault } from '../../core/errors.ts';
import { type BranchName, isSameLogin, type RepositoryName } from '../../core/names.ts';
import { trimEndSlashes } from '../../core/text.ts';
import type { GitHost, LoginsByPerson, RepositoryInfo, Tristate } from '../../ports/git-host.ts';
import type { Inspector } from '../../ports/inspector.ts';
import { Transport } from '../http.ts';
import { assertOwnBranch, type Dialect, Repository } from './dialect.ts';
import { giteaDialect } from './gitea.ts';
import { appCredential, githubDialect, InstallationToken, tokenIdentity } from './github.ts';
import { createGitHostInspector, type WebhookInspection } from './inspect.ts';
import { createProposals, createStatuses } from './pull-requests.ts';
import { Host, type HostOptions, staticToken } from './request.ts';
import { readTree } from './trees.ts';

export interface GitOptions {
  readonly host: 'github' | 'gitea';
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
  readonly inspector: (webhook?: WebhookInspection) => Inspector;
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
  const transport = options.transport ?? new Transport(ca);
  const access = { api: apiAddress(options), transport };
  const connection =
    options.host === 'github' ? connectGithub(options, access) : connectGitea(options, access);
  const gitHost = createGitHost(connection.host, connection.dialect, { base, label, api: access.api });
  return {
    gitHost,
    inspector: (webhook) =>
      createGitHostInspector({ ...connection, gitHost, label, people, approval, webhook }),
    canProtect: async (call) => (await connection.dialect.protection(base, call)).isInPlan !== false,
    close: () => transport.close(),
  };
}

type ApiAccess = Pick<HostOptions, 'api' | 'transport'>;

/**
 * The API of github.com has its own hostname. On GitHub Enterprise Server and Gitea, the API is a path under the web
 * URL.
 */
function apiAddress({ host, address }: GitOptions): string {
  const plain = trimEndSlashes(address);
  if (host === 'gitea') return `${plain.replace(/\/api\/v1$/, '')}/api/v1`;
  if (/^https:\/\/(?:www\.|api\.)?github\.com$/.test(plain)) return 'https://api.github.com';
  return `${plain.replace(/\/api\/v3$/, '')}/api/v3`;
}

interface Connection {
  readonly host: Host;
  readonly dialect: Dialect;
}

function connectGithub(options: GitOptions, access: ApiAccess): Connection {
  // Pin the API version, because GitHub otherwise chooses one. Version 2026-03-10 no longer returns the merge commit.
  const headers = { accept: 'application/vnd.github+json', 'x-github-api-version': '2022-11-28' };
  const { auth, clock } = options;
  if (auth.kind === 'token') {
    const host = createHost(options, access, { headers, credential: staticToken('Bearer', auth.read) });
    return { host, dialect: githubDialect(host, tokenIdentity(host)) };
  }
  const { appId, installationId, privateKey } = auth;
  const asApp = createHost(options, access, {
    headers,
    credential: appCredential({ appId, privateKey, clock }),
  });
  const credential = new InstallationToken({ appId, installationId, privateKey, clock, asApp });
  const host = createHost(options, access, { headers, credential });
  return { host, dialect: githubDialect(host, credential.identity()) };
}

function createHost(
  options: GitOptions,
  access: ApiAccess,
  more: Pick<HostOptions, 'headers' | 'credential'>,
): Host {
  const { repository, version, clock, deadlineMs } = options;
  return new Host({
    ...access,
    ...more,
    repository,
    version,
    clock,
    deadlineMs,
  });
}

function connectGitea(options: GitOptions, access: ApiAccess): Connection {
  const { auth } = options;
  // The configuration rejects app authentication for Gitea, so this is always a token.
  const read = auth.kind === 'token' ? auth.read : auth.privateKey;
  const host = createHost(options, access, {
    headers: { accept: 'application/json' },
    credential: staticToken('token', read),
  });
  return { host, dialect: giteaDialect(host) };
}

export interface GitHostOptions {
  readonly base: BranchName;
  /** The label added to the bot's pull requests. */
  readonly label: string;
  /** The API URL. It is part of the identity, because two hosts can have repositories with the same name. */
  readonly api: string;
}

/** Implements the port with the logic that GitHub and Gitea share. The dialect supplies their differences. */
export function createGitHost(host: Host, dialect: Dialect, { base, label, api }: GitHostOptions): GitHost {
  const facts = cacheFacts(host, dialect, base);
  const bot = async (call: Call): Promise<string> => (await facts(call)).bot;
  /**
   * The host returns 404 for both a missing branch and a missing repository. `info` throws if the repository is
   * missing.
   */
  const head = async (branch: BranchName, call: Call) => {
    const found = await dialect.head(branch, call);
    if (found === undefined) await facts(call);
    return found;
  };
  return {
    repository: host.repository,
    base,
    identity: `${api}/${host.repository}`.toLowerCase(),
    info: facts,
    head,
    ...readTree(host),
    isDescendant: dialect.isDescendant,
    async commit(change, call) {
      assertOwnBranch(host, change.branch, base);
      const commit = async () => dialect.commit(change, await head(change.branch, call), call);
      // An earlier request from a bot pod that gave up may have won the race. The second attempt then finds this
      // change already on the branch.
      return commit().catch((error: unknown) => {
        if (!isFault(error, 'forge-conflict')) throw error;
        return commit();
      });
    },
    async deleteBranch(branch, call) {
      assertOwnBranch(host, branch, base);
      if ((await head(branch, call)) !== undefined) await dialect.deleteBranch(branch, call);
    },
    ...createProposals(host, dialect, { base, label, bot, head }),
    ...createStatuses(host, dialect, async (login, call) => isSameLogin(login, await bot(call))),
  };
}

const factsCacheMs = 60_000;

function cacheFacts(host: Host, dialect: Dialect, base: BranchName): GitHost['info'] {
  let cached: { readonly facts: RepositoryInfo; readonly at: number } | undefined;
  return async (call) => {
    const now = host.clock.monotonic();
    if (cached !== undefined && now - cached.at < factsCacheMs) return cached.facts;
    const facts = await readFacts(host, dialect, base, call);
    cached = { facts, at: now };
    return facts;
  };
}

async function readFacts(
  host: Host,
  dialect: Dialect,
  base: BranchName,
  call: Call,
): Promise<RepositoryInfo> {
  const request = { path: '', doing: 'looking at the repository' };
  const repository = await host.read(Repository, request, call);
  const bot = await dialect.bot(call);
  // The account's role is only an upper bound: its token may have fewer permissions.
  const role = (has: boolean | undefined): Tristate => (has === false ? 'no' : 'unknown');
  const push = role(repository.permissions?.push);
  return {
    host: dialect.host,
    repository: host.repository,
    url: repository.html_url,
    base,
    archived: repository.archived,
    isPrivate: repository.private,
    isMergerGuessed: repository.autodetect_manual_merge === true,
    bot,
    may: {
      write: push,
      propose: push,
      setStatus: push,
      administer: role(repository.permissions?.admin),
      ...(await dialect.rights(call)),
    },
  };
}
