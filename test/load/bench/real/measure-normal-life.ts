/** Counts the alerts during routine restarts, and the audited requests of an idle bot. */

import { type OutageSite, type OutageSiteOptions, openOutageSite } from '../../../real/outage-site.ts';
import { until } from '../../../real/servers/until.ts';
import { healthOf } from '../../../real/servers/vault.ts';
import type { Row } from '../report.ts';
import { sampleSize } from '../sample-size.ts';
import { pause } from '../start-child.ts';
import { none, products } from './measure-outages.ts';

const minute = 60_000;
const lifeMs = sampleSize(20, 3) * minute;
const idleMs = sampleSize(4, 1) * minute;

/** How long a pod is gone when it is restarted. */
const podGapMs = 15_000;

/** The bot has its default timings. */
export async function measureNormalLife(): Promise<readonly Row[]> {
  // Both sites mostly wait.
  return (await Promise.all((['bao', 'vault'] as const).map(measureProduct))).flat();
}

async function measureProduct(cli: OutageSiteOptions['cli']): Promise<readonly Row[]> {
  const site = await openOutageSite({ cli, alerts: {}, autoUnseals: true });
  try {
    let bot = await site.startBot();
    const began = performance.now();
    // This includes the few requests with which External Secrets validates its stores.
    const before = site.audit.requests();
    await pause(idleMs);
    const perMinute = ((site.audit.requests() - before) / idleMs) * minute;
    const refresh = { spec: { refreshInterval: '1m' } };
    await site.cluster.adminApi.patch(
      'merge',
      '/apis/external-secrets.io/v1/namespaces/media/externalsecrets/web',
      refresh,
    );
    const restartBot = async (): Promise<void> => {
      await bot.stop();
      bot = await site.startBot();
    };
    let rounds = 0;
    for (; rounds === 0 || performance.now() - began < lifeMs; rounds += 1) {
      for (const event of [restartVault, stepDown, restartController, stepDown, restartBot]) {
        await event(site);
        await pause(30_000);
      }
    }
    const alerts = site.messages().filter(({ isReply }) => !isReply);
    for (const { text } of site.messages()) console.error(text);
    const minutes = ((performance.now() - began) / minute).toFixed(0);
    return [
      none(
        `${products[cli]}: alerts in ${minutes} minutes, with ${rounds} rounds of restarts and step-downs`,
        alerts.length,
      ),
      {
        what: `${products[cli]}: all audited requests a minute while the bot is idle`,
        measured: perMinute.toFixed(1),
        target: '≤ 6',
        met: perMinute <= 6,
      },
    ];
  } finally {
    await site.close();
  }
}

async function restartVault({ vault }: OutageSite): Promise<void> {
  for (const node of vault.replicas.toReversed()) {
    await vault.kill(node, 'SIGTERM');
    await pause(podGapMs);
    await vault.start(node);
    await until(async () => [200, 429].includes(await healthOf(node.address)), {
      what: `${node.name} to unseal`,
    });
    await pause(5_000);
  }
}

async function stepDown({ type }: OutageSite): Promise<void> {
  await type('bao operator step-down');
}

/** The old pod is gone before the new one starts, which is the worse of a Deployment's two strategies. */
async function restartController({ cluster, type }: OutageSite): Promise<void> {
  const scale = 'kubectl scale deployment/external-secrets -n external-secrets --replicas';
  await cluster.operator.stop();
  await type(`${scale}=0`);
  await pause(podGapMs);
  await cluster.operator.start();
  await type(`${scale}=1`);
}
