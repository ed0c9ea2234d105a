import { expect, test } from 'vitest';
import { openHarness, shownText } from '../../../../support/harness.ts';

test('secret status shows the location of each nested key', async () => {
  const harness = openHarness();
  const custom = { 'chatelaine-locations': 'smtp.password=external' };
  harness.vault.put('home/paperless', { smtp: { user: 'a', password: 'b' } }, custom);
  expect(shownText(await harness.ask('secret status home/paperless'))).toContain(
    'smtp.password: issued by a vendor',
  );
});
