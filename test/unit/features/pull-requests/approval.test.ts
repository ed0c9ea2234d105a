import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { BranchName, RepoPath } from '../../../../src/core/names/git.ts';
import { CommitId } from '../../../../src/core/names/names.ts';
import {
  approvalContext,
  type Proposal,
  type RepositoryInfo,
  type Review,
} from '../../../../src/core/ports/git-host.ts';
import {
  type Approval,
  evaluateApproval,
  readApproval,
} from '../../../../src/features/pull-requests/approval.ts';
import { findApprovers } from '../../../../src/features/pull-requests/approvers.ts';

const head = CommitId.parse('a'.repeat(40));
const earlier = CommitId.parse('b'.repeat(40));
const people = new Map([
  ['U1', ['ann', 'ann-work']],
  ['U2', ['ben']],
  ['U3', ['cy', 'shared']],
  ['U4', ['dee', 'shared']],
]);

function approved(by: string, commit: CommitId = head, at = '2026-01-01T00:00:00Z'): Review {
  return { by, verdict: 'approved', commit, at };
}

function judge(reviews: readonly Review[], more: Partial<Approval> = {}) {
  return evaluateApproval({
    requester: { id: 'U1', surface: 'slack' },
    people,
    bot: 'chatelaine[bot]',
    proposal: { author: 'chatelaine[bot]', head },
    reviews,
    ...more,
  });
}

const later = '2026-01-02T00:00:00Z';
const terminal = { requester: { id: 'terminal', surface: 'terminal' } } as const;

describe('approval by a second person', () => {
  test.each<readonly [string, readonly Review[], Partial<Approval>, string]>([
    ['nobody has looked', [], {}, 'needs approval from someone other than the requester'],
    [
      'the requester approved by another account',
      [approved('Ann-Work')],
      {},
      'still needs an approval. The existing review doesn’t count, because Ann-Work requested the change',
    ],
    [
      'an account is nobody’s',
      [approved('zoe')],
      {},
      'still needs an approval. The existing review doesn’t count, because zoe is not listed in git.people',
    ],
    [
      'the bot approved its own',
      [approved('Chatelaine[bot]')],
      { people: new Map([['U9', ['chatelaine[bot]']]]) },
      'still needs an approval. The existing review doesn’t count, because Chatelaine[bot] opened the pull request',
    ],
    [
      'another commit was approved',
      [approved('ben', earlier)],
      {},
      'needs a new approval, because ben approved an earlier commit. The latest commit is aaaaaaaa',
    ],
    [
      'the requester shares the account',
      [approved('shared')],
      { requester: { id: 'U3', surface: 'slack' } },
      'still needs an approval. The existing review doesn’t count, because shared requested the change',
    ],
    [
      'a terminal asked and nobody has looked',
      [],
      terminal,
      'needs two approvals because it was requested from a terminal',
    ],
    [
      'a terminal asked and one person approved',
      [approved('ann'), approved('ann-work')],
      terminal,
      'needs a second approval because it was requested from a terminal',
    ],
    [
      'a terminal asked and two accounts may be one person’s',
      [approved('shared'), approved('cy')],
      terminal,
      'needs a second approval because it was requested from a terminal',
    ],
  ])('is missing if %s', (_what, reviews, more, description) => {
    expect(judge(reviews, more)).toEqual({
      context: approvalContext,
      state: 'pending',
      description,
      isUnreviewed: reviews.length === 0 ? true : undefined,
    });
  });

  test('exists once someone else has approved this exact commit', () => {
    expect(judge([approved('BEN')])).toEqual({
      approvers: [['U2']],
      context: approvalContext,
      state: 'success',
      description: 'approved by BEN',
    });
    expect(judge([approved('ann'), approved('ben')], terminal).description).toBe('approved by ann and ben');
    expect(judge([approved('ben')], { requester: { id: 'U9', surface: 'slack' } }).state).toBe('success');
  });

  test("depends on each reviewer's latest verdict, and ignores comments", () => {
    const said = (verdict: Review['verdict']): Review => ({ by: 'ben', verdict, commit: head, at: later });
    expect(judge([approved('ben'), said('commented')]).state).toBe('success');
    expect(judge([said('changes-requested'), approved('ben')]).state).toBe('pending');
    expect(judge([approved('ben'), said('dismissed')]).state).toBe('pending');
    expect(judge([said('dismissed'), approved('ben', head, '2026-01-03T00:00:00Z')]).state).toBe('success');
  });

  const logins = ['ann', 'ann-work', 'ben', 'cy', 'dee', 'shared', 'zoe', 'chatelaine[bot]'];
  const review = fc.record({
    by: fc.constantFrom(...logins).chain((name) => fc.constantFrom(name, name.toUpperCase())),
    verdict: fc.constantFrom<Review['verdict'][]>('approved', 'changes-requested', 'commented', 'dismissed'),
    commit: fc.constantFrom(head, earlier),
    at: fc.integer({ min: 0, max: 30 }).map((day) => new Date(day * 86_400_000).toISOString()),
  });
  const requester = fc.constantFrom('U1', 'U2', 'U3', 'U4', 'U9');

  test('never comes from the requester, an unknown account, the bot, or a review of another commit', async () => {
    await fc.assert(
      fc.property(fc.array(review, { maxLength: 12 }), requester, (reviews, id) => {
        if (judge(reviews, { requester: { id, surface: 'slack' } }).state !== 'success') return;
        const own = people.get(id) ?? [];
        const mapped = [...people.values()].flat();
        const able = reviews.filter(
          ({ by, verdict, commit }) =>
            verdict === 'approved' &&
            commit === head &&
            mapped.includes(by.toLowerCase()) &&
            !own.includes(by.toLowerCase()),
        );
        expect(able).not.toEqual([]);
      }),
    );
  });

  test('is missing again after a new commit, and when all approvals are dismissed', async () => {
    await fc.assert(
      fc.property(fc.array(review, { maxLength: 12 }), requester, (reviews, id) => {
        const more = { requester: { id, surface: 'slack' } } as const;
        const next = CommitId.parse('c'.repeat(40));
        const proposal = { author: 'chatelaine[bot]', head: next };
        expect(judge(reviews, { ...more, proposal }).state).toBe('pending');
        const end = new Date(40 * 86_400_000).toISOString();
        const dismissed = logins.map((by): Review => ({ by, verdict: 'dismissed', commit: head, at: end }));
        expect(judge([...reviews, ...dismissed], more).state).toBe('pending');
      }),
    );
  });

  test("exists if someone else's latest verdict approves, regardless of earlier ones", async () => {
    await fc.assert(
      fc.property(fc.array(review, { maxLength: 12 }), fc.constantFrom('U1', 'U3', 'U9'), (reviews, id) => {
        const last = approved('ben', head, new Date(40 * 86_400_000).toISOString());
        expect(judge([...reviews, last], { requester: { id, surface: 'slack' } }).state).toBe('success');
      }),
    );
  });

  test("does not depend on the order of the host's response", async () => {
    const distinct = fc.uniqueArray(review, { maxLength: 8, selector: ({ at }) => at });
    await fc.assert(
      fc.property(distinct, (reviews) => {
        expect(judge(reviews.toReversed()).state).toBe(judge(reviews).state);
      }),
    );
  });
});

describe('a merge by someone else counts as approval', () => {
  const mergeCommit = CommitId.parse('c'.repeat(40));
  const queue = 'github-merge-queue[bot]';
  const file = RepoPath.parse('app/externalsecret.yaml');
  const call = { signal: new AbortController().signal, requestId: 'r' };
  test.each<readonly [string, Partial<Proposal>, { merged?: string; isMergerGuessed?: boolean }, string]>([
    ['what the bot has pushed', {}, {}, 'success'],
    ['nothing if somebody pushed over it', { head: earlier }, {}, 'pending'],
    [
      'nothing if it left the file otherwise: it came in another pull request',
      {},
      { merged: 'else' },
      'pending',
    ],
    ['nothing if GitHub only found the commits in the base', { mergeCommit: head }, {}, 'pending'],
    ['nothing if Gitea guesses who merged', {}, { isMergerGuessed: true }, 'pending'],
    ['nothing if a merge queue did it', { mergedBy: queue }, {}, 'pending'],
  ])('%s', async (_what, change, { merged = 'text', isMergerGuessed = false }, state) => {
    const proposal = {
      number: 1,
      url: '',
      title: '',
      body: '',
      branch: BranchName.parse('chatelaine/x'),
      base: BranchName.parse('main'),
      state: 'merged' as const,
      author: 'chatelaine[bot]',
      labels: [],
      head,
      mergeable: 'unknown' as const,
      mergeCommit,
      mergedBy: 'ben',
      createdAt: later,
      updatedAt: later,
      ...change,
    };
    const host = {
      info: async () => ({ host: 'github', bot: 'chatelaine[bot]', isMergerGuessed }) as RepositoryInfo,
      reviews: async () => [],
      commentedApprovals: async () => [],
      readFile: async (_path: RepoPath, at: CommitId) => (at === mergeCommit ? merged : 'text'),
    };
    const source = {
      proposal,
      pushed: head,
      file,
      requester: { id: 'U1', surface: 'slack' as const },
      people: new Map([...people, ['U9', [queue]]]),
    };
    expect((await readApproval(host, source, call)).state).toBe(state);
  });
});

describe('the requested approver', () => {
  const asker = { id: 'U1' };
  const others = ['U2', 'U3', 'U4'];
  const several = new Map([...people, ['U5', ['eve']]]);
  const approval = 'second-person' as const;

  test.each([
    ['everybody else', { people }, others],
    [
      'nobody whose every account is the requester’s, too',
      {
        people: new Map([
          ['U1', ['a']],
          ['U2', ['A']],
        ]),
      },
      [],
    ],
    ['nobody where merging counts as approval', { people, approval: 'anybody' as const }, undefined],
    ['no list of more than three people', { people: several }, undefined],
    [
      'the largest group that has only people who can',
      {
        people: several,
        groups: {
          few: ['U2'],
          admins: ['U1', ...others, 'U5'],
          all: ['U2', 'U3', 'U4', 'U5', 'U9'],
          me: ['U1'],
        },
      },
      'admins',
    ],
  ])('is %s', (_who, gitops, expected) => {
    expect(findApprovers({ approval, ...gitops }, asker)).toEqual(expected);
  });
});
