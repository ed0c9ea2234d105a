import { expect, test } from 'vitest';
import { ServerRestarts } from '../../../../../src/changes/delivery/pods/servers.ts';

const server = { kind: 'StatefulSet', namespace: 'media', name: 'redis', by: 'bot', isServer: true };

test.for([
  ['late', 'still-rolling-out', 'switched'],
  ['late', 'pods-unreadable', 'switched'],
  ['late', 'rollout-timed-out', 'stale'],
  ['skipped', 'pods-unreadable', 'stale'],
])('a server that ends %s with %s counts as %s', async ([state, code, outcome]) => {
  const restarts = new ServerRestarts([{ ...server, state: 'waiting' }]);
  restarts.report({ ...server, state, reason: { code } });
  expect(await restarts.outcome()).toBe(outcome);
});
