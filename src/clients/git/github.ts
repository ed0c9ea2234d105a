/** Implements the Git host dialect for GitHub (including GitHub Enterprise Server). */

import { z } from 'zod';
import type { Call } from '../../core/call.ts';
import { isFault } from '../../core/errors.ts';
import type { BranchName } from '../../core/names.ts';
import { CommitId } from '../../core/names.ts';
import type { Change, Committed } from '../../ports/git-host.ts';
import { branchHasOtherCommits, branchMoved, nothingToCommit } from './conflicts.ts';
import type { Dialect } from './dialect.ts';
import type { PageSize } from './pagination.ts';
import { listPages } from './pagination.ts';
import type { Host, Request } from './request.ts';
import { inUrl } from './request.ts';
import { Sha } from './schemas.ts';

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
