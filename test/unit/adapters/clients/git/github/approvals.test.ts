import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type GitHostStandIn, startGitHost } from '../../../../../../playground/git-host/stand-in.ts';
import { connectGit, type GitAdapter } from '../../../../../../src/adapters/clients/git/connect.ts';
import { headsAt } from '../../../../../../src/adapters/clients/git/github/approvals.ts';
import { systemClock } from '../../../../../../src/core/clock.ts';
import { BranchName, RepoPath, RepositoryName } from '../../../../../../src/core/names/git.ts';
import { readApproval } from '../../../../../../src/features/pull-requests/approval.ts';

const call = { signal: new AbortController().signal, requestId: 'r' };

describe('an approval that GitHub moves to a newer head', () => {
  const branch = 'chatelaine/new';
  const file = 'apps/new.yaml';
  let github: GitHostStandIn;
  let adapter: GitAdapter;

  beforeEach(async () => {
    github = await startGitHost();
    github.faults.movesApprovals = true;
    adapter = connectGit({
      host: 'github',
      address: github.url,
      repository: RepositoryName.parse(github.repository),
      base: BranchName.parse('main'),
      label: 'chatelaine',
      people: new Map(),
      auth: { kind: 'token', read: () => github.botToken },
      clock: systemClock,
      version: '0',
    });
    await github.as('ann').push(branch, { [file]: 'x: 1\n', 'apps/second.yaml': 'y: 1\n' });
    await github.as('ann').open(branch, 'New');
    github.as('ben').review(1, 'approve');
  });
  afterEach(async () => {
    await adapter.close();
    await github.close();
  });

  /** The requester merges, so only the review can count as an approval. */
  async function approvalAfterMerge() {
    await github.as('ann').merge(1);
    const source = {
      proposal: await adapter.gitHost.proposal(1, call),
      file: RepoPath.parse(file),
      requester: { id: 'U1', surface: 'slack' as const },
      people: new Map([
        ['U1', ['ann']],
        ['U2', ['ben']],
      ]),
    };
    return readApproval(adapter.gitHost, source, call);
  }

  test.each([
    ['changes the file', { [file]: 'x: 2\n' }],
    ['adds another file', { 'apps/other.yaml': 'z: 1\n' }],
    ['drops part of the change', { 'apps/second.yaml': null }],
  ])('does not count if the push %s', async (_what, files) => {
    await github.as('ann').push(branch, files);
    expect(await approvalAfterMerge()).toMatchObject({
      state: 'pending',
      description: expect.stringContaining('can’t confirm that ben reviewed commit'),
    });
  });

  test('counts after “Update branch”, which leaves the changed files identical', async () => {
    await github.as('cy').push('main', { 'apps/unrelated.yaml': 'z: 1\n' });
    await github.as('ann').updateBranch(1);
    expect((await approvalAfterMerge()).state).toBe('success');
  });

  test('counts once the reviewer has approved the new head', async () => {
    await github.as('ann').push(branch, { [file]: 'x: 2\n' });
    github.as('ben').review(1, 'approve');
    expect((await approvalAfterMerge()).state).toBe('success');
  });

  test('does not count if GitHub provides no push history', async () => {
    github.faults.noActivity = true;
    expect((await approvalAfterMerge()).state).toBe('pending');
  });
});

describe('the head of a branch at a given time', () => {
  const [none = '', first = '', second = ''] = ['0', 'a', 'b'].map((digit) => digit.repeat(40));
  const at = (seconds: number) => `2026-01-01T00:00:${seconds}Z`;
  const updates = [
    { before: second, after: none, timestamp: at(30) },
    { before: first, after: second, timestamp: at(20) },
    { before: none, after: first, timestamp: at(11) },
  ];

  test.each([
    ['is unknown before the first recorded push', 10, []],
    ['is the first commit in the second when the branch was created', 11, [first]],
    ['is the latest commit pushed before then', 21, [second]],
    ['can be either commit in the second of a push', 20, [first, second]],
    ['is unknown after the branch was deleted', 31, []],
  ])('%s', (_what, seconds, heads) => {
    expect(headsAt(updates, at(seconds))).toEqual(heads);
  });
});
