/** Implements the Git host dialect for GitHub (including GitHub Enterprise Server). */

import { createSign } from 'node:crypto';
import { z } from 'zod';
import { type Call, type Clock, untilAborted } from '../../core/call.ts';
import { ChatelaineError, isFault } from '../../core/errors.ts';
import { type BranchName, CommitId, isSameLogin } from '../../core/names.ts';
import type { Change, Committed, RepositoryInfo, Tristate } from '../../ports/git-host.ts';
import { abortReason } from '../http.ts';
import {
  Account,
  branchHasOtherCommits,
  branchMoved,
  type Dialect,
  nothingToCommit,
  Sha,
} from './dialect.ts';
import {
  type Credential,
  gitHostFault,
  type Host,
  inUrl,
  listPages,
  type PageSize,
  type Request,
} from './request.ts';

/** Looks up the bot's GitHub account and permissions. Personal access tokens and GitHub Apps do this differently. */
export type Identity = Pick<Dialect, 'bot' | 'rights' | 'tokenProblem'>;

export const Ref = z.object({ object: z.object({ sha: CommitId }) });

export const Comparison = z.object({ status: z.enum(['ahead', 'identical', 'behind', 'diverged']) });

const write = 'Contents: write';

const propose = 'Pull requests: write';

const probe = { method: 'POST', doing: 'looking at the rights of the token' } as const;

const zeroId = '0'.repeat(40);

export const Branch = z.object({
  protection: z
    .object({ required_status_checks: z.object({ contexts: z.array(z.string()) }).nullish() })
    .nullish(),
});

export const Rule = z.object({
  parameters: z
    .object({ required_status_checks: z.array(z.object({ context: z.string() })).nullish() })
    .nullish(),
});

const pageSize: PageSize = { parameter: 'per_page', most: 100 };

export function githubDialect(host: Host, identity: Identity): Dialect {
  return {
    host: 'github',
    ...identity,
    pageSize,
    async head(branch, call) {
      const request = { path: `/git/ref/heads/${inUrl(branch)}`, doing: `looking at the branch ${branch}` };
      return (await host.find(Ref, { ...request, right: 'Contents: read' }, call))?.object.sha;
    },
    async isDescendant({ ancestor, of }, call) {
      const path = `/compare/${ancestor}...${of}?per_page=1`;
      const doing = `looking whether ${of.slice(0, 8)} holds ${ancestor.slice(0, 8)}`;
      const found = await host.find(Comparison, { path, doing, right: 'Contents: read' }, call);
      return found?.status === 'ahead' || found?.status === 'identical';
    },
    commit: (change, head, call) => createGithubCommit(host, change, head, call),
    async deleteBranch(branch, call) {
      const path = `/git/refs/heads/${inUrl(branch)}`;
      const doing = `deleting the branch ${branch}`;
      // 422 means that someone else has already deleted the branch.
      await host.ask({ method: 'DELETE', path, doing, right: write, also: [404, 422] }, call);
    },
    branchQuery: (branch) => headQuery(host, branch),
    anyAuthorQuery: (branch) => headQuery(host, branch),
    branchName: (pull) => pull.head.ref,
    mergedHead: async (pull) => pull.head.sha,
    probes: [
      {
        ...probe,
        path: '/git/refs',
        body: { ref: 'refs/heads/chatelaine/doctor', sha: zeroId },
        right: write,
      },
      {
        ...probe,
        path: '/pulls',
        body: { title: 'doctor', head: 'chatelaine/doctor', base: 'none' },
        right: propose,
      },
      { ...probe, path: `/statuses/${zeroId}`, body: { state: 'pending' }, right: 'Commit statuses: write' },
    ],
    async protection(base, call) {
      const doing = `looking at the protection of ${base}`;
      const branch = await host.find(Branch, { path: `/branches/${inUrl(base)}`, doing }, call);
      const rules = await readRules(host, { path: `/rules/branches/${inUrl(base)}`, doing }, call);
      if (rules === 'not-in-plan') return { isInPlan: false };
      const classic = branch?.protection?.required_status_checks?.contexts;
      if (classic === undefined && rules === undefined) return {};
      const ofRules = (rules ?? []).flatMap(({ parameters }) => parameters?.required_status_checks ?? []);
      return { requiredChecks: [...(classic ?? []), ...ofRules.map(({ context }) => context)] };
    },
    async addLabels(number, labels, call) {
      const path = `/issues/${number}/labels`;
      const doing = `labelling proposal ${number}`;
      await host.ask({ method: 'POST', path, body: { labels }, doing, right: propose }, call);
    },
    async canLabel(label, call) {
      const doing = `looking for the label ${label}`;
      const path = `/labels/${encodeURIComponent(label)}`;
      if ((await host.find(z.unknown(), { path, doing, right: 'Issues: read' }, call)) !== undefined)
        return true;
      return !(await host.isForbidden({ ...probe, path: '/labels', body: { name: '' } }, call));
    },
  };
}

/** Returns undefined on GitHub Enterprise Server versions that don't support rulesets. */
async function readRules(
  host: Host,
  request: Request,
  call: Call,
): Promise<readonly z.infer<typeof Rule>[] | 'not-in-plan' | undefined> {
  try {
    return await listPages(host, Rule, { request, size: pageSize }, call);
  } catch (error) {
    if (isFault(error, 'forge-missing')) return undefined;
    // Anyone who can read a repository can read its rulesets. A 403 therefore means GitHub Free, which has no
    // rulesets for private repositories.
    if (isFault(error, 'forge-denied')) return 'not-in-plan';
    throw error;
  }
}

export const Tree = z.object({ sha: z.string().regex(/^[0-9a-f]{40,64}$/) });

export const Commit = z.object({ sha: CommitId, tree: Tree, parents: z.array(Sha) });

const right = 'Contents: write';

/**
 * Commits with the Git database API. The tree is created first: its SHA depends only on its content, so creating it
 * twice is harmless, and comparing SHAs shows whether the branch already has this change.
 */
export async function createGithubCommit(
  host: Host,
  change: Change,
  head: CommitId | undefined,
  call: Call,
): Promise<Committed> {
  const { branch, parent } = change;
  const before = await host.read(Commit, commitRequest(parent), call);
  const tree = await createTree(host, change, before.tree.sha, call);
  if (tree === before.tree.sha) throw nothingToCommit(host, change);
  if (head !== undefined && head !== parent) {
    const now = await host.read(Commit, commitRequest(head), call);
    if (now.tree.sha !== tree || !isOnly(now.parents, parent))
      throw branchHasOtherCommits(host, change, head);
    return { commit: head, created: false };
  }
  const body = { message: change.message, tree, parents: [parent] };
  const doing = `committing to ${branch}`;
  const created = await host.read(Sha, { method: 'POST', path: '/git/commits', body, doing, right }, call);
  const moveBranch: Request =
    head === undefined
      ? { method: 'POST', path: '/git/refs', body: { ref: `refs/heads/${branch}`, sha: created.sha }, doing }
      : {
          method: 'PATCH',
          path: `/git/refs/heads/${inUrl(branch)}`,
          body: { sha: created.sha, force: false },
          doing,
        };
  const answer = await host.ask({ ...moveBranch, right, also: [409, 422] }, call);
  // Someone else, possibly this bot, updated the branch first. The next attempt checks that commit.
  if (answer.status >= 400) throw branchMoved(host, change);
  return { commit: created.sha, created: true };
}

function commitRequest(commit: CommitId): Request {
  return {
    path: `/git/commits/${commit}`,
    doing: `reading commit ${commit.slice(0, 8)}`,
    right: 'Contents: read',
  };
}

async function createTree(host: Host, { branch, files }: Change, base: string, call: Call): Promise<string> {
  const entries = files.map((file) => ({
    path: file.path,
    mode: '100644',
    type: 'blob',
    ...('remove' in file ? { sha: null } : { content: file.text }),
  }));
  const request: Request = {
    method: 'POST',
    path: '/git/trees',
    body: { base_tree: base, tree: entries },
    doing: `committing to ${branch}`,
    right,
  };
  return (await host.read(Tree, request, call)).sha;
}

function isOnly(parents: readonly { readonly sha: CommitId }[], parent: CommitId): boolean {
  return parents.length === 1 && parents[0]?.sha === parent;
}

function headQuery({ repository }: Host, branch: BranchName): string {
  return `&head=${repository.split('/')[0]}:${encodeURIComponent(branch)}`;
}

export interface AppIdentity {
  readonly appId: string;
  readonly installationId: string;
  /** Returns the key as PEM. It is read again on every use. */
  readonly privateKey: () => string;
  readonly clock: Clock;
  /** A client for the same API that authenticates as the app itself, using `appCredential`. */
  readonly asApp: Host;
}

export const App = z.object({ slug: z.string().regex(/^[A-Za-z0-9-]{1,100}$/) });

/** An installation token is valid for an hour, and is renewed when less than this remains. */
const renewBeforeMs = 5 * 60_000;

/** A GitHub App installation token that is renewed before it expires. Concurrent callers share one renewal. */
export class InstallationToken implements Credential {
  readonly #identity: AppIdentity;
  #token: Token | undefined;
  #renewal: Promise<Token> | undefined;

  constructor(identity: AppIdentity) {
    this.#identity = identity;
  }

  async authorization(call: Call): Promise<string> {
    return `Bearer ${(await this.#current(call)).token}`;
  }

  forget(): boolean {
    const had = this.#token !== undefined;
    this.#token = undefined;
    return had;
  }

  /** Looks up the app's account and the permissions of its installation. */
  identity(): Identity {
    return {
      bot: async (call) => {
        const request = {
          path: '/app',
          of: 'api',
          doing: 'asking who the bot is',
          right: 'the app’s key',
        } as const;
        return `${(await this.#identity.asApp.read(App, request, call)).slug}[bot]`;
      },
      rights: async (call) => toRights((await this.#current(call)).permissions ?? {}),
      // Any problem with an app is already reported when its token is requested.
      tokenProblem: async () => undefined,
    };
  }

  async #current(call: Call): Promise<Token> {
    const { clock } = this.#identity;
    if (this.#token !== undefined && Date.parse(this.#token.expires_at) - clock.now() > renewBeforeMs) {
      return this.#token;
    }
    this.#renewal ??= this.#startRenewal(call);
    this.#token = await untilAborted(this.#renewal, call.signal).catch((error: unknown) => {
      throw call.signal.aborted ? abortReason(call.signal, 'getting a token as the app') : error;
    });
    return this.#token;
  }

  /**
   * Only the client's timeout can abort a renewal. If the first caller cancels, the other callers still need the
   * token.
   */
  #startRenewal(call: Call): Promise<Token> {
    const renewal = this.#renew({ ...call, signal: new AbortController().signal }).finally(() => {
      this.#renewal = undefined;
    });
    // Every caller may have cancelled by the time it fails, and an unhandled rejection would crash the process.
    renewal.catch(() => undefined);
    return renewal;
  }

  async #renew(call: Call): Promise<Token> {
    const { asApp, installationId } = this.#identity;
    const request: Request = {
      method: 'POST',
      path: `/app/installations/${installationId}/access_tokens`,
      of: 'api',
      // Restrict the token to this repository, even if the installation covers others.
      body: { repositories: [asApp.repository.split('/')[1]] },
      doing: 'getting a token as the app',
      right: 'the app’s key',
      also: [404, 422],
    };
    const answer = await asApp.ask(request, call);
    if (answer.status < 300) return asApp.check(Token, request, answer);
    throw gitHostFault(asApp.describe(request), {
      code: 'forge-missing',
      wrong:
        answer.status === 404
          ? `the app has no installation ${installationId}`
          : `the app’s installation ${installationId} doesn’t cover ${asApp.repository}`,
      next: 'Install the app on this repository. The address of the installation’s page ends with the number for git.auth.app.',
    });
  }
}

export const Token = z.object({
  token: z.string().regex(/^[\x21-\x7e]{1,500}$/),
  expires_at: z.iso.datetime({ offset: true }),
  permissions: z.record(z.string(), z.string()).optional(),
});

type Token = z.infer<typeof Token>;

function toRights(permissions: Readonly<Record<string, string>>): RepositoryInfo['may'] {
  const writes = (name: string): Tristate => (permissions[name] === 'write' ? 'yes' : 'no');
  return {
    write: writes('contents'),
    propose: writes('pull_requests'),
    setStatus: writes('statuses'),
    administer: writes('administration'),
  };
}

/** Authenticates as the app itself, using a ten-minute JWT signed with its private key. */
export function appCredential({
  appId,
  privateKey,
  clock,
}: Omit<AppIdentity, 'asApp' | 'installationId'>): Credential {
  return {
    authorization: async () => `Bearer ${signJwt(appId, privateKey, clock.now())}`,
    forget: () => false,
  };
}

function signJwt(appId: string, privateKey: () => string, now: number): string {
  const seconds = Math.floor(now / 1000);
  const encode = (part: object): string => Buffer.from(JSON.stringify(part)).toString('base64url');
  // Backdate by a minute to allow for clock skew: GitHub rejects tokens issued in the future.
  const claims = { iss: appId, iat: seconds - 60, exp: seconds + 540 };
  const text = `${encode({ alg: 'RS256', typ: 'JWT' })}.${encode(claims)}`;
  try {
    return `${text}.${createSign('RSA-SHA256').update(text).sign(privateKey(), 'base64url')}`;
  } catch {
    throw new ChatelaineError({
      code: 'forge-denied',
      doing: 'signing as the GitHub app',
      wrong: 'the private key that git.auth names can’t be read, or is no RSA key in PEM',
      state: 'Nothing was sent.',
      next: 'Download a private key from the app’s page, and put it where `git.auth` points.',
    });
  }
}

/**
 * Looks up the account of a personal access token. GitHub lists the scopes of a classic token, but doesn't report the
 * permissions of a fine-grained token.
 */
export function tokenIdentity(host: Host): Identity {
  const request = { path: '/user', of: 'api', doing: 'asking who the bot is' } as const;
  const bot = async (call: Call): Promise<string> => (await host.read(Account, request, call)).login;
  /** Returns undefined for a fine-grained token. */
  const scopes = async (call: Call): Promise<readonly string[] | undefined> =>
    (await host.ask(request, call)).header('x-oauth-scopes')?.split(/,\s*/);
  return {
    bot,
    async rights(call) {
      const mayWrite = (await scopes(call))?.some((each) => each === 'repo' || each === 'public_repo');
      return mayWrite === true ? { write: 'yes', propose: 'yes', setStatus: 'yes' } : {};
    },
    async tokenProblem(call) {
      const classic = await scopes(call);
      if (classic?.includes('repo') === true) return undefined;
      if (classic !== undefined) {
        return tokenFault(
          'the bot’s classic token lacks the scope repo',
          'Give it that scope on the token’s page, or use a GitHub App.',
        );
      }
      return (await isOfAnotherPerson(host, await bot(call), call))
        ? tokenFault(
            'a fine-grained token doesn’t reach a repository that belongs to another person',
            'Install a GitHub App on the repository, or make a classic token of the bot’s account with the scope repo.',
          )
        : undefined;
    },
  };
}

export const Owner = z.object({ login: z.string(), type: z.string() });

/**
 * A fine-grained token can access repositories owned by its own account or by an organisation, but not those shared
 * by another user.
 */
async function isOfAnotherPerson(host: Host, bot: string, call: Call): Promise<boolean> {
  const [name = ''] = host.repository.split('/');
  const doing = 'looking who owns the repository';
  const owner = await host.find(Owner, { path: `/users/${inUrl(name)}`, of: 'api', doing }, call);
  return owner?.type === 'User' && !isSameLogin(owner.login, bot);
}

function tokenFault(wrong: string, next: string): ChatelaineError {
  return gitHostFault({ doing: 'looking at the bot’s token' }, { code: 'forge-denied', wrong, next });
}
