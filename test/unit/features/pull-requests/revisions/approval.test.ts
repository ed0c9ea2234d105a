import { describe, expect, test } from 'vitest';
import { approvalContext } from '../../../../../src/core/ports/git-host.ts';
import { gitHostFault } from '../../../../support/fake-git-host.ts';
import { admin, grant, mediaPerson, shell, shownText, syncPerson } from '../../../../support/harness.ts';
import { entry, openReview } from './review.ts';

const path = 'database/reporting';
const people = new Map([
  [admin.id, ['ada']],
  [mediaPerson.id, ['kim', 'kim-laptop']],
  [syncPerson.id, ['noor']],
]);
const narrow = grant(9, mediaPerson.id, ['propose'], ['media']);

/** Ada has requested a secret, and `by` has moved it to a path that Kim can't request. */
async function openEdit(by = 'kim', options = {}) {
  const review = await openReview({ people, grants: [narrow], ...options });
  review.manifest.spec.data = [entry(path, 'api-key')];
  review.push(undefined, by);
  return review;
}

const pathsWritten = (review) => Object.keys(review.written());
const headOf = (review) => review.harness.gitHost.proposals()[0].head;
const confirmation = (review) => `secret accept --pull-request 1 --commit ${headOf(review)}`;
const untilWritten = (review) => review.harness.follow(() => pathsWritten(review).length > 0);

/** Kim approves and merges. Waits until the bot has finished, or holds the merge. */
async function merge(review) {
  review.harness.gitHost.approve('kim');
  review.harness.gitHost.merge(1);
  review.apply();
  await review.harness.follow(
    () => review.card().state === 'success' || review.title().includes('merged, but'),
  );
}

async function expectHeld(review, why) {
  await merge(review);
  expect(review.title()).toContain('the edit is not approved');
  expect(review.text()).toContain(why);
  expect(pathsWritten(review)).toEqual([]);
}

describe('an approver whose grants don’t cover the edit', () => {
  test('can’t approve their own path, until someone else does', async () => {
    const review = await openEdit();
    await expectHeld(review, 'the approver pushed the edit');
    expect(review.text()).toContain(`from kv/${path}`);
    review.harness.gitHost.approveByComment('noor');
    await untilWritten(review);
    expect(pathsWritten(review)).toEqual([path]);
  });

  test('can’t approve their own namespace', async () => {
    const review = await openReview({ people, grants: [narrow], deployer: 'argocd' });
    review.manifest.metadata.namespace = 'home';
    review.push(undefined, 'kim');
    await expectHeld(review, 'the approver pushed the edit');
  });

  test('can’t hide the edit behind a second account and a later push', async () => {
    const review = await openEdit('kim-laptop');
    review.push({ 'README.md': 'Updated' }, 'ada');
    await expectHeld(review, 'the approver pushed the edit');
  });

  test('can approve someone else’s edit, also after pushing another change', async () => {
    const review = await openEdit('noor');
    review.push({ 'README.md': 'Updated' }, 'kim');
    await merge(review);
    expect(pathsWritten(review)).toEqual([path]);
  });

  test('can approve their own edit of a key', async () => {
    const review = await openReview({ people });
    review.manifest.spec.data = [entry('media/jellyseerr', 'token')];
    review.push(undefined, 'kim');
    await merge(review);
    expect(pathsWritten(review)).toEqual(['media/jellyseerr']);
  });
});

test.each([
  ['grants that cover it', { grants: [grant(9, mediaPerson.id, ['propose'], ['media'], ['database/**'])] }],
  ['git.approval: anybody', { approval: 'anybody' }],
])('an editor can approve their own edit with %s', async (_, options) => {
  const review = await openEdit('kim', options);
  await merge(review);
  expect(pathsWritten(review)).toEqual([path]);
});

test('a shared account needs the grants of all its owners', async () => {
  const grants = [grant(9, mediaPerson.id, ['propose'], ['media'], ['database/**'])];
  const review = await openEdit('kim', { grants, people: new Map([...people, [syncPerson.id, ['kim']]]) });
  await expectHeld(review, 'the approver pushed the edit');
});

describe('it is unknown who pushed the edit', () => {
  test('if the account isn’t in git.people', async () => {
    await expectHeld(await openEdit('github-actions[bot]'), 'can’t tell who pushed');
  });

  test.each([
    ['has a gap', (pushes) => pushes.filter(({ by }) => by !== 'kim')],
    ['is empty', () => []],
    ['can’t be read', () => Promise.reject(gitHostFault('forge-denied'))],
  ])('if the host’s record %s', async (_, change) => {
    const review = await openEdit();
    review.push({ 'README.md': 'Updated' }, 'ada');
    const { gitHost } = review.harness;
    const pushes = await gitHost.pushes(1);
    gitHost.pushes = async () => change(pushes);
    await expectHeld(review, 'can’t tell who pushed');
  });
});

describe('the requester’s confirmation', () => {
  test('is asked for before the merge', async () => {
    const review = await openEdit();
    const { harness } = review;
    harness.gitHost.approve('kim');
    await harness.follow(() => review.title().includes('waiting for approval of the edit'));
    expect(harness.gitHost.statusOf(headOf(review), approvalContext)).toBe('pending');
    expect(harness.replies.size).toBe(1);
    await harness.ask(review.card().actions[0].command);
    await harness.follow(() => review.title().includes('ready to merge'));
    expect(harness.gitHost.statusOf(headOf(review), approvalContext)).toBe('success');
  });

  test('isn’t asked for again after another push', async () => {
    const review = await openEdit();
    const { harness } = review;
    harness.gitHost.approve('kim');
    await harness.follow(() => review.title().includes('waiting for approval of the edit'));
    review.push({ 'README.md': 'Updated' }, 'kim');
    harness.gitHost.approve('kim');
    await harness.follow(() => harness.gitHost.statusOf(headOf(review), approvalContext) === 'pending');
    expect(review.title()).toContain('waiting for approval of the edit');
    expect(harness.replies.size).toBe(1);
  });

  test('releases a held merge', async () => {
    const review = await openEdit();
    await merge(review);
    await review.harness.ask(review.card().actions[0].command);
    await untilWritten(review);
    expect(pathsWritten(review)).toEqual([path]);
  });

  test('doesn’t replace the approval', async () => {
    const review = await openEdit();
    await review.harness.ask(confirmation(review));
    review.harness.gitHost.merge(1);
    await review.harness.follow(() => review.title().includes('merged, but not approved'));
    expect(pathsWritten(review)).toEqual([]);
  });

  test('covers only its commit', async () => {
    const review = await openEdit();
    const line = confirmation(review);
    expect(shownText(await review.harness.ask(line))).toContain('Confirmed commit');
    review.manifest.spec.data = [entry('database/other', 'api-key')];
    review.push(undefined, 'kim');
    expect(shownText(await review.harness.ask(line))).toContain('isn’t the last commit');
    await expectHeld(review, 'the approver pushed the edit');
  });

  test('isn’t recorded by a dry run', async () => {
    const review = await openEdit();
    await review.harness.ask(`${confirmation(review)} --dry-run`);
    await expectHeld(review, 'the approver pushed the edit');
  });

  test.each([
    ['another user', admin, mediaPerson],
    ['a terminal', shell, shell],
  ])('can’t be given by %s', async (_, actor, by) => {
    const review = await openEdit('kim', { actor });
    expect(shownText(await review.harness.ask(confirmation(review), by))).toContain(
      'Only the Slack user who',
    );
  });
});
