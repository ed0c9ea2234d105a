/** Rotating a key that no ExternalSecret reads. */

import { expect, test } from 'vitest';
import { canary, openHarness, shownText } from '../../../support/harness.ts';

async function todoAfterRotation(versions: number, custom = {}, harness = openHarness()): Promise<string> {
  const metadata = { 'chatelaine-locations': 'spare=vault-only', ...custom };
  harness.vault.put('media/sonarr', { token: canary, spare: canary }, metadata, versions);
  await harness.ask('secret rotate media/sonarr spare');
  expect(harness.vault.writes).toContain('patch media/sonarr spare');
  return shownText(await harness.ask('secret todo --kind undelivered'));
}

test('leaves nothing to sync', async () => {
  expect(await todoAfterRotation(1)).toContain('No open items');
  expect(await todoAfterRotation(3, { 'chatelaine-proven': 'v3' })).toContain('No open items');
});

test('doesn’t vouch for someone else’s earlier write', async () => {
  const harness = openHarness();
  expect(await todoAfterRotation(3, { 'chatelaine-proven': 'v2' }, harness)).toContain('No open items');
  expect(harness.vault.store.entry('media/sonarr').custom['chatelaine-proven']).toBe('v2');
});
