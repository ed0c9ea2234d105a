import { hostname } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { startBotWorld } from '../../support/bot-world.ts';
import { fastClock } from '../../support/fast-clock.ts';
import { waitFor } from '../../support/until.ts';

test('a bot that no pod of this installation explains is logged', async () => {
  const world = await startBotWorld({
    clock: fastClock(40),
    configuration: { operations: { leaseSeconds: 60 } },
  });
  onTestFinished(() => world.close());
  for (const [name, owner] of [
    [hostname(), 'bot'],
    ['other-0', 'other'],
  ] as const) {
    const ownerReferences = [
      { apiVersion: 'apps/v1', kind: 'StatefulSet', name: owner, uid: owner, controller: true },
    ];
    world.kubernetes.put({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { namespace: 'chatelaine', name, ownerReferences },
      spec: { containers: [{ name: 'app', image: 'app' }] },
    });
  }
  await world.startReplica();
  await waitFor(() => world.log().includes('another installation'), 'the warning', 30_000);
  expect(world.log()).toMatch(/"count":4,.*another installation/);
}, 60_000);
