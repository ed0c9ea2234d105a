/** The mock GitHub API's routes for Git objects, references and file contents. */

import type { Reply } from '../http-stand-in.ts';
import { syncPullsWithBranch } from './pull-lifecycle.ts';
import type { TreeChange } from './repository.ts';
import { type GitHostRequest, notFound, type Route, refuse, textOf } from './request.ts';
import { type GitHostState, headOf } from './state.ts';

const invalid = (message: string): Reply => refuse(422, message);

export const gitRoutes: readonly Route[] = [
  { method: 'GET', path: /^\/git\/ref\/heads\/(.+)$/, answer: getRef },
  { method: 'POST', path: /^\/git\/refs$/, needs: 'contents', answer: createRef },
  { method: 'PATCH', path: /^\/git\/refs\/heads\/(.+)$/, needs: 'contents', answer: updateRef },
  { method: 'DELETE', path: /^\/git\/refs\/heads\/(.+)$/, needs: 'contents', answer: deleteRef },
  { method: 'GET', path: /^\/git\/commits\/([0-9a-f]{40})$/, answer: getCommit },
  { method: 'POST', path: /^\/git\/commits$/, needs: 'contents', answer: createCommit },
  { method: 'POST', path: /^\/git\/trees$/, needs: 'contents', answer: createTree },
  { method: 'GET', path: /^\/git\/trees\/([0-9a-f]{40})$/, answer: getTree },
  { method: 'GET', path: /^\/git\/blobs\/([0-9a-f]+)$/, answer: getBlob },
  { method: 'GET', path: /^\/contents(?:\/(.*))?$/, answer: getContents },
  { method: 'GET', path: /^\/compare\/([0-9a-f]{40})\.\.\.([0-9a-f]{40})$/, answer: compare },
];

function refBody(branch: string, sha: string): object {
  return { ref: `refs/heads/${branch}`, object: { type: 'commit', sha } };
}

async function getRef(
  state: GitHostState,
  _request: GitHostRequest,
  [branch = '']: readonly string[],
): Promise<Reply> {
  const sha = headOf(state, branch);
  if (sha === undefined) return notFound;
  if (branch !== 'main' && state.faults.staleBranchReads > 0) {
    state.faults.staleBranchReads -= 1;
    return notFound;
  }
  return { status: 200, body: refBody(branch, sha) };
}

async function createRef(state: GitHostState, { body, who }: GitHostRequest): Promise<Reply> {
  const [, branch] = /^refs\/heads\/(.+)$/.exec(textOf(body, 'ref')) ?? [];
  const sha = textOf(body, 'sha');
  if (branch === undefined) return invalid("Reference name must start with 'refs/'");
  if (state.git.resolve(sha) !== sha) return invalid('Object does not exist');
  if (state.faults.restrictsBranches) return invalid('Reference update failed');
  const made = state.git.moveBranch(branch, sha, undefined);
  if (!made) return invalid('Reference already exists');
  syncPullsWithBranch(state, branch, who.login);
  return { status: 201, body: refBody(branch, sha) };
}

async function updateRef(
  state: GitHostState,
  { body, who }: GitHostRequest,
  [branch = '']: readonly string[],
): Promise<Reply> {
  const now = headOf(state, branch);
  const sha = textOf(body, 'sha');
  if (now === undefined) return invalid('Reference does not exist');
  if (state.git.resolve(sha) !== sha) return invalid('Object does not exist');
  if (state.faults.restrictsBranches) return invalid('Reference update failed');
  const forward = body['force'] === true || state.git.isAncestor(now, sha);
  if (!forward || !state.git.moveBranch(branch, sha, now)) {
    return invalid('Update is not a fast forward');
  }
  syncPullsWithBranch(state, branch, who.login);
  return { status: 200, body: refBody(branch, sha) };
}

async function deleteRef(
  state: GitHostState,
  { who }: GitHostRequest,
  [branch = '']: readonly string[],
): Promise<Reply> {
  const now = headOf(state, branch);
  if (now !== undefined && state.faults.restrictsBranches) return invalid('Cannot delete this branch');
  if (now === undefined || !state.git.moveBranch(branch, undefined, now)) {
    return invalid('Reference does not exist');
  }
  syncPullsWithBranch(state, branch, who.login);
  return { status: 204 };
}

async function getCommit(
  state: GitHostState,
  _request: GitHostRequest,
  [sha = '']: readonly string[],
): Promise<Reply> {
  const found = state.git.commit(sha);
  if (found === undefined) return notFound;
  const parents = found.parents.map((parent) => ({ sha: parent }));
  return { status: 200, body: { sha, tree: { sha: found.tree }, parents, message: found.message } };
}

async function createCommit(state: GitHostState, { body, who }: GitHostRequest): Promise<Reply> {
  const parents = (body['parents'] as readonly string[] | undefined) ?? [];
  const tree = textOf(body, 'tree');
  const sha = state.git.makeCommit({
    tree,
    parents,
    message: textOf(body, 'message'),
    author: who.login,
  });
  return sha === undefined ? invalid('Tree SHA does not exist') : { status: 201, body: { sha } };
}

interface Entry {
  readonly path: string;
  readonly content?: string;
  readonly sha?: string | null;
}

async function createTree(state: GitHostState, { body }: GitHostRequest): Promise<Reply> {
  const entries = (body['tree'] as readonly Entry[] | undefined) ?? [];
  const changes = entries.map(({ path, content, sha }): TreeChange => {
    return { path, text: sha === null ? null : (content ?? '') };
  });
  const sha = state.git.makeTree(textOf(body, 'base_tree'), changes);
  return sha === undefined ? invalid('GitRPC::BadObjectState') : { status: 201, body: { sha } };
}

/** Lists one level of a tree, or all levels with `recursive`. A long list is truncated, and there is no next page. */
async function getTree(
  state: GitHostState,
  { query }: GitHostRequest,
  [sha = '']: readonly string[],
): Promise<Reply> {
  if (state.git.resolve(sha) === undefined) return notFound;
  const all = state.git.entries(sha);
  const wanted = query.has('recursive') ? all : all.filter(({ path }) => !path.includes('/'));
  const { mostEntries } = state.faults;
  const tree = wanted.slice(0, mostEntries).map(({ path, mode, type, sha: id }) => {
    return { path, mode, type: type === 'dir' ? 'tree' : 'blob', sha: id };
  });
  return { status: 200, body: { sha, tree, truncated: wanted.length > mostEntries } };
}

async function getContents(
  state: GitHostState,
  { query }: GitHostRequest,
  [path = '']: readonly string[],
): Promise<Reply> {
  const ref = state.git.resolve(query.get('ref') ?? 'main');
  if (ref === undefined) return refuse(404, 'No commit found for the ref');
  const entries = state.git.list(ref, path);
  if (entries !== undefined) {
    return { status: 200, body: entries.map(({ name, type, sha }) => ({ name, type, sha })) };
  }
  const file = state.git.read(ref, path);
  if (file === undefined) return notFound;
  const sha = state.git.entries(ref).find((each) => each.path === path)?.sha;
  return { status: 200, body: { type: 'file', ...contentsOf(file), sha } };
}

function contentsOf(file: string): object {
  const bytes = Buffer.from(file);
  const size = bytes.length;
  // GitHub omits the content of files larger than one megabyte.
  const content = size > 1024 * 1024 ? '' : (bytes.toString('base64').match(/.{1,60}/g) ?? []).join('\n');
  return { size, encoding: content === '' && size > 0 ? 'none' : 'base64', content };
}

async function getBlob(
  state: GitHostState,
  _request: GitHostRequest,
  [sha = '']: readonly string[],
): Promise<Reply> {
  const text = state.git.blob(sha);
  if (text === undefined) return notFound;
  const bytes = Buffer.from(text);
  return {
    status: 200,
    body: { sha, size: bytes.length, encoding: 'base64', content: bytes.toString('base64') },
  };
}

async function compare(
  state: GitHostState,
  _request: GitHostRequest,
  [base = '', head = '']: readonly string[],
): Promise<Reply> {
  const known = [state.git.resolve(base), state.git.resolve(head)];
  if (known.includes(undefined)) return notFound;
  const [ahead, behind] = [state.git.between(base, head), state.git.between(head, base)];
  const status =
    ahead.length > 0
      ? behind.length > 0
        ? 'diverged'
        : 'ahead'
      : behind.length > 0
        ? 'behind'
        : 'identical';
  const files = changedFiles(state, state.git.mergeBase(base, head), head);
  return { status: 200, body: { status, ahead_by: ahead.length, behind_by: behind.length, files } };
}

export function changedFiles({ git }: GitHostState, from: string | undefined, to: string): readonly object[] {
  const blobsOf = (commit: string | undefined): ReadonlyMap<string, string> => {
    const entries = commit === undefined ? [] : git.entries(commit);
    return new Map(entries.filter(({ type }) => type !== 'dir').map(({ path, sha }) => [path, sha]));
  };
  const [before, after] = [blobsOf(from), blobsOf(to)];
  return [...new Set([...before.keys(), ...after.keys()])]
    .filter((path) => before.get(path) !== after.get(path))
    .map((filename) => {
      const status = after.has(filename) ? (before.has(filename) ? 'modified' : 'added') : 'removed';
      return { filename, status, sha: after.get(filename) ?? before.get(filename) };
    });
}
