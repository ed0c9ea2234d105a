/** Measures how the cost of `/secret leaked` grows with the number of keys in one path. */

import type { JsonObject, Manifest } from '../../../playground/kubernetes/api/kube-object.ts';
import { seedHomelab } from '../../../playground/kubernetes/seed.ts';
import { channels, people } from '../../../playground/slack/seed.ts';
import { until } from '../../support/until.ts';
import { judge, milliseconds, type Row } from './report.ts';
import { sampleSize } from './sample-size.ts';
import { deployment } from './seed-rotations.ts';
import { pause } from './start-child.ts';
import { type BenchOptions, withBot } from './with-bot.ts';

/** The bot doesn’t verify an ExternalSecret with more than 500 `data` entries. */
const [few, many] = [sampleSize(50, 10), sampleSize(500, 100)];

const path = 'bench/all';

/** The bot goes on recording a leak after its last message. */
const afterwardsMs = 5_000;

/** The two ways in which an ExternalSecret reads every key. */
const shapes: Readonly<Record<string, (keys: readonly string[]) => JsonObject>> = {
  dataFrom: () => ({ dataFrom: [{ extract: { key: path } }] }),
  data: (keys) => ({
    data: keys.map((key) => ({ secretKey: key, remoteRef: { key: path, property: key } })),
  }),
};

export async function measureManyKeys(bundle: string): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const [shape, readsOf] of Object.entries(shapes)) {
    const [small, large] = [await reportLeak(bundle, few, readsOf), await reportLeak(bundle, many, readsOf)];
    rows.push(
      {
        what: `/secret leaked, ${few} and ${many} keys read with ${shape}`,
        measured: `${milliseconds(small)} and ${milliseconds(large)} of CPU`,
        figures: { [`leak of 500 keys with ${shape}, s`]: large / 1000 },
      },
      judge('  CPU time, as a ratio', large / small, 15),
    );
  }
  return rows;
}

function externalSecret(reads: JsonObject): Manifest {
  return {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { namespace: 'bench', name: 'all' },
    spec: {
      refreshInterval: '1h',
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      target: { name: 'all-secret' },
      ...reads,
    },
  };
}

function reportLeak(
  bundle: string,
  count: number,
  readsOf: (keys: readonly string[]) => JsonObject,
): Promise<number> {
  const keys = Array.from({ length: count }, (_, index) => `ITEM_${index}`);
  const options: BenchOptions = {
    seed: {
      objects: [...seedHomelab().objects, externalSecret(readsOf(keys)), deployment('bench', 'all', 1)],
    },
    vaultSeed: [{ path, keys: Object.fromEntries(keys.map((key) => [key, 'hex'])), version: 1 }],
    timing: { reconcileMs: 85, spreadMs: 0, rolloutMs: 1 },
    // On a busy machine, the usual lease may expire while the bot waits for a core.
    configuration: { alerts: undefined, operations: { leaseSeconds: 120 } },
  };
  return withBot(bundle, options, async ({ slack, vault }, bot) => {
    const [user, channel] = [people.admin, channels.platform];
    const replies = () => slack.conversation(user, channel).filter((each) => each.fromApp && !each.threadTs);
    async function say(text: string): Promise<string> {
      const known = replies().length;
      const result = (): string | undefined => replies()[known]?.text;
      await slack.say({ user, channel, text });
      await until(`${text} has ended`, () => result()?.startsWith('🔄') === false, 180_000);
      console.error(`  ${count} keys: ${result()?.slice(0, 80)}`);
      return result() ?? '';
    }
    await say(`/secret rotate ${path} ITEM_1 --location vault-only`);
    const before = bot.cpuMs();
    const text = await say(`/secret leaked ${path} --location vault-only --confirm`);
    if (vault.read(path)?.version !== 3 || !text.includes(`Replaced ${count} leaked values`))
      throw new Error(`the command failed: ${text}`);
    await pause(afterwardsMs);
    return bot.cpuMs() - before;
  });
}
