/** Changes to one path's metadata are never lost, even on a server without check-and-set for it. */

import { expect, onTestFinished, test } from 'vitest';
import { startBotWorld } from '../../support/bot-world.ts';

test('simultaneous policies on HashiCorp Vault are all saved under a Lease, which is then removed', async () => {
  const world = await startBotWorld({ vaultRelease: { product: 'hashicorp', version: '2.0.1' } });
  onTestFinished(() => world.close());
  const keys = ['a-token', 'b-token', 'c-token', 'd-token'];
  await Promise.all(keys.map((key) => world.say(`/secret policy media/jellyfin ${key} --every 30d`)));
  const saved = () => world.vault.custom('media/jellyfin')['chatelaine-every']?.split(',').toSorted();
  await expect.poll(saved).toEqual(keys.map((key) => `${key}=30d`));
  const releases = () =>
    world.transcript.filter(({ method, url }) => method === 'DELETE' && url.includes('/leases/metadata-'));
  await expect.poll(releases).toHaveLength(keys.length);
});
