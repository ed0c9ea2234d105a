/** Compares the rotation of a Garage key, without a settle time, with a script that has admin access and starts no Job. */

import { setTimeout } from 'node:timers/promises';
import { type App, newNamespace, openApps } from '../../../real/pods/apps.ts';
import { installBot } from '../../../real/pods/install-bot.ts';
import { garageIssuer, keyInVault, keyValues } from '../../../real/pods/issuers/servers.ts';
import { serviceAddress } from '../../../real/servers/control-plane.ts';
import { type Garage, startGarage } from '../../../real/servers/garage.ts';
import type { PodCluster } from '../../../real/servers/pods/pod-cluster.ts';
import { openProcesses } from '../../../real/servers/processes.ts';
import { type S3Key, s3Status } from '../../../real/servers/s3.ts';
import { until } from '../../../real/servers/until.ts';
import { vaultCall } from '../../../real/support.ts';
import type { Row } from '../report.ts';
import { sampleSize } from '../sample-size.ts';
import { deliverBare } from './bare-calls.ts';
import { compareMeans } from './compare-means.ts';
import { timeCommand } from './time-command.ts';

export async function measureIssuer(): Promise<readonly Row[]> {
  const processes = await openProcesses();
  const garage = await startGarage(processes, serviceAddress);
  const namespace = newNamespace();
  const [botKey, scriptKey] = [await garage.createKey('bot'), await garage.createKey('script')];
  const entry = { path: `${namespace}/bot`, identity: 'bot', idKey: 'KEY_ID', initialId: botKey.id };
  const bot = await installBot(0, [{ ...garageIssuer(garage), entries: [entry] }]);
  const apps = await openApps(bot.cluster, namespace);
  const forBot = await apps.start({ name: 'bot', probe: true, values: keyValues(botKey) });
  const forScript = await apps.start({ name: 'script', probe: true, values: keyValues(scriptKey) });
  const { address, rootToken } = bot.cluster.vault;
  // The daily limit of rotations depends on the number of versions that Vault keeps.
  await vaultCall(address, rootToken)('PATCH', `kv/metadata/${forBot.id}`, { max_versions: 100 });
  const times = { bot: [] as number[], script: [] as number[] };
  const rounds = sampleSize(20, 1);
  for (let round = 0; round < rounds; round += 1) {
    // A sample ends when the kubelet reports, once a second. Without a pause, all would start at the same point of its cycle.
    const pauseMs = (1_000 * round) / rounds;
    const old = await keyInVault(forBot);
    await setTimeout(pauseMs);
    times.bot.push(await timeCommand(bot.newChat(), `/secret rotate ${forBot.id} TOKEN`));
    await requireStatus(garage, old, 403);
    await setTimeout(pauseMs);
    const began = performance.now();
    await rotateBare(bot.cluster, garage, forScript);
    times.script.push(performance.now() - began);
  }
  await apps.remove();
  await Promise.all([bot.close(), processes.stop()]);
  return compareMeans(
    times,
    'rotating a Garage key, until the old one is disabled',
    'a script with admin access',
  );
}

async function rotateBare(cluster: PodCluster, garage: Garage, app: App): Promise<void> {
  const old = await keyInVault(app);
  const { buckets } = await garage.api<{ buckets: { id: string; permissions: object }[] }>(
    `GetKeyInfo?id=${old.id}`,
  );
  const { accessKeyId, secretAccessKey } = await garage.api<
    Record<'accessKeyId' | 'secretAccessKey', string>
  >('CreateKey', { name: 'script' });
  for (const { id, permissions } of buckets)
    await garage.api('AllowBucketKey', { bucketId: id, accessKeyId, permissions });
  await requireStatus(garage, { id: accessKeyId, secret: secretAccessKey }, 200);
  const untilRolledOut = await deliverBare(cluster, app, secretAccessKey, { KEY_ID: accessKeyId });
  await untilRolledOut();
  // A finished rollout leaves out the terminating pod, which still uses the old key.
  await until(async () => (await app.pods()).length === 1, { what: 'the old pod to stop', pollMs: 50 });
  await garage.api(`UpdateKey?id=${old.id}`, { expiration: '2000-01-01T00:00:00Z' });
  await requireStatus(garage, old, 403);
}

async function requireStatus(garage: Garage, key: S3Key, expected: number): Promise<void> {
  const status = await s3Status(garage, key, '');
  if (status !== expected) throw new Error(`Garage answered ${key.id} with ${status} instead of ${expected}`);
}
