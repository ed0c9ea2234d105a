import { describe, expect, test } from 'vitest';
import type { AppBehavior } from '../../../playground/kubernetes/pods/behavior.ts';
import { people } from '../../../playground/slack/seed.ts';
import type { Entry } from '../../../playground/slack/shapes.ts';
import { namesOf, showEntry, stateOf } from '../../../playground/text-client.ts';
import { startBotWorld } from '../../support/bot-world.ts';
import { waitFor } from '../../support/until.ts';
import { type App, withApps } from './apps.ts';
import { ask, buttonsOf, cardsOf } from './ask.ts';

const name = 'media/web';

type Cleanup = (close: () => Promise<void>) => void;

/** Starts a bot with one app. Its clock runs five times as fast, so the settle time takes a fifth as long. */
async function open(onTestFinished: Cleanup, app: Partial<App>, behavior: AppBehavior, limits = {}) {
  const world = await startBotWorld({
    ...withApps([{ name: 'web', ...app }]),
    limits: { rolloutSeconds: 60, syncSeconds: 60, ...limits },
  });
  onTestFinished(() => world.close());
  world.kubernetes.setBehavior(name, behavior);
  const textOf = (entry: Entry) => showEntry(entry, namesOf(world.slack));
  const find = (what: string, matches: (entry: Entry) => boolean) =>
    world.slack.until(() => cardsOf(world).find(matches), what, 60_000);
  return {
    world,
    rotate: (flags = '') => ask(world, `/secret rotate ${name} api-key${flags}`),
    card: (state: string) =>
      find(`a ${state} card`, (entry) => entry.threadTs === undefined && stateOf(entry.text) === state).then(
        textOf,
      ),
    showing: (text: string) => find(text, (entry) => textOf(entry).includes(text)),
    reply: () => find('a reply', ({ threadTs }) => threadTs !== undefined),
    verifiedVersion: () => world.vault.custom(name)['chatelaine-proven'],
    journaled: (text: string) =>
      waitFor(
        () => world.transcript.some(({ url, body }) => url.includes('/op-') && body.includes(text)),
        text,
        60_000,
      ),
  };
}

describe('a rotation that breaks the app', () => {
  test('without a probe is red, never green, and isn’t recorded as verified', async ({ onTestFinished }) => {
    const behavior = { crashes: 'on new value', crashAfterMs: 500 } as const;
    const { rotate, reply, verifiedVersion } = await open(onTestFinished, { hasProbe: false }, behavior, {
      settleSeconds: 300,
    });
    const { state, text, entry } = await rotate();
    expect(state).toBe('failure');
    expect(text).toContain('Deployment media/web crashes with the new api-key');
    expect(text).toMatch(/Container app in pod web-\S+ crashed with exit code 1.*, and no pod is serving\./);
    expect(text).toContain('It was healthy before the change.');
    expect(buttonsOf(entry).map((button) => button.text.text)).toContain('Undo');
    expect((await reply()).text).toContain(`<@${people.admin}>`);
    expect(verifiedVersion()).toBeUndefined();
  });

  test.for([{ reloader: false }, { reloader: true }])(
    'says that the old pod still serves, long before the timeout (%o)',
    async (app, { onTestFinished }) => {
      const { rotate } = await open(
        onTestFinished,
        app,
        { crashes: 'on new value' },
        { rolloutSeconds: 3600 },
      );
      const { state, text } = await rotate();
      expect(state).toBe('failure');
      expect(text).toContain('1 other pod is still serving');
    },
  );

  test.for([
    ['ImagePullBackOff', 3600, 'can’t pull its image'],
    ['Unschedulable', 3, 'can’t be scheduled on any node'],
  ] as const)('names the cause %s', async ([cannotStart, rolloutSeconds, cause], { onTestFinished }) => {
    const { rotate } = await open(onTestFinished, {}, { cannotStart }, { rolloutSeconds });
    const { state, text } = await rotate();
    expect(state).toBe('failure');
    expect(text).toContain(cause);
  });

  test('isn’t blamed for an app that was already failing', async ({ onTestFinished }) => {
    const { rotate } = await open(onTestFinished, {}, { crashes: 'always' }, { settleSeconds: 300 });
    const { state, text } = await rotate();
    expect(state).toBe('failure');
    expect(text).toContain('Deployment media/web is still failing');
    expect(text).toContain('It was already failing before the change');
  });
});

describe('old pods', () => {
  test('that crash don’t fail the rotation that cures them', async ({ onTestFinished }) => {
    const { world, rotate } = await open(onTestFinished, {}, {});
    const old = world.vault.read(name)?.data['api-key'];
    world.kubernetes.setBehavior(name, { crashes: (values) => values['api-key'] === old });
    expect((await rotate()).state).toBe('success');
  });

  test('that stay because the restart was reverted make it orange', async ({ onTestFinished }) => {
    const { rotate, verifiedVersion } = await open(onTestFinished, {}, { revertsRestarts: true });
    const { state, text } = await rotate();
    expect(state).toBe('warning');
    expect(text).toContain('Deployment media/web still uses the old api-key');
    expect(text).toMatch(/restart was reverted, so pod web-\S+ still has the old value/);
    expect(text).toContain('annotations: {}');
    expect(verifiedVersion()).toBeUndefined();
  });

  test('that are terminating are named and waited for', async ({ onTestFinished }) => {
    const { world, rotate, showing, verifiedVersion } = await open(
      onTestFinished,
      {},
      { terminationMs: Infinity },
    );
    const rotating = rotate();
    await showing('is still terminating with the old value');
    expect(verifiedVersion()).toBeUndefined();
    world.kubernetes.setBehavior(name, {});
    expect((await rotating).state).toBe('success');
  });

  test('that never stop make it orange', async ({ onTestFinished }) => {
    const { rotate } = await open(onTestFinished, {}, { terminationMs: Infinity }, { rolloutSeconds: 5 });
    const { state, text } = await rotate();
    expect(state).toBe('warning');
    expect(text).toMatch(/Pod web-\S+ is still terminating with the old value/);
  });
});

describe('the settle time', () => {
  test('keeps the message in progress, so an app with a probe that crashes is never green', async ({
    onTestFinished,
  }) => {
    const { world, showing, verifiedVersion } = await open(onTestFinished, {}, {}, { settleSeconds: 600 });
    const result = ask(world, `/secret rotate ${name} api-key`, { about: 'crashes' });
    expect(stateOf((await showing('The new pods are running')).text)).toBe('working');
    for (const query of ['status', 'history', 'list', 'todo']) {
      const { state, text } = await ask(world, `/secret ${query} ${name}`);
      expect(text, query).toContain('being checked');
      expect(state, query).not.toBe('success');
    }
    world.kubernetes.setBehavior(name, { crashes: 'always' });
    expect((await result).text).toContain('crashes with the new api-key');
    expect((await ask(world, `/secret history ${name}`)).text).not.toContain('being checked');
    expect(verifiedVersion()).toBeUndefined();
  });

  test('shows its progress, and is finished by the next bot pod', async ({ onTestFinished }) => {
    const { world, rotate, showing, verifiedVersion } = await open(
      onTestFinished,
      { hasProbe: false },
      {},
      {
        settleSeconds: 20,
      },
    );
    const rotating = rotate();
    await showing('checking that the new pods keep running for 20 s');
    await world.restart();
    expect((await rotating).state).toBe('success');
    expect(verifiedVersion()).toBe('v2');
  });
});

describe('after the operation', () => {
  const limits = { watchSeconds: 3600 };

  test.for(['env', 'volume'] as const)(
    'the next bot pod corrects the message and notifies the requester (%s)',
    async (uses, { onTestFinished }) => {
      const { world, rotate, card, reply, journaled } = await open(onTestFinished, { uses }, {}, limits);
      expect((await rotate()).state).toBe('success');
      await journaled('until');
      await world.restart();
      world.kubernetes.setBehavior(name, { crashes: 'always' });
      expect(await card('failure')).toContain('crashes with the new api-key');
      expect((await reply()).text).toContain(`<@${people.admin}>`);
      await journaled('corrections');
    },
  );

  test('a replaced pod that crashes turns it red, and the to-do list and status offer the undo', async ({
    onTestFinished,
  }) => {
    const { world, rotate, card, journaled } = await open(onTestFinished, {}, {}, limits);
    expect((await rotate()).state).toBe('success');
    await journaled('until');
    const pods = () =>
      world.kubernetes.objects('Pod').filter(({ metadata }) => metadata.name.startsWith('web-'));
    // Pods are dated in whole seconds.
    const verifiedAt = Date.now();
    await waitFor(() => Date.now() > verifiedAt + 1_000, 'the next second', 5_000);
    for (const { metadata } of pods()) world.kubernetes.remove('Pod', 'media', metadata.name);
    world.kubernetes.setBehavior(name, { crashes: 'always' });
    expect(await card('failure')).toContain('crashes with the new api-key');
    for (const line of ['/secret todo', `/secret status ${name}`])
      expect(buttonsOf((await ask(world, line)).entry).map(({ text }) => text.text)).toContain(
        `Undo ${name}`,
      );
  });

  test('no lock is held, and a later rotation’s failure isn’t blamed on this one', async ({
    onTestFinished,
  }) => {
    const { world, rotate, journaled } = await open(onTestFinished, {}, {}, { watchSeconds: 40 });
    const first = await rotate();
    await journaled('until');
    world.kubernetes.setBehavior(name, { crashes: 'on new value' });
    expect((await rotate()).state).toBe('failure');
    await waitFor(
      () => world.transcript.filter(({ body }) => body.includes('dev/closed')).length >= 2,
      'both journals to be closed',
      60_000,
    );
    expect(stateOf(cardsOf(world).find(({ ts }) => ts === first.entry.ts)?.text ?? '')).toBe('success');
  });
});
