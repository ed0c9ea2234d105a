/** A rotation's message reports metadata that could not be saved. */

import { expect, test, vi } from 'vitest';
import { plainText } from '../../../../src/core/cards/card.ts';
import { readVersionRecords } from '../../../../src/keys/metadata/versions.ts';
import { externalSecret } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { openHarness } from '../../../support/harness.ts';

test.each([
  ['chatelaine-rotated', 'its author or rotation date'],
  ['chatelaine-proven', 'that it was verified'],
])('a rotation is delivered, and says so if %s can’t be saved', async (key, missing) => {
  const harness = openHarness();
  await harness.ask('secret policy media/jellyfin every 30d');
  const annotate = harness.vault.annotate.bind(harness.vault);
  const refusal = fault('vault-unexpected');
  vi.spyOn(harness.vault, 'annotate').mockImplementation((path, change) =>
    annotate(path, (metadata) => {
      const patch = typeof change === 'function' ? change(metadata) : change;
      if (key in patch) throw refusal;
      return patch;
    }),
  );
  const card = await harness.ask('secret rotate media/jellyfin');
  expect(card.state).toBe('success');
  expect(card.lines?.map(plainText)).toContain(
    `Couldn’t save the metadata for v8: ${refusal.problem}. Vault may not show ${missing}.`,
  );
});

test('history names the author even if the dates of all keys don’t fit', async () => {
  const harness = openHarness();
  const keys = Array.from({ length: 300 }, (_, index) => `${'LONG_'.repeat(20)}${index}`);
  harness.vault.put('shop/many', Object.fromEntries(keys.map((key) => [key, 'old'])), {}, 1);
  harness.cluster.add(externalSecret('shop/many', ['shop/many']));
  await harness.ask('secret leaked shop/many --location vault-only --confirm');
  const [newest = ''] = (await harness.ask('secret history shop/many')).lines ?? [];
  expect(plainText(newest)).toMatch(/^● v2: .*, U0ADMIN rotated 300 keys after a leak/);
  // Otherwise an undo would conclude that this version changed no key.
  expect(readVersionRecords(harness.vault.store.entry('shop/many'))).toEqual([]);
});
