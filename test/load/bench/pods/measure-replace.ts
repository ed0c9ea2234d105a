/** Compares the change of a RabbitMQ password, without a settle time, with a script that makes the same calls and starts no Job. */

import { randomUUID } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { type App, newNamespace, openApps } from '../../../real/pods/apps.ts';
import { installBot } from '../../../real/pods/install-bot.ts';
import { serviceAddress } from '../../../real/servers/control-plane.ts';
import type { PodCluster } from '../../../real/servers/pods/pod-cluster.ts';
import { openProcesses } from '../../../real/servers/processes.ts';
import { type Rabbitmq, startRabbitmq } from '../../../real/servers/rabbitmq.ts';
import { until } from '../../../real/servers/until.ts';
import { vaultCall } from '../../../real/support.ts';
import type { Row } from '../report.ts';
import { sampleSize } from '../sample-size.ts';
import { deliverBare } from './bare-calls.ts';
import { compareMeans } from './compare-means.ts';
import { timeCommand } from './time-command.ts';

export async function measureReplace(): Promise<readonly Row[]> {
  const processes = await openProcesses();
  const server = await startRabbitmq(processes, serviceAddress);
  const namespace = newNamespace();
  const entries = [{ path: `${namespace}/bot`, identity: 'bot' }];
  const bot = await installBot(0, [{ type: 'rabbitmq', settings: { url: server.url }, entries }]);
  const apps = await openApps(bot.cluster, namespace);
  const forBot = await apps.start({ name: 'bot', probe: true });
  const forScript = await apps.start({ name: 'script', probe: true });
  await server.addUser('bot', forBot.initialValue, 'administrator');
  await server.addUser('script', forScript.initialValue, 'administrator');
  const { address, rootToken } = bot.cluster.vault;
  // The daily limit of rotations depends on the number of versions that Vault keeps.
  await vaultCall(address, rootToken)('PATCH', `kv/metadata/${forBot.id}`, { max_versions: 100 });
  const times = { bot: [] as number[], script: [] as number[] };
  const rounds = sampleSize(10, 1);
  for (let round = 0; round < rounds; round += 1) {
    // The kubelet reports once a second. Without a pause, all samples would start at the same point of its cycle.
    const pauseMs = (1_000 * round) / rounds;
    await setTimeout(pauseMs);
    times.bot.push(await timeCommand(bot.newChat(), `/secret rotate ${forBot.id} TOKEN --confirm`));
    await setTimeout(pauseMs);
    const began = performance.now();
    await replaceBare(bot.cluster, server, forScript);
    times.script.push(performance.now() - began);
  }
  await apps.remove();
  await Promise.all([bot.close(), processes.stop()]);
  return compareMeans(
    times,
    'changing a RabbitMQ password, until the old one is refused',
    'a script that makes the same calls',
  );
}

async function replaceBare(cluster: PodCluster, server: Rabbitmq, app: App): Promise<void> {
  const [old, value] = [(await app.valueInVault()) ?? '', randomUUID()];
  const prove = async (right: string, wrong: string): Promise<void> => {
    for (const password of [right, wrong, right])
      if (((await server.logIn('script', password)) !== undefined) !== (password === right))
        throw new Error('RabbitMQ has another password');
  };
  await prove(old, 'made-up');
  await server.addUser('script', value, ((await server.logIn('script', old)) ?? []).join());
  await server.logIn('script', value);
  const untilRolledOut = await deliverBare(cluster, app, value);
  await untilRolledOut();
  // A finished rollout leaves out the terminating pod, which still uses the old password.
  await until(async () => (await app.pods()).length === 1, { what: 'the old pod to stop', pollMs: 50 });
  await prove(value, old);
}
