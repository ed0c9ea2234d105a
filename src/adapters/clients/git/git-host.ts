/** Implements the `GitHost` port on top of a host's dialect. */

import type { Call } from '../../../core/async/call.ts';
import { isKnownError } from '../../../core/errors.ts';
import { type BranchName, isSameLogin } from '../../../core/names/git.ts';
import type { GitHost, RepositoryInfo } from '../../../core/ports/git-host.ts';
import { createStatuses } from './commit-statuses.ts';
import { assertOwnBranch, isBranchBlocked, withSignatureAdvice } from './conflicts.ts';
import type { Dialect } from './dialect.ts';
import { createProposals } from './pull-requests.ts';
import { HostClient } from './request.ts';
import { Repository } from './schemas.ts';
import { readTree } from './trees.ts';

export interface GitHostOptions {
  readonly base: BranchName;
  /** The label added to the bot's pull requests. */
  readonly label: string;
}

/** Implements the port with the logic that GitHub and Gitea share. The dialect supplies their differences. */
export function createGitHost(host: HostClient, dialect: Dialect, { base, label }: GitHostOptions): GitHost {
  const info = cacheRepositoryInfo(host, dialect, base);
  const bot = async (call: Call): Promise<string> => (await info(call)).bot;
  /**
   * Returns a branch's latest commit, or undefined if the branch doesn't exist. The host returns the same 404 for a
   * missing repository, so this then calls `info`, which throws in that case.
   */
  const head = async (branch: BranchName, call: Call) => {
    const found = await dialect.head(branch, call);
    if (found === undefined) await info(call);
    return found;
  };
  const lacksRequiredSignature = async (call: Call): Promise<boolean> =>
    (await dialect.refusesBotCommits?.(base, call)) ?? false;
  return {
    repository: host.repository,
    base,
    info: info,
    lacksRequiredSignature,
    tokenExpiry: async (call) => dialect.tokenExpiry?.(call),
    head,
    ...readTree(host),
    isDescendant: dialect.isDescendant,
    async commit(change, call) {
      assertOwnBranch(host, change.branch, base);
      const commit = async () => dialect.commit(change, await head(change.branch, call), call);
      // Retry once after a conflict. A bot pod that gave up may have sent the same commit earlier, and that request
      // may have reached the host first. The second attempt then finds the change already on the branch.
      return commit().catch(async (error: unknown) => {
        if (isBranchBlocked(error) && (await lacksRequiredSignature(call).catch(() => false)))
          throw withSignatureAdvice(error, base);
        if (!isKnownError(error, 'forge-conflict')) throw error;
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

const infoCacheMs = 60_000;

function cacheRepositoryInfo(host: HostClient, dialect: Dialect, base: BranchName): GitHost['info'] {
  let cached: { readonly info: RepositoryInfo; readonly at: number } | undefined;
  return async (call) => {
    const now = host.clock.monotonic();
    if (cached !== undefined && now - cached.at < infoCacheMs) return cached.info;
    const info = await readRepositoryInfo(host, dialect, base, call);
    cached = { info, at: now };
    return info;
  };
}

async function readRepositoryInfo(
  host: HostClient,
  dialect: Dialect,
  base: BranchName,
  call: Call,
): Promise<RepositoryInfo> {
  const request = { path: '', activity: 'reading the repository' };
  const repository = await host.read(Repository, request, call);
  const bot = await dialect.bot(call);
  // The account's role can only rule admin access out. Even if the role has it, the token may not.
  const byRole = repository.permissions?.admin === false ? 'no' : 'unknown';
  return {
    host: dialect.host,
    repository: host.repository,
    url: repository.html_url,
    base,
    defaultBranch: repository.default_branch,
    archived: repository.archived,
    isMergerGuessed: repository.autodetect_manual_merge === true,
    bot,
    isAdmin: (await dialect.isAdmin?.(call)) ?? byRole,
  };
}
