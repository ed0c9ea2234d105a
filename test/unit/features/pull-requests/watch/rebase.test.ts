import { expect, test } from 'vitest';
import { plainText } from '../../../../../src/core/cards/card.ts';
import { BranchName } from '../../../../../src/core/names/git.ts';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { type GitHarness, openGitHarness } from '../../../../support/git-harness.ts';

const folder = 'kubernetes/apps/media/jellyseerr/app';
const list = `${folder}/kustomization.yaml`;

const lastCard = (harness: GitHarness) => harness.messages.at(-1)?.at(-1);
const stateOf = (harness: GitHarness, number: number) =>
  harness.gitHost.proposals().find((each) => each.number === number)?.state;

/** An approved proposal that conflicts, because the adjacent entry in the list was merged first. */
async function openConflicting(): Promise<GitHarness> {
  const harness = openGitHarness();
  await harness.ask('secret new media/jellyseerr api-key --category application');
  const text = harness.gitHost.fileAt('main', list) ?? '';
  harness.gitHost.put(list, text.replace('  - ./helm', '  - ./deployment.yaml\n  - ./helm'));
  harness.gitHost.approve('kim');
  harness.gitHost.conflict(1);
  return harness;
}

test('a conflicting proposal is recreated on the updated base, and needs another approval', async () => {
  const harness = await openConflicting();
  await harness.follow(() => stateOf(harness, 1) === 'closed' && harness.gitHost.branches().length === 2);
  const [branch = ''] = harness.gitHost.branches().filter((each) => each !== 'main');
  expect(branch).toMatch(/^chatelaine\/new-media-jellyseerr-.*-r2$/);
  expect(harness.gitHost.fileAt(branch, list)).toContain(
    '  - ./deployment.yaml\n  - ./externalsecret.yaml\n  - ./helmrelease.yaml\n',
  );
  await harness.follow(() => lastCard(harness)?.links?.[0]?.label === 'Open pull request #2');
  expect(plainText(lastCard(harness)?.title ?? '')).toBe('New secret media/jellyseerr: waiting for approval');
  expect(JSON.stringify(lastCard(harness)?.lines)).toContain('Approvals of #1 don’t carry over.');
  expect(harness.gitHost.did).toContain('comment #1 replaced');
  harness.cluster.add(externalSecret('media/jellyseerr', ['media/jellyseerr#api-key']));
  harness.gitHost.merge(2);
  await harness.follow(() => lastCard(harness)?.state === 'success');
  expect(stateOf(harness, 1)).toBe('closed');
});

test('a conflict is left to people if someone has pushed to the branch, and the message doesn’t call it mergeable', async () => {
  const harness = await openConflicting();
  const [branch = ''] = harness.gitHost.branches().filter((each) => each !== 'main');
  harness.gitHost.pushTo(BranchName.parse(branch), 'README.md', '# Ours\n');
  harness.gitHost.approve('kim');
  await harness.follow(() => lastCard(harness)?.state === 'warning');
  expect(plainText(lastCard(harness)?.title ?? '')).toBe(
    'New secret media/jellyseerr: blocked by a merge conflict',
  );
  expect(JSON.stringify(lastCard(harness)?.lines)).toContain(
    'Resolve the conflict, or close the pull request',
  );
  expect(harness.gitHost.proposals()).toHaveLength(1);
});

test('a conflict is left to people if the ExternalSecret has moved to another file', async () => {
  const harness = openGitHarness();
  await harness.ask('secret new media/jellyfin webhook-token --category application');
  const app = 'kubernetes/apps/media/jellyfin/app';
  const textOf = (file: string) => harness.gitHost.fileAt('main', `${app}/${file}`) ?? '';
  harness.gitHost.putAll({
    [`${app}/externalsecret.yaml`]: undefined,
    [`${app}/secrets.yaml`]: textOf('externalsecret.yaml'),
    [`${app}/kustomization.yaml`]: textOf('kustomization.yaml').replace(
      'externalsecret.yaml',
      'secrets.yaml',
    ),
  });
  harness.gitHost.conflict(1);
  await harness.follow(
    () => lastCard(harness)?.state === 'warning' || harness.gitHost.proposals().length > 1,
  );
  expect(harness.gitHost.proposals()).toHaveLength(1);
  expect(plainText(lastCard(harness)?.title ?? '')).toContain('blocked by a merge conflict');
});

test('a pull request that was merged after all is tracked again', async () => {
  const harness = await openConflicting();
  const { comment } = harness.gitHost;
  harness.gitHost.comment = async (number, text) => {
    if (stateOf(harness, 1) === 'open') harness.gitHost.merge(1);
    await comment.call(harness.gitHost, number, text);
  };
  harness.cluster.add(externalSecret('media/jellyseerr', ['media/jellyseerr#api-key']));
  await harness.follow(() => lastCard(harness)?.state === 'success');
  expect([stateOf(harness, 1), stateOf(harness, 2)]).toEqual(['merged', 'closed']);
});

test.each(['open', 'closed'])(
  'the replacement is tracked, even if it was merged before it was recorded, with the original %s',
  async (first) => {
    const harness = await openConflicting();
    const { openProposal } = harness.gitHost;
    let isLost = false;
    harness.gitHost.openProposal = async (...given) => {
      const opened = await openProposal.apply(harness.gitHost, given);
      if (isLost) return opened;
      isLost = true;
      harness.gitHost.merge(opened.number);
      if (first === 'closed') await harness.gitHost.closeProposal(1);
      throw fault('forge-unreachable');
    };
    harness.cluster.add(externalSecret('media/jellyseerr', ['media/jellyseerr#api-key']));
    await harness.follow(() => lastCard(harness)?.state === 'success');
    expect(stateOf(harness, 1)).toBe('closed');
  },
);

test.each(['merge', 'closeProposal'] as const)(
  '%s before the rebase is recorded leaves no branch',
  async (end) => {
    const harness = await openConflicting();
    const { commit } = harness.gitHost;
    harness.gitHost.commit = async (...given) => {
      harness.gitHost.commit = commit;
      await commit.apply(harness.gitHost, given);
      await harness.gitHost[end](1);
      throw fault('forge-unreachable');
    };
    harness.cluster.add(externalSecret('media/jellyseerr', ['media/jellyseerr#api-key']));
    await harness.follow(() => harness.gitHost.commit === commit && lastCard(harness)?.state !== 'waiting');
    expect(harness.gitHost.branches().filter((each) => each.endsWith('-r2'))).toEqual([]);
  },
);

test('a proposal that someone closes in the meantime gets no replacement', async () => {
  const harness = await openConflicting();
  const { commit } = harness.gitHost;
  harness.gitHost.commit = async (...given) => {
    const pushed = await commit.apply(harness.gitHost, given);
    await harness.gitHost.closeProposal(1);
    return pushed;
  };
  await harness.follow(() => harness.gitHost.branches().length === 1);
  expect(harness.gitHost.proposals().map(({ state }) => state)).toEqual(['closed']);
});
