import { afterAll, beforeAll, expect, test } from 'vitest';
import { systemClock } from '../../../src/core/clock.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { deployment, podUsing } from '../../unit/adapters/other-holders/objects.ts';
import { withApps } from './apps.ts';
import { ask } from './ask.ts';
import { expectCard } from './faulty.ts';

const names = ['shop', 'stuck'];

function rollout(name: string) {
  const containers = [{ name: 'app', image: 'app:1', envFrom: [{ secretRef: { name: `${name}-secret` } }] }];
  return {
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'Rollout',
    metadata: { name, namespace: 'media' },
    spec: { replicas: 1, strategy: { canary: {} }, template: { spec: { containers } } },
  };
}

/** Reloader changes the Deployment that has this Rollout's pod template, which starts a canary. */
const canary = {
  ...rollout('canary'),
  spec: {
    replicas: 5,
    strategy: { canary: { steps: [{ setWeight: 20 }, { pause: {} }] } },
    workloadRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'canary' },
  },
};

const template = deployment('media/canary', podUsing('canary-secret'), {
  metadata: { annotations: { 'reloader.stakater.com/auto': 'true' } },
});

let world: BotWorld;

beforeAll(async () => {
  const { seed, ...options } = withApps([...names, 'canary'].map((name) => ({ name, uses: 'nothing' })));
  world = await startBotWorld({
    ...options,
    seed: {
      objects: [
        ...seed.objects,
        ...names.map(rollout),
        { ...template, spec: { ...template.spec, replicas: 0 } },
        canary,
      ],
    },
    // A restart starts at the next whole second of the API server's clock. A faster clock would time out
    // first.
    clock: systemClock,
    limits: { rolloutSeconds: 4 },
  });
});
afterAll(() => world.close());

const restartAt = (name: string) => world.kubernetes.object('Rollout', 'media', name)?.spec?.['restartAt'];

test('a rotation warns about a single replica, restarts the Rollout and is verified', async () => {
  await expectCard(
    world,
    '/secret rotate media/shop',
    'success',
    'Rollout media/shop was restarted and is ready (1 replica)',
  );
  expect(world.transcript.some(({ body }) => body.includes('it has one replica'))).toBe(true);
  const first = restartAt('shop');
  await expectCard(world, '/secret status media/shop', 'success');
  await expectCard(world, '/secret sync media/shop', 'success');
  expect(restartAt('shop')).toBe(first);
});

test('a Rollout whose new pod isn’t ready stays unverified, and a later sync finishes without another restart', async () => {
  const { stuckRollouts } = world.kubernetes.faults;
  stuckRollouts.add('media/stuck');
  await expectCard(
    world,
    '/secret rotate media/stuck',
    'failure',
    'Rollout media/stuck',
    'hasn’t started its app',
  );
  const first = restartAt('stuck');
  await expect.poll(async () => (await ask(world, '/secret status media/stuck')).state).toBe('failure');
  stuckRollouts.clear();
  await expectCard(world, '/secret sync media/stuck', 'success');
  expect(restartAt('stuck')).toBe(first);
});

test('a canary that Reloader starts is reported as waiting for promotion, not as unready', async () => {
  const { state, text } = await ask(world, '/secret rotate media/canary');
  expect(state, text).toBe('warning');
  expect(text).toMatch(/Rollout media\/canary still uses the old api-key.*Promote the Rollout/s);
  expect(text).not.toMatch(/not ready|0 of 5/);
});
