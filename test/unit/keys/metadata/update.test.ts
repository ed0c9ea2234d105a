/** Commands that change one path at the same time keep each other's changes. */

import { expect, test } from 'vitest';
import { canary, openHarness } from '../../../support/harness.ts';

test.each([
  ['--every 30d', 'chatelaine-every'],
  ['--expires 20d', 'chatelaine-values'],
  ['--location shared', 'chatelaine-locations'],
  ['--renew-url https://example.com/keys', 'chatelaine-renew'],
])('two policies with %s are both saved', async (flag, entry) => {
  const harness = openHarness();
  const path = 'media/jellyfin';
  harness.vault.put(path, { 'a-token': canary, 'b-token': canary });
  await Promise.all(['a-token', 'b-token'].map((key) => harness.ask(`secret policy ${path} ${key} ${flag}`)));
  expect(harness.vault.secrets.get(path)?.custom[entry]?.match(/[ab]-token=/g)).toHaveLength(2);
});
