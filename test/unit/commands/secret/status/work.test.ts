import { expect, onTestFinished, test } from 'vitest';
import { externalSecret, workload } from '../../../../support/fake-cluster.ts';
import { canary, openHarness, shownText } from '../../../../support/harness.ts';
import { until } from '../../../../support/until.ts';

test('a version that is still being checked doesn’t hide a key that its secret has lost', async () => {
  const path = 'shop/web';
  const harness = openHarness({ settings: { rolloutSeconds: 600 } });
  onTestFinished(() => harness.operations.close());
  harness.vault.put(path, { token: canary }, { 'chatelaine-locations': 'token=vault-only' });
  harness.vault.put('shop/data', { url: canary, ENCRYPTION_KEY: canary }, {}, 1);
  const reads = [
    { path, how: 'data', property: 'token' },
    { path: 'shop/data', how: 'extract' },
  ];
  harness.cluster.add(externalSecret(path, [], { reads }));
  harness.cluster.run(workload(path));
  harness.cluster.hanging.add('web');
  harness.ask(`secret rotate ${path} token`).catch(() => undefined);
  await until('the app restarts', () => harness.cluster.restarted.length > 0);
  expect(await harness.ask(`secret status ${path}`)).toMatchObject({
    title: `Version 8 of ${path} is still being checked`,
    lines: [],
  });
  harness.vault.overwrite('shop/data', { url: canary });
  expect(shownText(await harness.ask(`secret status ${path}`))).toMatch(/removed the encryption key/);
});
