import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type Card, plainText } from '../../../../../src/core/cards/card.ts';
import { systemClock } from '../../../../../src/core/clock.ts';
import type { CardChange, OperationSurface } from '../../../../../src/core/ports/surface.ts';
import type { Role } from '../../../../../src/engine/leader-election.ts';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { type GitHarness, openGitHarness } from '../../../../support/git-harness.ts';
import type { Through } from '../../../../support/harness.ts';
import { until } from '../../../../support/until.ts';

test('only the leader reports that it can’t check proposals', async () => {
  const leading = { leads: true };
  const through = <T extends object>(port: string, target: T): T =>
    port === 'leases'
      ? new Proxy(target, {
          get: (of, key) =>
            key === 'list'
              ? () => Promise.reject(fault('kubernetes-unreachable'))
              : (Reflect.get(of, key) as unknown),
        })
      : target;
  const harness = openGitHarness({ through, role: () => (leading.leads ? 'leader' : 'follower') });
  await harness.follow(() => harness.problems().length > 0);
  expect(harness.problems()).toEqual([expect.stringContaining('pull request checks are failing')]);
  leading.leads = false;
  await harness.follow(() => harness.problems().length === 0);
});

const ask = 'secret new media/jellyseerr api-key --category application';

const titleOf = (harness: GitHarness): string => plainText(harness.messages[0]?.at(-1)?.title ?? '');

/** A harness that awaits `onEdit` before each edit of a card. */
function openWith(
  onEdit: (card: Card, change: CardChange) => Promise<void> | void,
  role?: () => Role,
): GitHarness {
  const through: Through = (port, target) => {
    if (port !== 'surface') return target;
    const surface = target as OperationSurface;
    const update: OperationSurface['update'] = async (message, card, change, call) => {
      await onEdit(card, change);
      await surface.update(message, card, change, call);
    };
    return { ...target, update };
  };
  return openGitHarness({ through, role });
}

test.each([
  ['closeProposal', 'was not added'],
  ['merge', 'has been created'],
] as const)('a delayed Slack update doesn’t replace the final message after %s', async (end, title) => {
  const slack = Promise.withResolvers<void>();
  const seen = { isSent: false, looks: 0 };
  const harness = openWith(
    async ({ state }, { final }) => {
      if (state !== 'waiting' || !final) return;
      seen.isSent = true;
      await slack.promise;
    },
    () => {
      seen.looks += 1;
      return 'leader';
    },
  );
  const asking = harness.ask(ask);
  await until('the card is on its way', () => seen.isSent);
  await harness.gitHost[end](1);
  harness.cluster.add(externalSecret('media/jellyseerr', ['media/jellyseerr#api-key']));
  await harness.follow(() => seen.looks > 6);
  slack.resolve();
  await asking;
  await harness.follow(() => harness.replies.size > 0);
  expect(titleOf(harness)).toBe(`media/jellyseerr ${title}`);
});

test('a pod that wakes up after a proposal has ended doesn’t report it as waiting again', async () => {
  const drafts: CardChange[] = [];
  const harness = openWith((_card, change) => void drafts.push(change));
  const { commit } = harness.gitHost;
  harness.gitHost.commit = async (...given) => {
    await until('progress is shown', () => drafts.length > 0);
    return commit.apply(harness.gitHost, given);
  };
  await harness.ask(ask);
  await harness.gitHost.closeProposal(1);
  await harness.follow(() => harness.replies.size > 0);
  (drafts[0]?.onOutdated ?? expect.fail)();
  await setImmediate();
  expect(titleOf(harness)).toBe('New secret media/jellyseerr: pull request #1 was opened');
});

test('a permanent error after a merge is reported instead of a missing object', async () => {
  const harness = openGitHarness();
  await harness.ask(ask);
  harness.gitHost.merge(1);
  harness.cluster.externalSecret = () => {
    throw fault('kubernetes-denied', 'the bot may not look');
  };
  await harness.follow(() => harness.replies.size > 0);
  expect(JSON.stringify(harness.messages[0]?.at(-1))).toContain('verify the change: the bot may not look');
});

/** Simulates Slack being unavailable until the proposal was handed over. */
async function forgetMessage({ proposals }: GitHarness): Promise<void> {
  const call = { signal: new AbortController().signal, requestId: 'test' };
  for (const stored of await proposals.list(call))
    await proposals.change(stored, { ...stored.record, messageRef: undefined }, call);
}

function openWithoutPosts(isAway: (card: Card) => boolean): GitHarness {
  const through: Through = (port, target) => {
    const show: OperationSurface['show'] = (place, card, call, name) =>
      isAway(card)
        ? Promise.reject(fault('slack-unreachable'))
        : (target as OperationSurface).show(place, card, call, name);
    return port === 'surface' ? { ...target, show } : target;
  };
  return openGitHarness({ through });
}

test('a proposal whose message is unknown is kept until its outcome has been shown', async () => {
  let isAway = false;
  const harness = openWithoutPosts(() => isAway);
  await harness.ask(ask);
  await forgetMessage(harness);
  isAway = true;
  await harness.gitHost.closeProposal(1);
  await harness.follow(() => harness.gitHost.branches().length === 1);
  isAway = false;
  await harness.follow(() => harness.replies.size > 0);
  expect(harness.messages.at(-1)?.at(-1)?.title).toBe('media/jellyseerr was not added');
});

test('a missed update isn’t sent once the secret is live', async () => {
  const harness: GitHarness = openWithoutPosts(
    ({ state }) => state === 'waiting' && harness.replies.size === 0,
  );
  await harness.ask(ask);
  await forgetMessage(harness);
  vi.spyOn(harness.proposals, 'forget').mockRejectedValueOnce(fault('kubernetes-unreachable'));
  harness.gitHost.merge(1);
  harness.cluster.add(externalSecret('media/jellyseerr', ['media/jellyseerr#api-key']));
  await harness.follow(() => ![...harness.leases.stored.keys()].some((name) => name.startsWith('proposal-')));
  expect(harness.messages.at(-1)?.at(-1)?.state).toBe('success');
});

test('the message says that a refused token stops the checks, until the token works again', async () => {
  const harness = openGitHarness();
  await harness.ask(ask);
  harness.gitHost.fails.set('proposal', Array(10_000).fill(fault('forge-denied')));
  await harness.follow(() => titleOf(harness).endsWith('can’t check the pull request'));
  harness.gitHost.fails.clear();
  await harness.follow(() => titleOf(harness).endsWith('waiting for approval'));
  expect(harness.replies.size).toBe(0);
});

test('the message only mentions an outage of the Git host after five minutes', async () => {
  const harness = openGitHarness();
  await harness.ask(ask);
  harness.gitHost.fails.set('proposal', Array(10_000).fill(fault('forge-unreachable')));
  await harness.follow(() => harness.problems().length > 0);
  expect(titleOf(harness)).toContain('waiting for approval');
  const later = vi.spyOn(systemClock, 'monotonic').mockReturnValue(systemClock.monotonic() + 5 * 60_000);
  onTestFinished(() => later.mockRestore());
  await harness.follow(() => titleOf(harness).endsWith('can’t check the pull request'));
});

test('a refused token notifies the requester once the new ExternalSecret is in the cluster', async () => {
  const harness = openGitHarness();
  await harness.ask(ask);
  harness.gitHost.fails.set('proposal', Array(10_000).fill(fault('forge-denied')));
  harness.cluster.add(externalSecret('media/jellyseerr', ['media/jellyseerr#api-key']));
  await harness.follow(() => harness.replies.size > 0);
  expect(JSON.stringify([...harness.replies.values()])).toContain('can’t check the pull request');
});
