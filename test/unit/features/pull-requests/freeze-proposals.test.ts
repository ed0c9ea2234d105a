import { describe, expect, test } from 'vitest';
import { type Card, plainText } from '../../../../src/core/cards/card.ts';
import { externalSecret } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { timeoutSignal } from '../../../support/fast-clock.ts';
import { type GitHarness, openGitHarness } from '../../../support/git-harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

/* A merge or a close on the Git host while writes are frozen is not lost: the next operation starts after the thaw. */

const ask = 'secret new media/jellyseerr api-key --category application';
const titleOf = (harness: GitHarness): string => plainText(lastOf(harness).title);
const lastOf = (harness: GitHarness): Card => harness.messages[0]?.at(-1) as Card;
const kept = (harness: GitHarness) =>
  harness.proposals.list({ signal: timeoutSignal(1_000), requestId: 'x' });
/** Operations that follow a merge or a close. */
const following = (harness: GitHarness): readonly string[] =>
  [...harness.leases.stored.keys()].filter((name) => /^op-[0-9a-f]+[ab]$/.test(name));
const isHeld = (harness: GitHarness) => (): boolean =>
  titleOf(harness).endsWith('for the freeze to be lifted');

async function proposed(scope: string, expiryDays = 14): Promise<GitHarness> {
  const harness = openGitHarness({ expiryDays });
  await harness.ask(ask);
  const card = await harness.ask(`secret freeze ${scope} --reason look-first`);
  expect(card.state).toBe('success');
  return harness;
}

describe('while writes are frozen', () => {
  test.each(['everything', 'media/**', 'media/jellyseerr'])(
    'a merged proposal waits for the thaw of %s, then goes live',
    async (scope) => {
      const harness = await proposed(scope);
      harness.gitHost.approve('kim');
      harness.gitHost.merge(1);
      harness.cluster.add(externalSecret('media/jellyseerr', ['media/jellyseerr#api-key']));
      await harness.follow(isHeld(harness));
      expect(titleOf(harness)).toBe(
        'New secret media/jellyseerr: merged, waiting for the freeze to be lifted',
      );
      expect(wordsOf(lastOf(harness))).toMatch(
        /^.* have been frozen by .* since .*\. Reason: “look-first”\.\nChatelaine will continue after someone runs \/secret thaw( media\S*)?\.$/ms,
      );
      expect(following(harness)).toEqual([]);
      expect((await kept(harness)).length).toBe(1);
      await harness.ask(`secret thaw ${scope}`);
      await harness.follow(() => lastOf(harness).state === 'success');
      expect(titleOf(harness)).toBe('media/jellyseerr has been created');
      await expect.poll(() => kept(harness)).toEqual([]);
      expect(harness.messages.length).toBe(1);
    },
  );

  test('a closed proposal is cleaned up after the thaw, and not before', async () => {
    const harness = await proposed('everything');
    await harness.gitHost.closeProposal(1);
    await harness.follow(isHeld(harness));
    expect(titleOf(harness)).toBe('New secret media/jellyseerr: closed, waiting for the freeze to be lifted');
    expect(harness.gitHost.branches().length).toBe(2);
    await harness.ask('secret thaw');
    await harness.follow(() => titleOf(harness).endsWith('was not added'));
    expect(harness.gitHost.branches()).toEqual(['main']);
  });

  test('an expired proposal is not closed before the thaw', async () => {
    const harness = await proposed('everything', 0);
    await harness.follow(isHeld(harness));
    expect(titleOf(harness)).toBe(
      'New secret media/jellyseerr: expired, waiting for the freeze to be lifted',
    );
    expect(harness.gitHost.did.filter((each) => /comment|close/.test(each))).toEqual([]);
    await harness.ask('secret thaw');
    await harness.follow(() => titleOf(harness).includes('was not added'));
    expect(harness.gitHost.did).toContain('comment #1 expired');
  });

  test('the message is updated only once, however often the proposal is checked', async () => {
    const harness = await proposed('everything');
    harness.gitHost.merge(1);
    await harness.follow(isHeld(harness));
    const before = harness.messages[0]?.length;
    const looks = harness.gitHost.looks;
    await harness.follow(() => harness.gitHost.looks > looks + 5);
    expect(harness.messages[0]?.length).toBe(before);
  });

  test('a freeze of another scope has no effect', async () => {
    const harness = await proposed('home/**');
    harness.gitHost.merge(1);
    harness.cluster.add(externalSecret('media/jellyseerr', ['media/jellyseerr#api-key']));
    await harness.follow(
      () => lastOf(harness).state !== 'working' && titleOf(harness).includes('has been created'),
    );
  });
});

test('nothing starts while the freezes can’t be read, and that is reported', async () => {
  const reach = { fails: false };
  const through = <T extends object>(port: string, target: T): T =>
    new Proxy(target, {
      get(of, key) {
        if (port === 'leases' && key === 'get' && reach.fails) {
          return () => Promise.reject(fault('kubernetes-unreachable'));
        }
        const found: unknown = Reflect.get(of, key);
        return typeof found === 'function' ? found.bind(of) : found;
      },
    });
  const harness = openGitHarness({ through });
  await harness.ask(ask);
  await harness.follow(() => harness.gitHost.looks > 0);
  reach.fails = true;
  // Otherwise freezes that were read a moment ago would still count.
  await expect(harness.freezes.read()).rejects.toThrow();
  await harness.gitHost.closeProposal(1);
  await harness.follow(() => harness.problems().some((each) => each.includes('checking for a freeze')));
  expect(following(harness)).toEqual([]);
  reach.fails = false;
  await harness.follow(() => titleOf(harness).endsWith('was not added'));
});
