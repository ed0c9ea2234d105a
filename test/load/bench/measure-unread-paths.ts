/** Measures the memory and the idle requests of a bot whose mount has 10,000 paths. */

import { seedHomelab } from '../../../playground/kubernetes/seed.ts';
import { seedSynthetic, syntheticPath } from '../../../playground/kubernetes/seed-synthetic.ts';
import { homelab } from '../../../playground/vault/seed.ts';
import { waitFor } from '../../../playground/wait-for.ts';
import { settledMemory } from './measure-cache.ts';
import { pause } from './start-child.ts';
import { withBot } from './with-bot.ts';

const size = 10_000;

/** Its message is the only reason to list the mount in the background. */
function waitingApp() {
  const { apiVersion, kind, spec } = seedSynthetic(1).objects.find((each) => each.kind === 'ExternalSecret');
  const data = [{ secretKey: 'password', remoteRef: { key: 'media/newcomer', property: 'password' } }];
  return {
    apiVersion,
    kind,
    metadata: { namespace: 'media', name: 'newcomer' },
    spec: { secretStoreRef: spec.secretStoreRef, data },
  };
}

export async function measureUnreadPaths(
  bundle: string,
  add: (what: string, value: number | undefined) => void,
): Promise<void> {
  const paths = Array.from({ length: size }, (_, index) => ({
    path: syntheticPath(index),
    keys: { password: 'password' },
    version: 1,
  }));
  const runs = [0, size].map((read) => {
    let [requests, scanned, isOffered] = [0, 0, false];
    const options = {
      seed: { objects: [...seedHomelab().objects, ...seedSynthetic(read).objects, waitingApp()] },
      vaultSeed: [...homelab, ...paths],
      hasMetrics: true,
      record({ url, body }) {
        requests += 1;
        if (url.includes('/subkeys/synthetic/')) scanned += 1;
        isOffered ||= url.includes('chat.postMessage') && body.includes('newcomer');
      },
    };
    return withBot(bundle, options, async (_world, bot) => {
      await waitFor(() => isOffered, 'the message about the new app', 120_000);
      // The bot isn't idle until it has filled its metadata cache.
      await waitFor(() => scanned >= read, 'the first scan', 300_000);
      await pause(12_000);
      requests = 0;
      await pause(60_000);
      add(`idle requests per minute, ${read} of ${size} paths read`, requests);
      add(`resident MB, ${read} of ${size} paths read`, await settledMemory(bot));
    });
  });
  await Promise.all(runs);
}
