/** Implements the Git host dialect for GitHub (including GitHub Enterprise Server). */

import { z } from 'zod';
import type { Call } from '../../../../core/async/call.ts';
import type { BranchName } from '../../../../core/names/git.ts';
import { CommitId } from '../../../../core/names/names.ts';
import type { Change, Committed } from '../../../../core/ports/git-host.ts';
import type { GitPermission } from '../../../../core/ports/git-permissions.ts';
import {
  branchBlocked,
  branchHasOtherCommits,
  branchMoved,
  deletionBlocked,
  nothingToCommit,
} from '../conflicts.ts';
import type { Dialect } from '../dialect.ts';
import { waitForBranch } from '../new-branch.ts';
import type { PageSize } from '../pagination.ts';
import { encodePath, type HostClient, type Request } from '../request.ts';
import { Sha } from '../schemas.ts';
import { readGithubPushes } from './activity.ts';
import { createApprovalCheck } from './approvals.ts';
import { readProtection, refusesBotCommits } from './protection.ts';

/** Looks up the bot's GitHub account and permissions. Personal access tokens and GitHub Apps do this differently. */
export type Identity = Pick<Dialect, 'bot' | 'isAdmin' | 'tokenProblem' | 'tokenExpiry'> & {
  /** GitHub signs a commit that is made through the Git database API for an App, but not for a token. */
  readonly signsCommits: boolean;
};

export const Ref = z.object({ object: z.object({ sha: CommitId }) });

export const Comparison = z.object({ status: z.enum(['ahead', 'identical', 'behind', 'diverged']) });

const permission = 'Contents: write';
const writePullRequests = 'Pull requests: write';

const probe = { method: 'POST', activity: 'checking the token’s permissions' } as const;

const zeroId = '0'.repeat(40);

const probes: Record<GitPermission<'github'>, Request> = {
  'Contents: write': {
    ...probe,
    path: '/git/refs',
    body: { ref: 'refs/heads/chatelaine/doctor', sha: zeroId },
  },
  'Pull requests: write': {
    ...probe,
    path: '/pulls',
    body: { title: 'doctor', head: 'chatelaine/doctor', base: 'none' },
  },
  'Commit statuses: write': { ...probe, path: `/statuses/${zeroId}`, body: { state: 'pending' } },
};

const pageSize: PageSize = { parameter: 'per_page', max: 100 };

export function githubDialect(host: HostClient, { signsCommits, ...identity }: Identity): Dialect {
  return {
    host: 'github',
    ...identity,
    pageSize,
    head: (branch, call) => readHead(host, branch, call),
    async isDescendant({ ancestor, of }, call) {
      const path = `/compare/${ancestor}...${of}?per_page=1`;
      const activity = `checking whether ${of.slice(0, 8)} contains ${ancestor.slice(0, 8)}`;
      // The response includes the diff, which could contain a secret that someone committed in plaintext.
      const request: Request = { path, activity, permission: 'Contents: read', skipCache: true };
      const found = await host.find(Comparison, request, call);
      return found?.status === 'ahead' || found?.status === 'identical';
    },
    commit: (change, head, call) => createGithubCommit(host, change, head, call),
    async deleteBranch(branch, call) {
      const path = `/git/refs/heads/${encodePath(branch)}`;
      const activity = `deleting the branch ${branch}`;
      const { status } = await host.send(
        { method: 'DELETE', path, activity, permission, allowedStatuses: [404, 422] },
        call,
      );
      // GitHub returns 422 both when the branch is already gone and when a ruleset forbids deleting it.
      if (status === 422 && (await readHead(host, branch, call)) !== undefined) {
        throw deletionBlocked(host, branch);
      }
    },
    branchQuery: (branch) => headQuery(host, branch),
    anyAuthorQuery: (branch) => headQuery(host, branch),
    branchName: (pull) => pull.head.ref,
    recordedHead: async (pull) => pull.head.sha,
    confirmApprovals: createApprovalCheck(host),
    pushes: (pull, call) => readGithubPushes(host, pull.head.ref, call),
    probes,
    protection: (base, call) => readProtection(host, { base, size: pageSize, signsCommits }, call),
    refusesBotCommits: (base, call) => refusesBotCommits(host, { base, size: pageSize, signsCommits }, call),
    async addLabels(number, labels, call) {
      const path = `/issues/${number}/labels`;
      const activity = `labelling pull request ${number}`;
      await host.send(
        { method: 'POST', path, body: { labels }, activity, permission: writePullRequests },
        call,
      );
    },
    async canLabel(label, call) {
      const activity = `looking for the label ${label}`;
      const path = `/labels/${encodeURIComponent(label)}`;
      if ((await host.find(z.unknown(), { path, activity, permission: 'Issues: read' }, call)) !== undefined)
        return true;
      return !(await host.isForbidden({ ...probe, path: '/labels', body: { name: '' } }, call));
    },
  };
}

async function readHead(host: HostClient, branch: BranchName, call: Call): Promise<CommitId | undefined> {
  const request: Request = {
    path: `/git/ref/heads/${encodePath(branch)}`,
    activity: `reading the branch ${branch}`,
    permission: 'Contents: read',
  };
  return (await host.find(Ref, request, call))?.object.sha;
}

export const Tree = z.object({ sha: z.string().regex(/^[0-9a-f]{40,64}$/) });

export const Commit = z.object({ sha: CommitId, tree: Tree, parents: z.array(Sha) });

/**
 * Commits with the Git database API. The tree is created first: its SHA depends only on its content, so creating it
 * twice is harmless, and comparing SHAs shows whether the branch already has this change.
 */
export async function createGithubCommit(
  host: HostClient,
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
    if (now.tree.sha !== tree || !hasOnlyParent(now.parents, parent))
      throw branchHasOtherCommits(host, change, head);
    return { commit: head, created: false };
  }
  const body = { message: change.message, tree, parents: [parent] };
  const activity = `committing to ${branch}`;
  const created = await host.read(
    Sha,
    { method: 'POST', path: '/git/commits', body, activity, permission },
    call,
  );
  const { sha } = created;
  const moveBranch: Omit<Request, 'activity'> =
    head === undefined
      ? { method: 'POST', path: '/git/refs', body: { ref: `refs/heads/${branch}`, sha } }
      : { method: 'PATCH', path: `/git/refs/heads/${encodePath(branch)}`, body: { sha, force: false } };
  const response = await host.send(
    { ...moveBranch, activity, permission, allowedStatuses: [409, 422] },
    call,
  );
  if (response.status < 400) return { commit: created.sha, created: true };
  // GitHub returns 422 both if someone else updated the branch first and if a rule forbids the update. In the second
  // case, the branch is unchanged.
  const current = await waitForBranch(host.clock, () => readHead(host, branch, call), call);
  throw response.status === 422 && current === head ? branchBlocked(host, change) : branchMoved(host, change);
}

function commitRequest(commit: CommitId): Request {
  return {
    path: `/git/commits/${commit}`,
    activity: `reading commit ${commit.slice(0, 8)}`,
    permission: 'Contents: read',
  };
}

async function createTree(
  host: HostClient,
  { branch, files }: Change,
  base: string,
  call: Call,
): Promise<string> {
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
    activity: `committing to ${branch}`,
    permission,
  };
  return (await host.read(Tree, request, call)).sha;
}

function hasOnlyParent(parents: readonly { readonly sha: CommitId }[], parent: CommitId): boolean {
  return parents.length === 1 && parents[0]?.sha === parent;
}

function headQuery({ repository }: HostClient, branch: BranchName): string {
  return `&head=${repository.split('/')[0]}:${encodeURIComponent(branch)}`;
}
