import { createHash } from 'node:crypto';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import type { GitAdapter } from '../../../../src/adapters/clients/git/connect.ts';
import type { WebhookDoctorOptions } from '../../../../src/adapters/clients/git/webhook-doctor.ts';
import type { Call } from '../../../../src/core/async/call.ts';
import { BranchName, RepoPath } from '../../../../src/core/names/git.ts';
import { CommitId } from '../../../../src/core/names/names.ts';
import {
  approvalContext,
  type FileChange,
  type GitHost,
  type Proposal,
} from '../../../../src/core/ports/git-host.ts';
import { readApproval, showApproval } from '../../../../src/features/pull-requests/approval.ts';
import { until } from '../../../real/servers/until.ts';
import type { ContractForge, Token } from './contract-forge.ts';

const call: Call = { signal: new AbortController().signal, requestId: 'r-contract' };
const nowhere = CommitId.parse('1'.repeat(40));

function put(path: string, text: string): FileChange {
  return { path: RepoPath.parse(path), text };
}

function drop(path: string): FileChange {
  return { path: RepoPath.parse(path), remove: true };
}

/** Poll slowly, because each check starts several processes on a real host. */
function soon<T>(what: string, ask: () => Promise<T | undefined | false>): Promise<T> {
  return until(ask, { what, deadlineMs: 60_000, pollMs: 200 });
}

/** Runs the same assertions through the port for every host. */
export function runForgeContract(name: string, getForge: () => ContractForge): void {
  describe(`the forge port on ${name}`, () => {
    let adapter: GitAdapter;
    let forge: GitHost;
    beforeAll(() => {
      adapter = getForge().connect('bot');
      ({ gitHost: forge } = adapter);
    });
    afterAll(() => adapter.close());
    // A host rechecks every open pull request when the base moves, which would delay the next test.
    const opened = new Set<number>();
    afterEach(async () => {
      for (const number of opened) await forge.closeProposal(number, call);
      opened.clear();
    });

    const baseHead = async (): Promise<CommitId> => {
      const head = await forge.head(forge.base, call);
      if (head === undefined) throw new Error('there is no base');
      return head;
    };
    const branchOf = (text: string): BranchName => BranchName.parse(`chatelaine/${text}`);

    /** Creates a commit on a branch that only this test uses. */
    const change = async (text: string, files: readonly FileChange[]) => {
      const parent = await baseHead();
      return { branch: branchOf(text), parent, message: `Change ${text}\n\nRequest-id: 7f3a9c\n`, files };
    };
    const propose = async (text: string, files: readonly FileChange[]): Promise<Proposal> => {
      await forge.commit(await change(text, files), call);
      const branch = branchOf(text);
      const proposal = await forge.openProposal({ branch, title: `Add ${text}`, body: 'Why.' }, call);
      opened.add(proposal.number);
      return proposal;
    };
    /** A host refuses a merge until it has checked for conflicts. */
    const merge = (number: number, method: 'merge' | 'squash' | 'rebase'): Promise<unknown> =>
      soon(`proposal ${number} to be taken`, async () => {
        await getForge().reviewer.merge(number, method);
        return true;
      });
    const statusOf = (commit: string, context: string) => getForge().reviewer.statusOf(commit, context);
    const refused = (code: string) => expect.objectContaining({ code });

    test('describes the repository and the bot account', async () => {
      expect(await forge.info(call)).toMatchObject({
        archived: false,
        bot: getForge().botLogin,
        base: forge.base,
      });
      const reader = getForge().connect('reader');
      // A host may not report a token's permissions, but it must never report a permission that the
      // token lacks.
      expect((await reader.gitHost.info(call)).isAdmin).not.toBe('yes');
      await reader.close();
    });

    test('lists webhooks only for repository admins', async () => {
      const webhook: WebhookDoctorOptions = {
        path: '/webhook',
        port: 8082,
        secret: () => 'not a secret: 0123456789abcdef',
        listens: async () => true,
        isServed: true,
      };
      const said = async (token: Token): Promise<readonly string[]> => {
        const asked = getForge().connect(token);
        const found = await asked.inspector(webhook).inspect(call);
        await asked.close();
        return found
          .filter(({ what }) => /has (?:a|no) webhook|last webhook delivery/.test(what))
          .map(({ state, what }) => `${state}: ${what}`);
      };
      expect(await said('owner')).toEqual([
        'warning: the repository has no webhook for this bot, so pull request updates are only detected by polling',
      ]);
      await getForge().addHook('https://hooks.example.org/webhook');
      expect(await said('owner')).toEqual([
        'ok: the repository has a webhook for this bot',
        'unknown: whether the last webhook delivery succeeded',
      ]);
      const untold = [
        'unknown: whether the repository has a webhook for this bot, and whether its last delivery succeeded',
      ];
      expect(await said('bot')).toEqual(untold);
      expect(await said('reader')).toEqual(untold);
    });

    test('reads files and directories at a commit, and returns nothing for a missing path', async () => {
      const at = await baseHead();
      expect(await forge.readFile(RepoPath.parse('apps/a.yaml'), at, call)).toBe('a: 1\n');
      expect(await forge.readFile(RepoPath.parse('apps/none.yaml'), at, call)).toBeUndefined();
      expect(await forge.readFile(RepoPath.parse('apps'), at, call)).toBeUndefined();
      expect(await forge.listFolder(RepoPath.parse('apps'), at, call)).toEqual(
        expect.arrayContaining([
          { name: 'a.yaml', kind: 'file' },
          { name: 'b.yaml', kind: 'file' },
        ]),
      );
      expect(await forge.listFolder('', at, call)).toEqual(
        expect.arrayContaining([
          { name: 'README.md', kind: 'file' },
          { name: 'apps', kind: 'folder' },
        ]),
      );
      expect(await forge.listFolder(RepoPath.parse('none'), at, call)).toBeUndefined();
      expect(await forge.listFolder(RepoPath.parse('README.md'), at, call)).toBeUndefined();
      expect(await forge.head(branchOf('none'), call)).toBeUndefined();
    });

    test('lists nested directories as of each commit', async () => {
      const some = (path: string): FileChange => put(path, 'x: 1\n');
      const wanted = await change('nested', [
        some('nested/b.yaml'),
        some('nested/a/one.yaml'),
        some('nested/a/deep/er/two.yaml'),
        some('nested/a-b.yaml'),
        some('nested/Z/three.yaml'),
      ]);
      await forge.commit(wanted, call);
      // File names can contain unusual characters.
      await getForge().reviewer.push(wanted.branch, { 'nested/Z/größe "1".yaml': 'x: 1\n' });
      const commit = (await forge.head(wanted.branch, call)) ?? nowhere;
      const list = (path: string, at = commit): Promise<unknown> =>
        forge.listFolder(path === '' ? '' : RepoPath.parse(path), at, call);
      const folder = (name: string) => ({ name, kind: 'folder' });
      const file = (name: string) => ({ name, kind: 'file' });
      expect(
        await Promise.all(['nested', 'nested/a', 'nested/a/deep', 'nested/Z'].map((path) => list(path))),
      ).toEqual([
        [folder('Z'), folder('a'), file('a-b.yaml'), file('b.yaml')],
        [folder('deep'), file('one.yaml')],
        [folder('er')],
        [file('größe "1".yaml'), file('three.yaml')],
      ]);
      expect(await list('nested/a/deep/er')).toEqual([file('two.yaml')]);
      expect(await list('')).toEqual(
        expect.arrayContaining([file('README.md'), folder('apps'), folder('nested')]),
      );
      expect(await list('nested/none')).toBeUndefined();
      expect(await list('nested/b.yaml')).toBeUndefined();
      expect(await list('nes')).toBeUndefined();
      expect(await list('nested', wanted.parent)).toBeUndefined();
      expect(await list('nested', nowhere)).toBeUndefined();
      expect(await forge.readFile(RepoPath.parse('nested/none.yaml'), commit, call)).toBeUndefined();
      expect(await forge.readFile(RepoPath.parse('nested/Z/three.yaml'), commit, call)).toBe('x: 1\n');
    });

    test('lists the files of a commit, each with the ID of its content', async () => {
      const files = {
        'listed/a.sops.yaml': 'x: 1\n',
        'listed/deep/er/copy.sops.yaml': 'x: 1\n',
        'listed/größe 2.yaml': 'x: 2\n',
      };
      const wanted = await change('tree', [put('listed/a.sops.yaml', 'x: 0\n')]);
      const { commit: first } = await forge.commit(wanted, call);
      await getForge().reviewer.push(wanted.branch, files);
      const listed = async (at: CommitId) =>
        (await forge.listFiles(at, call))?.filter(({ path }) => path.startsWith('listed'));
      const entry = (path: string, text: string) => ({
        path,
        blob: createHash('sha1').update(`blob ${text.length}\0${text}`).digest('hex'),
      });
      const last = await listed((await forge.head(wanted.branch, call)) ?? nowhere);
      expect(new Set(last)).toEqual(new Set(Object.entries(files).map(([path, text]) => entry(path, text))));
      expect(await listed(first)).toEqual([entry('listed/a.sops.yaml', 'x: 0\n')]);
      expect(await listed(nowhere)).toBeUndefined();
    });

    test('reads a file of more than a megabyte only on request', async () => {
      const [path, text] = [RepoPath.parse('vendor/crds.yaml'), '# a long line\n'.repeat(80_000)];
      const { commit } = await forge.commit(await change('large', [put(path, text)]), call);
      await expect(forge.readFile(path, commit, call)).rejects.toMatchObject({ code: 'forge-unexpected' });
      expect((await forge.readFile(path, commit, call, 'large'))?.length).toBe(text.length);
    });

    test('commits several files at once, and finds that commit again', async () => {
      const wanted = await change('several', [
        put('apps/several/new.yaml', 'text: "ü, 日本 and $VAR"\n'),
        put('README.md', 'changed by several\n'),
        drop('apps/b.yaml'),
      ]);
      const made = await forge.commit(wanted, call);
      expect(made.created).toBe(true);
      expect(await forge.head(wanted.branch, call)).toBe(made.commit);
      expect(await forge.commit(wanted, call)).toEqual({ commit: made.commit, created: false });
      expect(await forge.readFile(RepoPath.parse('apps/several/new.yaml'), made.commit, call)).toBe(
        'text: "ü, 日本 and $VAR"\n',
      );
      expect(await forge.readFile(RepoPath.parse('apps/b.yaml'), made.commit, call)).toBeUndefined();
      expect(await forge.readFile(RepoPath.parse('apps/b.yaml'), wanted.parent, call)).toBe('b: 1\n');
      expect(await forge.isDescendant({ ancestor: wanted.parent, of: made.commit }, call)).toBe(true);
      expect(await forge.isDescendant({ ancestor: made.commit, of: wanted.parent }, call)).toBe(false);
      expect(await forge.isDescendant({ ancestor: made.commit, of: made.commit }, call)).toBe(true);
      expect(await forge.isDescendant({ ancestor: nowhere, of: made.commit }, call)).toBe(false);
    });

    test('never overwrites existing commits on the branch', async () => {
      const wanted = await change('taken', [put('apps/taken.yaml', 'x: 1\n')]);
      const made = await forge.commit(wanted, call);
      const other = { ...wanted, files: [put('apps/taken.yaml', 'x: 2\n')] };
      await expect(forge.commit(other, call)).rejects.toEqual(refused('forge-conflict'));
      const more = { ...wanted, files: [...wanted.files, put('apps/taken-2.yaml', 'x: 1\n')] };
      await expect(forge.commit(more, call)).rejects.toEqual(refused('forge-conflict'));
      await getForge().reviewer.push(wanted.branch, { 'apps/taken-3.yaml': 'x: 3\n' });
      await expect(forge.commit(wanted, call)).rejects.toEqual(refused('forge-conflict'));
      expect(
        await forge.isDescendant(
          { ancestor: made.commit, of: (await forge.head(wanted.branch, call)) ?? nowhere },
          call,
        ),
      ).toBe(true);
    });

    test('resumes if only the branch was created', async () => {
      const wanted = await change('half', [put('apps/half.yaml', 'x: 1\n')]);
      const first = await forge.commit({ ...wanted, branch: branchOf('half-0') }, call);
      // Commits on top of the branch's newest commit.
      const next = {
        ...wanted,
        branch: branchOf('half-0'),
        parent: first.commit,
        files: [put('apps/half.yaml', 'x: 2\n')],
      };
      const second = await forge.commit(next, call);
      expect(second.created).toBe(true);
      expect(await forge.isDescendant({ ancestor: first.commit, of: second.commit }, call)).toBe(true);
    });

    test('creates no commit if nothing would change', async () => {
      const wanted = await change('same', [put('apps/a.yaml', 'a: 1\n')]);
      await expect(forge.commit(wanted, call)).rejects.toEqual(refused('forge-conflict'));
      expect(await forge.head(wanted.branch, call)).toBeUndefined();
    });

    test('opens a pull request once, and finds it by its branch', async () => {
      const opened = await propose('once', [put('apps/once.yaml', 'x: 1\n')]);
      expect(opened).toMatchObject({
        title: 'Add once',
        body: 'Why.',
        branch: branchOf('once'),
        base: forge.base,
        state: 'open',
        author: getForge().botLogin,
        head: await forge.head(branchOf('once'), call),
        labels: ['chatelaine'],
      });
      expect(opened.mergeCommit).toBeUndefined();
      const again = await forge.openProposal(
        { branch: opened.branch, title: 'Other', body: '', labels: ['more'] },
        call,
      );
      expect(again).toMatchObject({ number: opened.number, title: 'Add once' });
      expect(again.labels.toSorted()).toEqual(['chatelaine', 'more']);
      expect((await forge.findProposals(opened.branch, call)).map(({ number }) => number)).toEqual([
        opened.number,
      ]);
      expect(await forge.findProposals(branchOf('onc'), call)).toEqual([]);
    });

    test('opens a pull request whose label can’t be created, and finds it again', async () => {
      await forge.commit(await change('unlabelled', [put('apps/unlabelled.yaml', 'x: 1\n')]), call);
      const branch = branchOf('unlabelled');
      const { gitHost, close } = getForge().connect('unlabelled');
      const proposal = { branch, title: 'Add it', body: '', labels: ['of nobody'] };
      const first = await gitHost.openProposal(proposal, call);
      opened.add(first.number);
      expect(first).toMatchObject({ state: 'open', labels: [] });
      expect(await gitHost.openProposal(proposal, call)).toMatchObject({ number: first.number });
      expect(await gitHost.findProposals(branch, call)).toMatchObject([{ number: first.number }]);
      await close();
    });

    test('finds a pull request that a person opened from their own branch, in any state', async () => {
      const branch = branchOf('theirs');
      expect(await forge.newestProposal(branch, call)).toBeUndefined();
      await forge.commit(await change('theirs', [put('apps/theirs.yaml', 'x: 1\n')]), call);
      expect(await forge.newestProposal(branch, call)).toBeUndefined();
      const { reviewer } = getForge();
      const number = await reviewer.open(branch, 'Of a person');
      const found = { number, branch, state: 'open', author: reviewer.login, title: 'Of a person' };
      expect(await forge.newestProposal(branch, call)).toMatchObject(found);
      await forge.closeProposal(number, call);
      expect(await forge.newestProposal(branch, call)).toMatchObject({ ...found, state: 'closed' });
    });

    test('opens no pull request without a branch or without changes', async () => {
      const wanted = { branch: branchOf('nothing'), title: 'x', body: '' };
      await expect(forge.openProposal(wanted, call)).rejects.toEqual(refused('forge-missing'));
      const done = await propose('done', [put('apps/done.yaml', 'x: 1\n')]);
      await merge(done.number, 'merge');
      const repeated = { branch: done.branch, title: 'x', body: '' };
      await expect(forge.openProposal(repeated, call)).rejects.toEqual(refused('forge-conflict'));
    });

    test('lists the files of a pull request before and after its merge', async () => {
      const paths = ['apps/listed/a.yaml', 'apps/listed/b.yaml'];
      const { number } = await propose(
        'listed',
        paths.map((path) => put(path, `name: ${path}\n`)),
      );
      const listed = async () => (await forge.changedFiles(number, call)).toSorted();
      await expect.poll(listed).toEqual(paths);
      await merge(number, 'squash');
      expect(await listed()).toEqual(paths);
    });

    test('comments once', async () => {
      const { number } = await propose('comment', [put('apps/comment.yaml', 'x: 1\n')]);
      const before = await forge.proposal(number, call);
      for (const text of ['First words', 'Other words']) {
        await forge.comment(number, { mark: 'notice-14', text }, call);
      }
      await forge.comment(number, { mark: 'notice-15', text: 'Later' }, call);
      expect((await forge.proposal(number, call)).body).toBe(before.body);
    });

    test('accepts an approval comment after the merge, unless it was edited', async () => {
      const { reviewer } = getForge();
      const { number, head } = await propose('late', [put('apps/late.yaml', 'x: 1\n')]);
      await merge(number, 'squash');
      await reviewer.comment(number, 'Looks good');
      expect(await forge.commentedApprovals(number, call)).toEqual([]);
      await reviewer.comment(number, `/approve ${head}`);
      expect(await forge.commentedApprovals(number, call)).toMatchObject([
        { by: reviewer.login, verdict: 'approved', commit: head },
      ]);
      // Gitea records edit times in whole seconds, and ignores an edit that changes nothing.
      let text = `/approve ${head}`;
      await soon('the comment to count as edited', async () => {
        text += ' ';
        await reviewer.editComment(number, text);
        return (await forge.commentedApprovals(number, call)).length === 0;
      });
    });

    test('reports who pushed each commit, also after the merge', async () => {
      const { reviewer } = getForge();
      const { number, branch, head: before } = await propose('pushes', [put('apps/pushes.yaml', 'x: 1\n')]);
      await reviewer.push(branch, { 'apps/pushes.yaml': 'x: 2\n' });
      const push = { by: reviewer.login, before, after: await forge.head(branch, call) };
      await soon(
        'the push to be recorded',
        async () => (await forge.pushes(number, call)).at(-1)?.after === push.after,
      );
      await merge(number, 'squash');
      await forge.deleteBranch(branch, call);
      expect((await forge.pushes(number, call)).at(-1)).toEqual(push);
    });

    test('reports that the token can merge and push without branch protection', async () => {
      const found = await adapter.inspector().inspect(call);
      expect(found.map(({ what }) => what)).toContain(
        'the bot can push directly to main, and merge pull requests',
      );
    });

    test('closes the pull request and deletes the branch, and reports both afterwards', async () => {
      const { number, branch, head } = await propose('closed', [put('apps/closed.yaml', 'x: 1\n')]);
      for (const _ of [1, 2]) {
        const closed = await forge.closeProposal(number, call);
        expect(closed).toMatchObject({ state: 'closed', head, endedAt: expect.any(String) });
        expect(closed.mergeCommit).toBeUndefined();
      }
      await forge.deleteBranch(branch, call);
      await forge.deleteBranch(branch, call);
      expect(await forge.head(branch, call)).toBeUndefined();
      expect(await forge.findProposals(branch, call)).toMatchObject([
        { number, branch, state: 'closed', head },
      ]);
      await expect(forge.deleteBranch(forge.base, call)).rejects.toEqual(refused('forge-conflict'));
      await expect(forge.proposal(999_999, call)).rejects.toEqual(refused('forge-missing'));
    });

    test.each(['merge', 'squash', 'rebase'] as const)(
      'reports the resulting commit after a %s',
      async (method) => {
        const start = await baseHead();
        const { number, head, branch } = await propose(`by-${method}`, [
          put(`apps/${method}.yaml`, 'x: 1\n'),
        ]);
        // Move the base first, so that no merge method results in the proposed commit itself.
        await getForge().reviewer.push(forge.base, { [`apps/moved-${method}.yaml`]: 'x: 1\n' });
        await merge(number, method);
        const merged = await soon(`proposal ${number} to be merged`, async () => {
          const now = await forge.proposal(number, call);
          return now.state === 'merged' && now;
        });
        expect(merged).toMatchObject({
          head,
          mergedBy: getForge().reviewer.login,
          endedAt: expect.any(String),
        });
        const base = await baseHead();
        const held = merged.mergeCommit ?? nowhere;
        expect(await forge.isDescendant({ ancestor: held, of: base }, call)).toBe(true);
        expect(await forge.isDescendant({ ancestor: head, of: base }, call)).toBe(method === 'merge');
        expect(await forge.readFile(RepoPath.parse(`apps/${method}.yaml`), held, call)).toBe('x: 1\n');
        const before = merged.beforeMerge ?? expect.fail('no commit from before the merge');
        expect(await forge.isDescendant({ ancestor: start, of: before }, call)).toBe(true);
        expect(await forge.readFile(RepoPath.parse(`apps/${method}.yaml`), before, call)).toBeUndefined();
        expect(await forge.closeProposal(number, call)).toMatchObject({ state: 'merged' });
        // Threat: an approved commit is put back onto the branch after another one was merged.
        await getForge().reviewer.push(branch, { [`apps/after-${method}.yaml`]: 'x: 1\n' });
        expect(await forge.proposal(number, call)).toMatchObject({ state: 'merged', head });
        // The proposed commit can be compared with the merged one, even after its branch is
        // deleted.
        await forge.deleteBranch(branch, call);
        expect(await forge.readFile(RepoPath.parse(`apps/${method}.yaml`), head, call)).toBe('x: 1\n');
      },
    );

    test('detects whether there is a conflict with the base', async () => {
      const clean = await propose('clean', [put('apps/clean.yaml', 'x: 1\n')]);
      const torn = await propose('torn', [put('apps/a.yaml', 'a: ours\n')]);
      const mergeBase = (await forge.info(call)).host === 'gitea' ? await baseHead() : undefined;
      await getForge().reviewer.push(forge.base, { 'apps/a.yaml': 'a: theirs\n' });
      const becomes = (number: number, mergeable: string): Promise<unknown> =>
        soon(
          `proposal ${number} to be mergeable: ${mergeable}`,
          async () => (await forge.proposal(number, call)).mergeable === mergeable,
        );
      await becomes(torn.number, 'no');
      await becomes(clean.number, 'yes');
      await becomes(torn.number, 'no');
      await expect(getForge().reviewer.merge(torn.number, 'merge')).rejects.toThrow();
      expect(await forge.proposal(torn.number, call)).toMatchObject({ state: 'open', mergeBase });
    });

    test('reports the author, verdict and commit of each review, and derives the approver', async () => {
      const { reviewer } = getForge();
      const { number, branch, head } = await propose('reviewed', [put('apps/reviewed.yaml', 'x: 1\n')]);
      const people = new Map([
        ['U1', ['somebody']],
        ['U2', [reviewer.login]],
      ]);
      const judge = async (id = 'U1') => {
        const proposal = await forge.proposal(number, call);
        const status = await readApproval(
          forge,
          {
            proposal,
            file: RepoPath.parse('apps/reviewed.yaml'),
            requester: { id, surface: 'slack' },
            people,
          },
          call,
        );
        await showApproval(forge, proposal.head, status, call);
        return status;
      };
      expect((await judge()).state).toBe('pending');
      await reviewer.review(number, 'comment');
      await reviewer.review(number, 'approve');
      expect(await forge.reviews(number, call)).toMatchObject([
        { by: reviewer.login, verdict: 'commented', commit: head },
        { by: reviewer.login, verdict: 'approved', commit: head },
      ]);
      expect((await judge('U2')).state).toBe('pending');
      expect((await judge()).state).toBe('success');
      expect(await statusOf(head, approvalContext)).toMatchObject({
        state: 'success',
        by: getForge().botLogin,
      });

      await reviewer.push(branch, { 'apps/reviewed.yaml': 'x: 2\n' });
      const next = await soon('the new commit to be seen', async () => {
        const now = await forge.proposal(number, call);
        return now.head !== head && now.head;
      });
      expect((await judge()).state).toBe('pending');
      expect(await statusOf(next, approvalContext)).toMatchObject({ state: 'pending' });
      expect(await statusOf(head, approvalContext)).toMatchObject({ state: 'success' });
      await reviewer.review(number, 'request-changes');
      expect((await forge.reviews(number, call)).at(-1)).toMatchObject({
        verdict: 'changes-requested',
        commit: next,
      });
    });

    test('sets a status once, and again if someone else has set it', async () => {
      const { commit } = await forge.commit(
        await change('status', [put('apps/status.yaml', 'x: 1\n')]),
        call,
      );
      const context = 'chatelaine/second-person';
      const status = {
        context,
        state: 'pending',
        description: `é${'x'.repeat(200)}`,
        url: 'https://example.org/1',
      } as const;
      expect(await statusOf(commit, context)).toBeUndefined();
      await forge.setStatus(commit, status, call);
      await forge.setStatus(commit, status, call);
      const bot = getForge().botLogin;
      expect(await statusOf(commit, context)).toMatchObject({
        context,
        state: 'pending',
        description: `é${'x'.repeat(138)}…`,
        url: 'https://example.org/1',
        by: bot,
      });
      await getForge().reviewer.setStatus(commit, context, 'success');
      await getForge().reviewer.setStatus(commit, 'other', 'failure');
      expect(await statusOf(commit, context)).toMatchObject({
        state: 'success',
        by: getForge().reviewer.login,
      });
      await forge.setStatus(commit, status, call);
      expect(await statusOf(commit, context)).toMatchObject({ state: 'pending', by: bot });
    });

    test('reports a missing permission and an unknown token', async () => {
      const wanted = await change('denied', [put('apps/denied.yaml', 'x: 1\n')]);
      const { number, head, branch } = await propose('denied-2', [put('apps/denied-2.yaml', 'x: 1\n')]);
      const reader = getForge().connect('reader');
      const attempts: readonly (() => Promise<unknown>)[] = [
        () => reader.gitHost.commit(wanted, call),
        () => reader.gitHost.closeProposal(number, call),
        () => reader.gitHost.setStatus(head, { context: 'c', state: 'success', description: '' }, call),
        () => reader.gitHost.deleteBranch(branch, call),
      ];
      for (const attempt of attempts) {
        await expect(attempt()).rejects.toMatchObject({
          code: 'forge-denied',
          problem: expect.stringMatching(/^the bot’s token is missing a required permission \(\S/),
        });
      }
      await reader.close();
      expect(await forge.proposal(number, call)).toMatchObject({ state: 'open' });
      const stranger = getForge().connect('unknown');
      await expect(stranger.gitHost.info(call)).rejects.toMatchObject({
        code: 'forge-denied',
        problem: 'the bot’s Git token is invalid or has expired',
      });
      await stranger.close();
    });

    test('reports that the repository is archived, and can still read it', async () => {
      const wanted = await change('archived', [put('apps/archived.yaml', 'x: 1\n')]);
      const { number, branch, head } = await propose('archived-2', [put('apps/archived-2.yaml', 'x: 1\n')]);
      await getForge().setArchived(true);
      try {
        await expect(forge.commit(wanted, call)).rejects.toEqual(refused('forge-archived'));
        await expect(forge.deleteBranch(branch, call)).rejects.toEqual(refused('forge-archived'));
        expect(await forge.proposal(number, call)).toMatchObject({ state: 'open', head });
        // Gitea can close pull requests in an archived repository, but GitHub can't.
        const closing = forge.closeProposal(number, call);
        await (getForge().closesInArchive
          ? expect(closing).resolves.toMatchObject({ state: 'closed', head })
          : expect(closing).rejects.toEqual(refused('forge-archived')));
        const fresh = getForge().connect('bot');
        expect(await fresh.gitHost.info(call)).toMatchObject({ archived: true });
        await fresh.close();
      } finally {
        await getForge().setArchived(false);
      }
    });
  });
}
