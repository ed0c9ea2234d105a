import { expect, onTestFinished, test } from 'vitest';
import { describeLockOut } from '../../../../src/changes/delivery/cards/lock-out.ts';
import { readChanges } from '../../../../src/keys/metadata/changes.ts';
import { FakeWorker } from '../../../support/fake-worker.ts';
import { timeoutSignal } from '../../../support/fast-clock.ts';
import { openHarness } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

const name = 'media/jellyfin';

/** Rotates the key of an app whose new pod has been unable to start for a long time. */
async function rotate(command: string, worker: FakeWorker | undefined, startErrorSecrets: string[] = []) {
  const harness = openHarness({ worker });
  onTestFinished(() => harness.operations.close());
  harness.cluster.restartedContainers.set(name, {
    runningSince: undefined,
    startError: 'image-pull',
    startErrorSecrets,
  });
  harness.cluster.rollout = { state: 'late', ready: 0, wanted: 1, progress: { code: 'new-pods-not-ready' } };
  const listPods = harness.cluster.pods.bind(harness.cluster);
  harness.cluster.pods = async (...request) =>
    (await listPods(...request)).map((pod) => ({
      ...pod,
      isReady: pod.containers[0]?.startError === undefined,
    }));
  const card = await harness.ask(command);
  const metadata = await harness.vault.metadata(name, { signal: timeoutSignal(5_000) });
  return { card, version: metadata.currentVersion, outcome: readChanges(metadata).get(8)?.outcome };
}

test.each([
  ['a rotation', `secret rotate ${name} api-key`, undefined],
  ['a rotation with the worker', `secret rotate ${name} api-key`, new FakeWorker()],
  ['a bulk rotation with the worker', 'secret rotate media/jelly* --confirm', new FakeWorker()],
])(
  'if the image is gone, %s names that, and neither makes nor advises an undo',
  async (_, command, worker) => {
    const { card, version, outcome } = await rotate(command, worker);
    expect(card.state).toBe('failure');
    expect(card.title).toContain(`${name} can’t start new pods`);
    expect(wordsOf(card)).toContain('can’t pull its image');
    expect(wordsOf(card)).not.toMatch(/undo|couldn’t be verified/i);
    expect(card.actions?.map(({ label }) => label).join()).not.toContain('Undo');
    expect(version).toBe(8);
    expect(outcome).toBe('unverified');
  },
);

test('an image that can’t be pulled with the new pull Secret counts against the value', async () => {
  const { card, outcome } = await rotate(`secret rotate ${name} api-key`, undefined, ['jellyfin']);
  expect(card.actions?.[0]?.label).toBe('Undo');
  expect(outcome).toBe('failing');
});

const stuck = {
  kind: 'Deployment',
  namespace: 'shop',
  name: 'web',
  state: 'failed',
  reason: {
    code: 'pod-failing',
    problem: { cause: 'image-pull', pod: 'web-2', excuse: 'no-pod' },
    serving: 1,
  },
};

test.each([
  [
    'ready',
    'Any old pods of Deployment shop/web may be locked out, because StatefulSet shop/cache has already switched to the new value.',
  ],
  ['skipped', undefined],
])('the old pods of a stuck client get a warning only if its server has switched (%s)', (state, warning) => {
  const server = { kind: 'StatefulSet', namespace: 'shop', name: 'cache', isServer: true, state };
  expect(describeLockOut({ consumers: [server, stuck], databaseUsers: [] })).toBe(warning);
});

test('another workload that has switched may be a server that the bot doesn’t recognise', () => {
  const other = { kind: 'Deployment', namespace: 'shop', name: 'api', state: 'ready' };
  expect(describeLockOut({ consumers: [other, stuck], databaseUsers: [] })).toContain(
    'Any old pods of Deployment shop/web that log in there may be locked out.',
  );
});
