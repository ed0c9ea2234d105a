/** An in-memory fake of the GitHost port. */

import { close, newestStatus, open, syncPullsWithBranch } from '../../playground/git-host/pull-lifecycle.ts';
import { Repository } from '../../playground/git-host/repository.ts';
import {
  headOf,
  newRepositoryState,
  type PullRequest,
  type RepositoryState,
} from '../../playground/git-host/state.ts';
import { ChatelaineError, type ErrorCode } from '../../src/core/errors.ts';
import { BranchName, RepositoryName } from '../../src/core/names/git.ts';
import type { CommitId } from '../../src/core/names/names.ts';
import type {
  Ancestry,
  Change,
  FolderEntry,
  GitHost,
  NewProposal,
  NewStatus,
  Proposal,
  Push,
  Review,
} from '../../src/core/ports/git-host.ts';

const bot = 'chatelaine-bot';

/**
 * A repository with pull requests that follows the same rules as the mock Git server. Each error queued in `fails`
 * makes its method throw once. `did` lists the changes that were made.
 */
export class FakeGitHost implements GitHost {
  readonly repository = RepositoryName.parse('robin/home-ops');
  readonly base = BranchName.parse('main');
  readonly fails = new Map<keyof GitHost, unknown[]>();
  readonly did: string[] = [];
  /** The number of times that a pull request's state was read. */
  looks = 0;
  requiresSignatures = false;
  readonly texts: string[] = [];
  readonly #state: RepositoryState;
  readonly #conflicting = new Set<number>();
  /** The branch that each pull request was merged into. */
  readonly #bases = new Map<number, BranchName>();

  constructor(files: Readonly<Record<string, string>>) {
    this.#state = newRepositoryState({
      repository: this.repository,
      // A fixed time makes commit IDs the same in every run.
      git: new Repository('/nowhere', () => 0),
      now: Date.now,
      changed: () => undefined,
    });
    this.#push('main', undefined, files);
  }

  /** The accounts whose review was requested. */
  reviewersOf(number: number): readonly string[] {
    return [...this.#at(number).reviewers];
  }

  /** Merges as a person would, with a new commit. The host then deletes the branch. */
  merge(number: number, by = 'kim', base = this.base): CommitId {
    const { git } = this.#state;
    const pull = this.#at(number);
    const onto = headOf(this.#state, base) ?? headOf(this.#state, 'main') ?? '';
    const after = git.files(pull.head);
    const before = this.#mergeBase(pull, onto);
    const paths = new Set([...git.files(before).keys(), ...after.keys()]);
    const changed = [...paths].filter((path) => git.read(before, path) !== after.get(path));
    const files = Object.fromEntries(changed.map((path) => [path, after.get(path)]));
    const commit = this.#push(base, onto, files, `Merge #${number}\n`);
    pull.merged = { commit, by, onto };
    this.#bases.set(number, base);
    close(this.#state, pull);
    git.moveBranch(pull.branch, undefined, pull.head);
    return commit;
  }

  /** Moves the base branch to a commit from another branch, as a person would. */
  take(commit: CommitId): void {
    this.#state.git.moveBranch('main', commit, headOf(this.#state, 'main'));
  }

  /** Pushes a file to the base branch, as a person would. */
  put(path: string, text: string): void {
    this.putAll({ [path]: text });
  }

  /** Pushes several files to the base branch in one commit. */
  putAll(files: Readonly<Record<string, string>>): void {
    this.#push('main', headOf(this.#state, 'main'), files);
  }

  /** Reports the pull request as not mergeable from now on, whether or not it has a conflict. */
  conflict(number: number): void {
    this.#conflicting.add(number);
  }

  /** Copies a pull request's files to the base branch manually, so that the host doesn't report it as merged. */
  takeByHand(number: number): void {
    const files = this.#state.git.files(this.#at(number).head);
    this.#push('main', headOf(this.#state, 'main'), Object.fromEntries(files));
  }

  /** Pushes a file on top of a branch, as a person would. */
  pushTo(branch: BranchName, path: string, text: string): void {
    const parent = headOf(this.#state, branch) ?? headOf(this.#state, 'main');
    this.#push(branch, parent, { [path]: text });
  }

  /** Pushes several files on top of a branch. A value of undefined deletes the file. */
  pushAllTo(branch: string, files: Readonly<Record<string, string | undefined>>, by = 'ada'): void {
    this.#push(branch, headOf(this.#state, branch), files, undefined, by);
  }

  /** The files of a branch. */
  filesAt(branch: string): Record<string, string> {
    return Object.fromEntries(this.#state.git.files(headOf(this.#state, branch) ?? ''));
  }

  /** Opens a pull request for a branch, as a person would. */
  openBy(author: string, branch: BranchName, title: string): void {
    open(this.#state, { branch, base: 'main', title, body: '' }, author);
  }

  approve(by: string, commit: string = this.#at(1).head): void {
    const { next, now } = this.#state;
    this.#at(1).reviews.push({ id: next(), by, state: 'APPROVED', commit, at: now() });
  }

  /** Approves the first pull request with a comment, as a person does after the merge. */
  approveByComment(by: string): void {
    const { next, now } = this.#state;
    const pull = this.#at(1);
    pull.comments.push({ id: next(), by, body: pull.head, at: now() });
  }

  fileAt(branch: string, path: string): string | undefined {
    return this.#state.git.read(headOf(this.#state, branch) ?? '', path);
  }

  proposals(): readonly Proposal[] {
    return [...this.#state.pulls.values()].map((each) => this.#shown(each));
  }

  branches(): readonly string[] {
    return this.#state.git.branches();
  }

  statusOf(commit: string, context: string): string | undefined {
    return newestStatus(this.#state, commit, context);
  }

  async lacksRequiredSignature() {
    this.#failing('lacksRequiredSignature');
    return this.requiresSignatures;
  }

  async tokenExpiry() {
    return undefined;
  }

  async info() {
    this.#failing('info');
    return {
      host: 'github' as const,
      repository: this.repository,
      url: 'https://github.com/robin/home-ops',
      base: this.base,
      archived: false,
      bot,
      isAdmin: 'no',
    } as const;
  }

  async head(branch: BranchName) {
    this.#failing('head');
    return headOf(this.#state, branch) as CommitId | undefined;
  }

  async readFile(path: string, at: CommitId) {
    this.#failing('readFile');
    return this.#state.git.read(at, path);
  }

  async listFolder(path: string, at: CommitId): Promise<readonly FolderEntry[] | undefined> {
    return this.#state.git
      .list(at, path)
      ?.map(({ name, type }) => ({ name, kind: type === 'dir' ? ('folder' as const) : type }))
      .toSorted((a, b) => (a.name < b.name ? -1 : 1));
  }

  async listFiles(at: CommitId) {
    this.#failing('listFiles');
    const files = this.#state.git.entries(at).filter(({ type }) => type === 'file');
    return files.map(({ path, sha }) => ({ path, blob: sha }));
  }

  async isDescendant({ ancestor, of }: Ancestry) {
    return this.#state.git.isAncestor(ancestor, of);
  }

  async commit({ branch, parent, message, files }: Change) {
    this.#failing('commit');
    const { git } = this.#state;
    const changes = files.map((file) => ({ path: file.path, text: 'text' in file ? file.text : null }));
    this.texts.push(message, ...changes.flatMap(({ text }) => text ?? []));
    const there = headOf(this.#state, branch);
    const newest = there === undefined ? undefined : git.commit(there);
    if (newest?.parents[0] === parent && newest.tree === git.makeTree(parent, changes))
      return { commit: newest.sha as CommitId, created: false };
    if (there !== undefined) throw gitHostFault('forge-conflict');
    const changed = Object.fromEntries(changes.map(({ path, text }) => [path, text ?? undefined]));
    const commit = this.#push(branch, parent, changed);
    this.did.push(`commit ${files.map(({ path }) => path).join(' ')}`);
    return { commit, created: true };
  }

  async deleteBranch(branch: BranchName) {
    this.#failing('deleteBranch');
    const head = headOf(this.#state, branch);
    if (head === undefined) return;
    this.#state.git.moveBranch(branch, undefined, head);
    syncPullsWithBranch(this.#state, branch, bot);
    this.did.push('delete branch');
  }

  async findProposals(branch: BranchName) {
    return [...this.#state.pulls.values()]
      .filter((each) => each.branch === branch)
      .toReversed()
      .map((each) => this.#shown(each));
  }

  async newestProposal(branch: BranchName) {
    return (await this.findProposals(branch))[0];
  }

  async openProposal({ branch, title, body, reviewers = [] }: NewProposal) {
    if (headOf(this.#state, branch) === undefined) throw gitHostFault('forge-missing');
    const opened = open(this.#state, { branch, base: 'main', title, body }, bot);
    if (typeof opened !== 'string') {
      this.texts.push(title, body);
      for (const login of reviewers) opened.reviewers.add(login);
      this.did.push(`open #${opened.number}`);
    }
    this.#failing('openProposal');
    return (await this.findProposals(branch)).find(({ state }) => state === 'open') as Proposal;
  }

  async proposal(number: number) {
    this.looks += 1;
    this.#failing('proposal');
    return this.#shown(this.#at(number));
  }

  async closeProposal(number: number) {
    const pull = this.#at(number);
    if (pull.state === 'open') {
      close(this.#state, pull);
      this.did.push(`close #${number}`);
    }
    return this.#shown(pull);
  }

  async comment(number: number, { mark }: { readonly mark: string }) {
    this.did.push(`comment #${number} ${mark}`);
  }

  async changedFiles(number: number) {
    this.#failing('changedFiles');
    const pull = this.#at(number);
    const { git } = this.#state;
    const base = this.#mergeBase(pull, pull.merged?.onto ?? headOf(this.#state, 'main') ?? '');
    const [before, after] = [git.files(base), git.files(pull.head)];
    return [...new Set([...before.keys(), ...after.keys()])].filter(
      (path) => before.get(path) !== after.get(path),
    );
  }

  async pushes(number: number): Promise<readonly Push[]> {
    this.#failing('pushes');
    const { branch } = this.#at(number);
    return this.#state.activity.filter(
      (each) => each.branch === branch && each.after !== undefined,
    ) as Push[];
  }

  async reviews(number: number): Promise<readonly Review[]> {
    return this.#at(number).reviews.map(({ by, commit, at }) => ({
      by,
      verdict: 'approved',
      commit: commit as CommitId,
      at: new Date(at).toISOString(),
    }));
  }

  async commentedApprovals(number: number): Promise<readonly Review[]> {
    return this.#at(number).comments.map(({ by, body, at }) => ({
      by,
      verdict: 'approved',
      commit: body as CommitId,
      at: new Date(at).toISOString(),
    }));
  }

  async setStatus(commit: CommitId, { context, state, description }: NewStatus) {
    this.#failing('setStatus');
    const { statuses, next, now } = this.#state;
    const status = { id: next(), context, state, description, url: null, by: bot, at: now() };
    statuses.set(commit, [...(statuses.get(commit) ?? []), status]);
  }

  /** Commits files to a branch, creating the branch if needed. A value of undefined deletes the file. */
  #push(
    branch: string,
    parent: string | undefined,
    files: Readonly<Record<string, string | undefined>>,
    message = `Change ${Object.keys(files).length}\n`,
    by = bot,
  ): CommitId {
    const { git } = this.#state;
    const changes = Object.entries(files).map(([path, text = null]) => ({ path, text }));
    const tree = git.makeTree(parent, changes) ?? '';
    const parents = parent === undefined ? [] : [parent];
    const commit = git.makeCommit({ tree, parents, message, author: bot }) ?? '';
    if (!git.moveBranch(branch, commit, headOf(this.#state, branch)))
      throw new Error(`${branch} can't be moved`);
    syncPullsWithBranch(this.#state, branch, by);
    return commit as CommitId;
  }

  #mergeBase({ head }: PullRequest, onto: string): string {
    const { git } = this.#state;
    let commit = git.commit(head)?.parents[0] ?? '';
    while (commit !== '' && !git.isAncestor(commit, onto)) commit = git.commit(commit)?.parents[0] ?? '';
    return commit;
  }

  #shown(pull: PullRequest): Proposal {
    const { number, merged, createdAt, updatedAt } = pull;
    return {
      number,
      url: `https://github.com/robin/home-ops/pull/${number}`,
      title: pull.title,
      body: pull.body,
      branch: pull.branch as BranchName,
      base: this.#bases.get(number) ?? this.base,
      state: merged === undefined ? pull.state : 'merged',
      author: pull.author,
      labels: ['chatelaine'],
      head: pull.head as CommitId,
      mergeable: this.#conflicting.has(number) ? 'no' : 'yes',
      mergeBase: this.#mergeBase(pull, headOf(this.#state, 'main') ?? '') as CommitId,
      mergeCommit: merged?.commit as CommitId | undefined,
      beforeMerge: merged?.onto as CommitId | undefined,
      mergedBy: merged?.by,
      createdAt: new Date(createdAt).toISOString(),
      updatedAt: new Date(updatedAt).toISOString(),
    };
  }

  #at(number: number): PullRequest {
    const found = this.#state.pulls.get(number);
    if (found === undefined) throw gitHostFault('forge-missing');
    return found;
  }

  #failing(method: keyof GitHost): void {
    const next = this.fails.get(method)?.shift();
    if (next !== undefined) throw next;
  }
}

/** An error like those that the real client throws. */
export function gitHostFault(code: ErrorCode): ChatelaineError {
  return new ChatelaineError({
    code,
    activity: 'asking the Git host',
    problem: `the Git host said ${code}`,
    state: 'Nothing changed there.',
    next: 'Look there.',
  });
}
