/** Implements the Git host dialect for Gitea (including Forgejo). */

import { z } from 'zod';
import type { Call } from '../../../../core/async/call.ts';
import { CommitId } from '../../../../core/names/names.ts';
import type { Ancestry, Change, Committed, FileChange } from '../../../../core/ports/git-host.ts';
import type { GitPermission } from '../../../../core/ports/git-permissions.ts';
import { branchHasOtherCommits, branchMoved, nothingToCommit } from '../conflicts.ts';
import type { Dialect } from '../dialect.ts';
import { unexpectedResponseError } from '../errors.ts';
import { listPages, type PageSize } from '../pagination.ts';
import { accountRequest, encodePath, type HostClient, type Request } from '../request.ts';
import { Account, Sha } from '../schemas.ts';
import { readGiteaPushes } from './pushes.ts';

const Branch = z.object({ commit: z.object({ id: CommitId }) });

const Comparison = z.object({ total_commits: z.int() });

const probe = { method: 'POST', activity: 'checking the token’s permissions' } as const;

const probes: Record<GitPermission<'gitea'>, Request> = {
  'write:repository': {
    ...probe,
    path: '/branches',
    body: { new_branch_name: 'chatelaine/doctor', old_ref_name: '0'.repeat(40) },
  },
  'write:issue': { ...probe, path: '/labels', body: { name: '', color: '' } },
  'read:user': accountRequest,
};

/** Returns the token scope that a request needs. Gitea derives the scope from the path and the method. */
export function giteaScope({ method = 'GET', path }: Request): string {
  if (path === accountRequest.path) return 'read:user';
  return `${method === 'GET' ? 'read' : 'write'}:${/^\/(?:issues|labels)\b/.test(path) ? 'issue' : 'repository'}`;
}

/** When a ref is requested by its full name, Gitea returns one object instead of a list. */
const PullRef = z.object({ ref: z.string(), object: z.object({ sha: CommitId }) });

const BranchProtection = z.object({
  enable_status_check: z.boolean(),
  status_check_contexts: z.array(z.string()).nullish(),
  user_can_push: z.boolean(),
  user_can_merge: z.boolean().nullish(),
  required_approvals: z.int().nullish(),
});

const pageSize: PageSize = { parameter: 'limit', max: 50 };

export function giteaDialect(host: HostClient): Dialect {
  return {
    host: 'gitea',
    bot: async (call) => (await host.read(Account, accountRequest, call)).login,
    // A token can't read its own scopes.
    tokenProblem: async () => undefined,
    pageSize,
    async head(branch, call) {
      const request = { path: `/branches/${encodePath(branch)}`, activity: `reading the branch ${branch}` };
      return (await host.find(Branch, request, call))?.commit.id;
    },
    isDescendant: (commits, call) => isDescendant(host, commits, call),
    commit: (change, head, call) => createGiteaCommit(host, change, head, call),
    async deleteBranch(branch, call) {
      const path = `/branches/${encodePath(branch)}`;
      const activity = `deleting the branch ${branch}`;
      await host.send({ method: 'DELETE', path, activity, allowedStatuses: [404] }, call);
    },
    branchQuery: (_branch, bot) => `&poster=${encodeURIComponent(bot)}`,
    anyAuthorQuery: () => '&sort=recentupdate',
    // After the branch is deleted, `ref` becomes the pull request's own ref, but `label` keeps the branch name.
    branchName: (pull) => pull.head.label ?? pull.head.ref,
    /**
     * Reads `refs/pull/N/head`, which follows a push after a delay, and doesn't move after the merge. Threat: on Gitea,
     * the pull request's `head.sha` keeps following the branch after the merge. Someone could merge an unapproved commit
     * and then reset the branch to the approved one.
     */
    async recordedHead({ number }, call) {
      const ref = `refs/pull/${number}/head`;
      const request = {
        path: `/git/${ref}`,
        activity: `looking up the head commit of pull request ${number}`,
      };
      const found = await host.read(z.union([PullRef, z.array(PullRef)]), request, call);
      const exact = [found].flat().find((each) => each.ref === ref);
      if (exact !== undefined) return exact.object.sha;
      throw unexpectedResponseError(host.describe(request), { status: 200 });
    },
    // Gitea never changes the commit of a review.
    confirmApprovals: async (reviews) => reviews,
    pushes: (pull, call) => readGiteaPushes(host, pull, (commits) => isDescendant(host, commits, call), call),
    probes,
    async protection(base, call) {
      const request = {
        path: `/branches/${encodePath(base)}`,
        activity: `reading the branch protection rules for ${base}`,
      };
      const protection = await host.find(BranchProtection, request, call);
      if (protection === undefined) return {};
      const { user_can_merge: merge } = protection;
      const whenAllowed = (protection.required_approvals ?? 0) > 0 ? 'once-approved' : 'yes';
      return {
        requiredChecks: protection.enable_status_check ? (protection.status_check_contexts ?? []) : [],
        botMayPush: protection.user_can_push,
        ...(merge != null && { botMayMerge: merge ? whenAllowed : 'no' }),
      };
    },
    addLabels: (number, labels, call) => addLabels(host, number, labels, call),
    // Labels need the same scope as comments, which the probes above already check.
    canLabel: async () => true,
  };
}

/** Whether the commit `of` has `ancestor` in its history. It does if `ancestor` has no commits that `of` lacks. */
async function isDescendant(host: HostClient, { ancestor, of }: Ancestry, call: Call): Promise<boolean> {
  if (ancestor === of) return true;
  const activity = `checking whether ${of.slice(0, 8)} contains ${ancestor.slice(0, 8)}`;
  const compared = await host.find(Comparison, { path: `/compare/${of}...${ancestor}`, activity }, call);
  if (compared !== undefined) return compared.total_commits === 0;
  // Gitea 1.22 and older Forgejo versions only compare branches and tags, and return 404 for commits.
  const brief = 'stat=false&verification=false&files=false';
  if ((await host.find(Sha, { path: `/git/commits/${of}?${brief}`, activity }, call)) === undefined)
    return false;
  const path = `/commits?sha=${ancestor}&not=${of}&limit=1&${brief}`;
  return (await host.find(z.array(Sha), { path, activity }, call))?.length === 0;
}

const CreatedCommit = z.object({ commit: z.object({ ...Sha.shape, parents: z.array(Sha) }) });

/**
 * Commits with Gitea's files API, which offers no trees to compare. The branch is first created at the exact parent.
 * The request then names the expected blob of each file, and Gitea rejects it if any blob differs.
 */
export async function createGiteaCommit(
  host: HostClient,
  change: Change,
  head: CommitId | undefined,
  call: Call,
): Promise<Committed> {
  const { branch, parent } = change;
  if (head !== undefined && head !== parent) return checkExistingCommit(host, change, head, call);
  const compared = await compareFiles(host, change.files, parent, call);
  const needed = compared.filter(({ same }) => !same);
  if (needed.length === 0) throw nothingToCommit(host, change);
  if (head === undefined) await createBranch(host, change, call);
  const request: Request = {
    method: 'POST',
    path: '/contents',
    body: { branch, message: change.message, files: needed.map(toOperation) },
    activity: `committing to ${branch}`,
    allowedStatuses: [404, 409, 422],
  };
  const response = await host.send(request, call);
  if (response.status >= 400) throw branchMoved(host, change);
  const { commit } = host.parse(CreatedCommit, request, response);
  // A different parent means that someone pushed to the branch in the meantime. Throw, so that no pull request is
  // opened with their commits in it.
  if (commit.parents.length !== 1 || commit.parents[0]?.sha !== parent) throw branchMoved(host, change);
  return { commit: commit.sha, created: true };
}

const Commit = z.object({
  parents: z.array(Sha),
  files: z.array(z.object({ filename: z.string() })).nullish(),
});

/**
 * Accepts an existing commit only if it is exactly this change: it has the same parent, touches no other files, and
 * has the requested text in each file.
 */
async function checkExistingCommit(
  host: HostClient,
  change: Change,
  head: CommitId,
  call: Call,
): Promise<Committed> {
  const request: Request = {
    path: `/git/commits/${head}?stat=false&verification=false&files=true`,
    activity: `reading commit ${head.slice(0, 8)}`,
  };
  const { parents, files } = await host.read(Commit, request, call);
  const onParent = parents.length === 1 && parents[0]?.sha === change.parent;
  const requested = new Set<string>(change.files.map(({ path }) => path));
  const others = (files ?? []).some(({ filename }) => !requested.has(filename));
  if (!onParent || others) throw branchHasOtherCommits(host, change, head);
  const compared = await compareFiles(host, change.files, head, call);
  if (compared.some(({ same }) => !same)) throw branchHasOtherCommits(host, change, head);
  return { commit: head, created: false };
}

/** A requested file change, compared with the file at some commit. */
interface ComparedFile {
  readonly file: FileChange;
  /** The existing blob; undefined if there is no such file. */
  readonly blob: string | undefined;
  readonly same: boolean;
}

const Blob = z.object({ type: z.string(), sha: z.string(), content: z.string().nullish() });

function compareFiles(
  host: HostClient,
  files: readonly FileChange[],
  at: CommitId,
  call: Call,
): Promise<readonly ComparedFile[]> {
  return Promise.all(
    files.map(async (file) => {
      const request: Request = {
        path: `/contents/${encodePath(file.path)}?ref=${at}`,
        activity: `reading ${file.path}`,
        skipCache: true,
      };
      const existing = await host.find(z.union([z.array(z.unknown()), Blob]), request, call);
      if (existing === undefined) return { file, blob: undefined, same: 'remove' in file };
      if (Array.isArray(existing) || existing.type !== 'file')
        throw unexpectedResponseError(host.describe(request), { status: 200 });
      return {
        file,
        blob: existing.sha,
        same: !('remove' in file) && existing.content === toBase64(file.text),
      };
    }),
  );
}

function toBase64(text: string): string {
  return Buffer.from(text, 'utf8').toString('base64');
}

async function createBranch(host: HostClient, change: Change, call: Call): Promise<void> {
  const { branch, parent } = change;
  const body = { new_branch_name: branch, old_ref_name: parent };
  const activity = `creating the branch ${branch}`;
  const response = await host.send(
    { method: 'POST', path: '/branches', body, activity, allowedStatuses: [409] },
    call,
  );
  if (response.status >= 400) throw branchMoved(host, change);
}

function toOperation({ file, blob }: ComparedFile): object {
  const { path } = file;
  if ('remove' in file) return { operation: 'delete', path, sha: blob };
  const content = toBase64(file.text);
  return blob === undefined
    ? { operation: 'create', path, content }
    : { operation: 'update', path, sha: blob, content };
}

const Label = z.object({ id: z.int(), name: z.string() });

/** Adds labels by ID, creating missing ones first. Gitea rejects unknown labels instead of creating them. */
async function addLabels(
  host: HostClient,
  number: number,
  names: readonly string[],
  call: Call,
): Promise<void> {
  const activity = `labelling pull request ${number}`;
  const list = { request: { path: '/labels', activity }, size: pageSize };
  const existing = await listPages(host, Label, list, call);
  const labels: number[] = [];
  for (const name of names) {
    const known = existing.find((each) => each.name === name);
    const body = { name, color: '#6f42c1', description: 'Proposed by Chatelaine' };
    const created =
      known ?? (await host.read(Label, { method: 'POST', path: '/labels', body, activity }, call));
    labels.push(created.id);
  }
  const path = `/issues/${number}/labels`;
  await host.send({ method: 'POST', path, body: { labels }, activity }, call);
}
