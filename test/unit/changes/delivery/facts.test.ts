/* The JSON result reports the same state for an object as the inventory behind the card. */
import { expect, test } from 'vitest';
import { deliveryFacts } from '../../../../src/changes/delivery/facts.ts';
import { deliveryInventory } from '../../../../src/changes/delivery/inventory.ts';
import { ReaderProgress } from '../../../../src/changes/delivery/state.ts';

test.each([
  ['waiting', { state: 'pending' }],
  ['working', { state: 'unverifiable', cause: 'interrupted' }],
  ['late', { state: 'unverifiable', cause: 'timed-out' }],
  ['live', { state: 'verified' }],
])('an ExternalSecret whose sync is %s is %o', (state, expected) => {
  const readers = [ReaderProgress.parse({ namespace: 'media', name: 'app', state })];
  const delivery = {
    target: 'media/app',
    readers,
    databaseUsers: [],
    consumers: [],
    syncMs: 0,
    rolloutMs: 0,
  };
  expect(deliveryInventory(delivery)).toMatchObject([expected]);
  expect(deliveryFacts(delivery).externalSecrets).toEqual([{ name: 'media/app', ...expected }]);
});
