/** Rotating a key that no ExternalSecret reads. */

import { expect, test } from 'vitest';
import { canary, openHarness, shownText } from '../../../support/harness.ts';

async function todoAfterRotation(versions: number, custom = {}): Promise<string> {
  const harness = openHarness();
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

test('doesn’t vouch for an earlier write', async () => {
  expect(await todoAfterRotation(3, { 'chatelaine-proven': 'v2' })).toContain('Sync media/sonarr');
});
