import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { connectGit } from '../../src/adapters/clients/git/connect.ts';
import { systemClock } from '../../src/core/clock.ts';
import { BranchName, RepositoryName } from '../../src/core/names/git.ts';
import { gitPermissions } from '../../src/core/ports/git-permissions.ts';
import { git } from './servers/bare-repository.ts';
import { type ForgeAccount, type Gitea, startGitea, withToken } from './servers/gitea.ts';
import { whyNot } from './servers/locate.ts';
import { openProcesses, type Processes } from './servers/processes.ts';
import { until } from './servers/until.ts';

const missing = await whyNot('gitea');
const call = { signal: new AbortController().signal, requestId: 'r-protection' };
const patiently = { deadlineMs: 60_000, pollMs: 300 };
let processes: Processes;
let gitea: Gitea;
/** The bot's account, with the documented scopes. */
let bot: ForgeAccount;
let count = 0;

const adminsPush = { enable_push: true, enable_push_whitelist: true, push_whitelist_usernames: ['owner'] };
const adminsMerge = { enable_merge_whitelist: true, merge_whitelist_usernames: ['owner'] };

/** Creates a repository that the bot and the reviewer can write to, with this protection for `main`. */
async function openRepository(protection: object) {
  const { admin, reviewer } = gitea;
  const name = `cluster-${++count}`;
  const repository = RepositoryName.parse(`${admin.name}/${name}`);
  const at = `repos/${repository}`;
  await admin.need('POST', 'user/repos', { name, private: true, auto_init: true, default_branch: 'main' });
  for (const each of [bot, reviewer])
    await admin.need('PUT', `${at}/collaborators/${each.name}`, { permission: 'write' });
  await admin.need('POST', `${at}/branch_protections`, { rule_name: 'main', ...protection });
  const adapter = connectGit({
    host: 'gitea',
    address: gitea.address,
    repository,
    base: BranchName.parse('main'),
    label: 'chatelaine',
    people: new Map(),
    auth: { kind: 'token', read: () => bot.token },
    clock: systemClock,
    version: '0',
  });
  onTestFinished(() => adapter.close());
  const push = (as: ForgeAccount, branch: string, more = {}) =>
    as.call('POST', `${at}/contents/file-${++count}`, {
      branch,
      content: btoa('x\n'),
      message: 'Add',
      ...more,
    });
  return {
    at,
    url: `${gitea.address}/${repository}.git`,
    push,
    /** Opens the pull request from the branch `change`, and returns its commit. */
    async propose(as: ForgeAccount) {
      const { body } = await push(as, 'main', { new_branch: 'change' });
      await as.need('POST', `${at}/pulls`, { head: 'change', base: 'main', title: 'Change' });
      return body.commit.sha;
    },
    approve: async (as: ForgeAccount, commit: string) =>
      (await as.call('POST', `${at}/pulls/1/reviews`, { event: 'APPROVED', commit_id: commit })).status,
    /** Returns `merged`, or Gitea's reason. Gitea asks to try again while it checks for conflicts. */
    merge: (as: ForgeAccount) =>
      until(
        async () => {
          const { status, body } = await as.call('POST', `${at}/pulls/1/merge`, { Do: 'merge' });
          return status === 200 ? 'merged' : !/again later/i.test(body.message) && body.message;
        },
        { what: 'an answer to the merge', ...patiently },
      ),
    /** Waits until the record of pushes ends with this commit. */
    pushesUpTo: (commit: string) =>
      until(
        async () => {
          const pushes = await adapter.gitHost.pushes(1, call);
          return pushes.at(-1)?.after === commit && pushes;
        },
        { what: 'the push to be recorded', ...patiently },
      ),
    doctor: async () =>
      (await adapter.inspector().inspect(call))
        .filter(({ state }) => state !== 'ok')
        .map(({ state, what }) => `${state}: ${what}`),
  };
}

/** The bot's token adds a commit to the reviewer's pull request, and approves it. */
async function takeOver(repository) {
  await repository.propose(gitea.reviewer);
  const { status, body } = await repository.push(bot, 'change');
  expect(status).toBe(201);
  await repository.pushesUpTo(body.commit.sha);
  expect(await repository.approve(bot, body.commit.sha)).toBe(200);
  return body.commit.sha;
}

describe.skipIf(missing !== false)('on a real Gitea', () => {
  beforeAll(async () => {
    processes = await openProcesses();
    gitea = await startGitea(processes);
    bot = await gitea.narrow(gitea.bot, gitPermissions.gitea);
  });
  afterAll(() => processes?.stop());

  describe('with the documented protection, the bot’s token', () => {
    test('can’t push or merge, but a sole admin can', async () => {
      const repository = await openRepository({ ...adminsPush, ...adminsMerge });
      expect(await repository.doctor()).toEqual([]);
      expect((await repository.push(bot, 'main')).status).toBe(403);
      await repository.propose(bot);
      expect(await repository.merge(bot)).toMatch(/not allowed to merge/i);
      expect(await repository.merge(gitea.admin)).toBe('merged');
      expect((await repository.push(gitea.admin, 'main')).status).toBe(201);
    });

    test('can push to someone else’s pull request and approve it, but can’t merge it', async () => {
      const repository = await openRepository({ ...adminsPush, ...adminsMerge });
      await takeOver(repository);
      expect(await repository.merge(bot)).toMatch(/not allowed to merge/i);
    });
  });

  describe('without a merge allowlist, the bot’s token', () => {
    const note = 'note: the bot’s token can merge pull requests into main';

    test('merges its own pull request, and the doctor notes that', async () => {
      const repository = await openRepository(adminsPush);
      expect(await repository.doctor()).toEqual([note]);
      await repository.propose(bot);
      expect(await repository.merge(bot)).toBe('merged');
    });

    test('gets a warning from the doctor if it can push too', async () => {
      const repository = await openRepository({ enable_push: true });
      expect(await repository.doctor()).toEqual([
        'warning: the bot can push directly to main, and merge pull requests',
      ]);
    });

    test('gets past a required approval with someone else’s pull request', async () => {
      const repository = await openRepository({ ...adminsPush, required_approvals: 1 });
      expect(await repository.doctor()).toEqual([`${note} once they are approved`]);
      await takeOver(repository);
      expect(await repository.merge(bot)).toBe('merged');
    });

    test('needs a person’s approval of the last commit if approvals have an allowlist', async () => {
      const repository = await openRepository({
        ...adminsPush,
        required_approvals: 1,
        enable_approvals_whitelist: true,
        approvals_whitelist_username: ['owner'],
        dismiss_stale_approvals: true,
      });
      await repository.approve(gitea.admin, await takeOver(repository));
      const { sha } = (await repository.push(bot, 'change')).body.commit;
      await repository.pushesUpTo(sha);
      await repository.approve(bot, sha);
      expect(await repository.merge(bot)).toMatch(/approvals/i);
      await repository.approve(gitea.admin, sha);
      expect(await repository.merge(bot)).toBe('merged');
    });
  });

  describe('the record of pushes', () => {
    test('names the account that pushed, whatever the commit says, and can’t be edited', async () => {
      const { reviewer } = gitea;
      const repository = await openRepository(adminsPush);
      const before = await repository.propose(bot);
      const owner = { name: 'owner', email: 'owner@example.org' };
      const { commit } = (await repository.push(reviewer, 'change', { author: owner, committer: owner }))
        .body;
      expect(commit.author.email).toBe(owner.email);
      await repository.pushesUpTo(commit.sha);
      const entry = (await reviewer.need('GET', `${repository.at}/issues/1/timeline`)).at(-1);
      await reviewer.call('PATCH', `${repository.at}/issues/comments/${entry.id}`, { body: '{}' });
      await reviewer.call('DELETE', `${repository.at}/issues/comments/${entry.id}`);
      expect((await repository.pushesUpTo(commit.sha)).at(-1)).toEqual({
        by: 'reviewer',
        before,
        after: commit.sha,
      });
    });

    test('follows an update from the base branch, and starts again at a force-push', async () => {
      const { admin, reviewer } = gitea;
      const repository = await openRepository(adminsPush);
      const first = await repository.propose(bot);
      await repository.push(admin, 'main');
      await admin.need('POST', `${repository.at}/pulls/1/update`);
      const updated = (await admin.need('GET', `${repository.at}/branches/change`)).commit.id;
      expect((await repository.pushesUpTo(updated)).at(-1)).toEqual({
        by: 'owner',
        before: first,
        after: updated,
      });
      const clone = join(processes.folder, 'clone.git');
      const token = withToken(reviewer.token);
      await git(['clone', '--quiet', '--bare', repository.url, clone], '', token);
      await git(
        ['--git-dir', clone, 'push', '--quiet', '--force', 'origin', `${first}:refs/heads/change`],
        '',
        token,
      );
      expect(await repository.pushesUpTo(first)).toEqual([{ by: 'reviewer', before: updated, after: first }]);
    });

    test('still follows an update from the base branch after the merge', async () => {
      const { admin } = gitea;
      const repository = await openRepository(adminsPush);
      const before = await repository.propose(bot);
      await repository.push(admin, 'main');
      await admin.need('POST', `${repository.at}/pulls/1/update`);
      const after = (await admin.need('GET', `${repository.at}/branches/change`)).commit.id;
      await repository.pushesUpTo(after);
      expect(await repository.merge(admin)).toBe('merged');
      await bot.need('DELETE', `${repository.at}/branches/change`);
      expect((await repository.pushesUpTo(after)).at(-1)).toEqual({ by: 'owner', before, after });
    });

    test('doesn’t attribute an unrecorded push to the next account that pushes', async () => {
      const { admin, reviewer } = gitea;
      const repository = await openRepository(adminsPush);
      await repository.propose(bot);
      await reviewer.need('PATCH', `${repository.at}/pulls/1`, { state: 'closed' });
      const before = (await repository.push(reviewer, 'change')).body.commit.sha;
      await reviewer.need('PATCH', `${repository.at}/pulls/1`, { state: 'open' });
      const after = (await repository.push(admin, 'change')).body.commit.sha;
      expect((await repository.pushesUpTo(after)).at(-1)).toEqual({ by: 'owner', before, after });
    });
  });
});
