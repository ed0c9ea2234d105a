import { expect, test, vi } from 'vitest';
import { Changes } from '../../../../../src/adapters/clients/kubernetes/changes.ts';
import { readExternalSecret } from '../../../../../src/adapters/external-secrets/external-secret.ts';
import { SecretIndex } from '../../../../../src/adapters/external-secrets/secret-index.ts';
import { awaitSync } from '../../../../../src/adapters/external-secrets/sync/await-sync.ts';
import type { SyncContext } from '../../../../../src/adapters/external-secrets/sync/context.ts';
import { manualClock } from '../../../interfaces/slack/manual-clock.ts';
import { call, manifest } from '../../cluster.ts';

test.each([
  { syncs: 1, polls: 3 },
  { syncs: 16, polls: 0 },
])('$syncs failing ExternalSecrets cause $polls polls in the first 1.9 s', async ({ syncs, polls }) => {
  const clock = manualClock();
  const get = vi.fn(async () => undefined);
  const index = new SecretIndex({ addresses: [], mount: 'kv' });
  const context = { api: { get }, index, changes: new Changes(), clock, fallbackPollMs: 2_000 };
  const metadata = { uid: 'u', resourceVersion: '1', annotations: { 'force-sync': 'mark' } };
  const status = { conditions: [{ type: 'Ready', status: 'False' }] };
  for (let number = 0; number < syncs; number += 1) {
    const secret = readExternalSecret({ ...manifest(`media/app-${number}`, {}, metadata), status });
    index.put(secret);
    const ticket = { name: secret.name, uid: 'u', mark: 'mark', expected: 'after', before: '' };
    void awaitSync(context as unknown as SyncContext, ticket, call()).catch(() => undefined);
  }
  await clock.advance(1_900);
  expect(get).toHaveBeenCalledTimes(polls);
});
