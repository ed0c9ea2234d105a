import { expect, test } from 'vitest';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { canary, openHarness } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

test('the list doesn’t offer a rotation that a running leak is about to make, but does once that has stopped', async () => {
  const harness = openHarness();
  for (const name of ['shop/a', 'shop/b']) {
    harness.vault.put(name, { token: canary }, { 'chatelaine-locations': 'token=vault-only' });
    harness.cluster.add(externalSecret(name, [name]));
    harness.cluster.run(workload(name));
  }
  const rotations = ({ actions = [] }) => actions.filter(({ command }) => command.name === 'secret rotate');
  let during;
  harness.cluster.awaitRollout = async () => {
    during ??= await harness.ask('secret todo shop');
    return { state: 'failed', reason: { code: 'paused' } };
  };
  await harness.ask('secret leaked shop --confirm');
  expect(wordsOf(during)).toContain('shop/b has leaked. A request that is still running will replace it.');
  expect(rotations(during)).toEqual([]);
  expect(rotations(await harness.ask('secret todo shop'))).toHaveLength(1);
});
