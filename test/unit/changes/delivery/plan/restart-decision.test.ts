import { describe, expect, test } from 'vitest';
import type { Workload } from '../../../../../src/core/ports/workloads.ts';
import { externalSecret, workload } from '../../../../support/fake-cluster.ts';
import { openHarness, shownText } from '../../../../support/harness.ts';

const rotation = 'secret rotate media/mail token --location vault-only';

const byReloader = { restartedBy: { who: 'reloader' } } as const;

/** Deployment media/mail uses one Secret for each of `uses`. All of them have the key `token`. */
function withApp(...uses: readonly Partial<Workload>[]) {
  const harness = openHarness({ settings: { rolloutSeconds: 1 } });
  harness.vault.put('media/mail', { token: 'old', user: 'mail' });
  for (const [index, use] of uses.entries()) {
    const secret = index === 0 ? 'mail' : `mail-${index}`;
    const reads = ['media/mail#token', 'media/mail#user'];
    harness.cluster.add(externalSecret(`media/${secret}`, reads, { isPlain: true }));
    harness.cluster.run(workload('media/mail', use), secret);
  }
  return harness;
}

describe('a rotation', () => {
  const file = { uses: ['volume'] } as const;
  test.each<[string, readonly Partial<Workload>[], boolean]>([
    ['variables from one Secret and a file from a second', [{}, file], true],
    ['a file from one Secret and variables from a second', [file, {}], true],
    ['a second Secret that Reloader does not watch', [{}, byReloader], true],
    [
      'a file that an init container reads',
      [{ ...file, references: [{ use: 'volume', isReadOnce: true }] }],
      true,
    ],
    ['a variable with the rotated key', [{ references: [{ use: 'env', keys: ['token'] }] }], true],
    ['a variable with another key', [{ references: [{ use: 'env', keys: ['user'] }] }], false],
    [
      'a variable with another key and a reread file with the rotated key',
      [
        {
          reading: 'continuously',
          uses: ['env', 'volume'],
          references: [{ use: 'env', keys: ['user'] }, { use: 'volume' }],
        },
      ],
      false,
    ],
  ])('decides whether to restart an app that uses %s', async (_words, uses, isRestarted) => {
    const harness = withApp(...uses);
    await harness.ask(rotation);
    expect(harness.cluster.marks).toContain('media/mail');
    expect(harness.cluster.restarted).toEqual(isRestarted ? ['media/mail'] : []);
  });

  test('warns about a workload that only a person can restart', async () => {
    const why = 'its update strategy is OnDelete';
    const harness = withApp({
      kind: 'StatefulSet',
      restartedBy: { who: 'no', reason: { code: 'on-delete-strategy' } },
    });
    const card = await harness.ask(rotation);
    expect(card.state).toBe('warning');
    expect(shownText(card)).toContain(why);
  });

  test.each(['env', 'volume'] as const)(
    'reports a workload with a doubt as unverifiable: %s',
    async (use) => {
      const harness = withApp({
        uses: [use],
        restartedBy: { who: 'no', reason: { code: 'no-restart-seen' } },
      });
      for (const line of [rotation, 'secret status media/mail']) {
        const parsed = harness.read(line);
        if (parsed.kind !== 'ready') throw new Error(`${line} was rejected`);
        const { facts } = await harness.run(parsed);
        expect(facts?.().workloads).toMatchObject([{ state: 'unverifiable' }]);
      }
    },
  );
});

describe('if Reloader does not react', () => {
  async function rotate(use: Partial<Workload>, flags = '') {
    const harness = withApp({ ...byReloader, ...use });
    harness.cluster.isReloaderAway = true;
    const card = await (flags ? harness.runAnyway(rotation + flags) : harness.ask(rotation));
    return { state: card.state, text: shownText(card), restarted: harness.cluster.restarted };
  }

  test('the bot restarts the workload', async () => {
    expect(await rotate({})).toMatchObject({ state: 'success', restarted: ['media/mail'] });
  });

  test('the bot still honours --no-restart', async () => {
    expect(await rotate({}, ' --no-restart')).toEqual({
      state: 'warning',
      text: expect.stringContaining('was not restarted by Reloader'),
      restarted: [],
    });
  });

  test('the bot leaves a workload alone that uses other keys', async () => {
    expect(await rotate({ references: [{ use: 'env', keys: ['user'] }] })).toEqual({
      state: 'success',
      text: expect.stringContaining('doesn’t use the keys that changed'),
      restarted: [],
    });
  });
});

test('the bot does not restart a workload again while the rollout that Reloader started is slow', async () => {
  const harness = withApp(byReloader);
  harness.cluster.hanging.add('mail');
  expect((await harness.ask(rotation)).state).toBe('warning');
  expect(harness.cluster.restarted).toEqual([]);
});
