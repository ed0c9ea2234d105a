import { expect, test } from 'vitest';
import { observeSync } from '../../../../../src/features/alerts/link/observe.ts';
import { FakeCluster } from '../../../../support/fake-cluster.ts';

test('reads one cluster only after another’s webhook has answered', async () => {
  const [quick, slow] = [new FakeCluster(), new FakeCluster()];
  const webhook = Promise.withResolvers<undefined>();
  slow.testWebhook = () => webhook.promise;
  const mounts = [quick, slow].map((each) => ({
    id: 'kv',
    vaultName: 'main',
    cluster: each,
    secretSync: each,
  }));
  const observed = observeSync(mounts, { signal: new AbortController().signal, requestId: 'test' });
  await new Promise(setImmediate);
  quick.isBehind = true;
  webhook.resolve(undefined);
  expect((await observed)[0].health).toMatchObject([{ isBehind: true }]);
});
