/** Measures what login checks add to a rotation, and compares the daily test with one bare Job. */

import { startHttpStandIn } from '../../../../playground/http-stand-in.ts';
import { type App, newNamespace, openApps } from '../../../real/pods/apps.ts';
import { rotate } from '../../../real/pods/commands.ts';
import { type Installation, installBot } from '../../../real/pods/install-bot.ts';
import { workerNamespace } from '../../../real/pods/worker-output.ts';
import { serviceAddress } from '../../../real/servers/control-plane.ts';
import { openPodCluster } from '../../../real/servers/pods/pod-cluster.ts';
import { until } from '../../../real/servers/until.ts';
import { vaultCall } from '../../../real/support.ts';
import { judge, milliseconds, type Row } from '../report.ts';
import { sampleSize } from '../sample-size.ts';
import { compareMeans } from './compare-means.ts';
import { timeCommand } from './time-command.ts';

const defaultSettleSeconds = 30;

const dailyPaths = Array.from({ length: 200 }, (_, at) => `daily/key-${at}`);

export async function measureLogins(): Promise<readonly Row[]> {
  let checked: App | undefined;
  const server = await startHttpStandIn(
    'app',
    async ({ url, headers }) => {
      const valid = url === '/daily' ? ['token'] : ((await checked?.runningValues()) ?? []);
      return { status: valid.some((value) => headers['authorization'] === `Bearer ${value}`) ? 200 : 401 };
    },
    { host: serviceAddress },
  );
  const namespace = newNamespace();
  const checkAt = (path: string, url: string) => ({
    path,
    key: 'TOKEN',
    type: 'http',
    url: server.url + url,
  });
  const checks = [
    checkAt(`${namespace}/checked`, '/app'),
    ...dailyPaths.map((path) => checkAt(path, '/daily')),
  ];
  const bot = await installBot(defaultSettleSeconds, [], checks);
  const apps = await openApps(bot.cluster, namespace);
  checked = await apps.start({ name: 'checked', probe: true });
  const plain = await apps.start({ name: 'plain', probe: true });
  const times = { bot: [] as number[], script: [] as number[] };
  for (let round = 0; round < sampleSize(2, 1); round += 1) {
    times.bot.push(await timeCommand(bot.newChat(), rotate(checked)));
    times.script.push(await timeCommand(bot.newChat(), rotate(plain)));
  }
  const daily = await measureDaily(bot);
  await Promise.all([apps.remove(), server.close()]);
  await bot.close();
  return [...compareMeans(times, 'a rotation with a login check', 'one without', 1.1), ...daily];
}

/**
 * A new leader starts the daily test within 15 minutes. Its time runs from the creation of its Job to its last record in
 * Vault.
 */
async function measureDaily(bot: Installation): Promise<readonly Row[]> {
  const { adminApi, vault } = openPodCluster();
  const call = vaultCall(vault.address, vault.rootToken);
  for (const path of dailyPaths)
    await call('POST', `kv/data/${path}`, { options: { cas: 0 }, data: { TOKEN: 'token' } });
  const jobs = `/apis/batch/v1/namespaces/${workerNamespace}/jobs`;
  const list = async () => (await adminApi.need('GET', jobs)).items;
  const known = new Set((await list()).map(({ metadata }) => metadata.name));
  await bot.killBots();
  const waiting = (what: string) => ({ what, deadlineMs: 1_200_000, pollMs: 50 });
  const job = await until(
    async () =>
      (await list()).find(
        ({ metadata }) => metadata.name.startsWith('login-checks-asked') && !known.has(metadata.name),
      ),
    waiting('the daily test'),
  );
  const began = performance.now();
  const isRecorded = async () =>
    (await call('GET', `kv/metadata/${dailyPaths.at(-1)}`)).body.data.custom_metadata?.[
      'chatelaine-login-tests'
    ]?.includes('accepted');
  await until(isRecorded, waiting('its results'));
  const botMs = performance.now() - began;
  const { annotations } = job.spec.template.metadata;
  const spec = { template: { metadata: { annotations }, spec: job.spec.template.spec } };
  const bareBegan = performance.now();
  await adminApi.need('POST', jobs, { metadata: { name: 'bare' }, spec });
  await until(
    async () => (await adminApi.need('GET', `${jobs}/bare`)).status.succeeded === 1,
    waiting('the bare Job'),
  );
  const bareMs = performance.now() - bareBegan;
  await adminApi.close();
  return [
    { what: 'the daily test of 200 keys, until its results are in Vault', measured: milliseconds(botMs) },
    { what: '  one Job that makes the same requests', measured: milliseconds(bareMs) },
    judge('  as a ratio', botMs / bareMs, 1.5),
  ];
}
