/** Plays a `vault kv put` that drops an encryption key from a path that the bot has never delivered. */

import { externalSecret, type FakeCluster, workload } from './fake-cluster.ts';
import type { FakeVault } from './fake-vault.ts';

export function dropEncryptionKey({ vault, cluster }: { vault: FakeVault; cluster: FakeCluster }): void {
  const path = 'apps/n8n';
  vault.put(path, { token: 'x', N8N_ENCRYPTION_KEY: 'x' }, {}, 1);
  cluster.add(externalSecret(path, [path]));
  cluster.run(workload(path));
  vault.overwrite(path, { token: 'x' });
}
