/** Scenarios that test whether the bot rolls back on evidence, and only then. */

import { expect } from 'vitest';
import { programPath } from '../servers/locate.ts';
import { applyManifests } from '../servers/manifests.ts';
import { addBusybox, addProgram, importImage } from '../servers/pods/images.ts';
import { until } from '../servers/until.ts';
import { scripts, workloadManifest } from './app-manifests.ts';
import { rotate } from './commands.ts';
import { containersOf, isReady, listPods, signal, valueIn } from './pod.ts';
import { expectRolledBack } from './rollbacks.ts';
import { scenario } from './scenario.ts';

export function evidence(): void {
  scenario('a log shipper that exits once causes no rollback', async ({ apps, chat }) => {
    const app = await apps.start({ replicas: 2, probe: true, shipperScript: 'await_signal; exit 137' });
    const answer = await chat.send(rotate(app));
    expect((await answer.result()).state).toBe('success');
    await signal(await app.podThat('is ready', isReady));
    const { state } = await answer.until('a remark', ({ text }) => text.includes('doesn’t blame'));
    expect(state).toBe('success');
    expect(await app.valueInVault(3)).toBeUndefined();
  });

  scenario('undo takes over from a rotation that waits for a pod', async ({ bot, apps, chat }) => {
    const app = await apps.start({
      script: scripts.neverReady,
      probe: true,
      spec: { strategy: { type: 'Recreate' } },
    });
    const rotation = await chat.send(rotate(app));
    await rotation.until('the outage', ({ text }) => text.includes('no pod is serving'));
    expect((await bot.newChat().ask(`/secret undo ${app.id} --confirm`)).state).toBe('success');
    expect(await app.runningValues()).toEqual([app.initialValue]);
    expect((await rotation.result()).text).toContain('someone started an undo');
  });

  scenario(
    'a client that exits until Redis has restarted causes no rollback',
    async ({ bot, apps, chat }) => {
      const redis = await programPath('redis-server');
      const image = 'images.test/redis:1';
      // Redis finds its libraries relative to its own path.
      await importImage(image, { Env: ['PATH=/bin'] }, async (root) => {
        await addBusybox(root);
        await addProgram(root, redis, redis);
      });
      // The cluster has no DNS, so Redis leaves its address in a directory on the node.
      const state = { hostPath: { path: `/tmp/${apps.namespace}`, type: 'DirectoryOrCreate' } };
      const logIn = (host: string) =>
        `printf 'AUTH %s\\r\\nQUIT\\r\\n' "$TOKEN" | nc ${host} 6379 | head -n 1 | grep -q OK`;
      const cache = await apps.start({
        image,
        state,
        probe: true,
        script: `is_initial || sleep 8; ${redis} --requirepass "$TOKEN" --save '' & until ${logIn('127.0.0.1')}; do sleep 1; done; hostname -i >/state/redis; serve; idle`,
      });
      const client = workloadManifest(apps.namespace, {
        name: 'client',
        state,
        probe: true,
        script: `${logIn('"$(cat /state/redis)"')} || exit 1; serve; idle`,
        container: { envFrom: [{ secretRef: { name: 'web' } }] },
      });
      await applyManifests(bot.cluster.adminApi, [client]);
      const clients = () => listPods(bot.cluster, apps.namespace, 'client');
      await until(async () => (await clients()).some(isReady), { what: 'the client', deadlineMs: 90_000 });
      const { state: result } = await chat.ask(rotate(cache));
      const [pod] = (await clients()).filter(isReady);
      expect(containersOf(pod!)[0]?.restartCount).toBeGreaterThan(0);
      expect(result).toBe('success');
      expect(await valueIn(pod!)).toBe(await cache.valueInVault(2));
      expect(await cache.valueInVault(3)).toBeUndefined();
    },
  );
}

/** Changes the bot's configuration, so it must run after the scenarios that need the first one. */
export function neverReadyApps(): void {
  scenario(
    'an app that never becomes ready is rolled back with the default limit',
    async ({ bot, apps, chat }) => {
      await bot.reconfigure();
      const options = { script: scripts.neverReady, probe: true };
      const [app, stateful, slow] = await Promise.all([
        apps.start({ ...options, spec: { strategy: { type: 'Recreate' } } }),
        apps.start({ ...options, name: 'db', kind: 'StatefulSet' }),
        apps.start({
          name: 'slow',
          script: 'is_initial || sleep 40; serve; idle',
          spec: { strategy: { type: 'Recreate' } },
          container: { startupProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1, failureThreshold: 200 } },
        }),
      ]);
      const [forStateful, forSlow] = [bot.newChat(), bot.newChat()];
      const answers = await Promise.all([
        chat.send(rotate(app)),
        forStateful.send(rotate(stateful)),
        forSlow.send(rotate(slow)),
      ]);

      await chat.notification(/isn’t ready/);
      await expectRolledBack(bot, app, await answers[0].result());

      await forStateful.notification(new RegExp(`kubectl delete pod -n ${apps.namespace} db-0`));
      await bot.cluster.adminApi.need('DELETE', `/api/v1/namespaces/${apps.namespace}/pods/db-0`);
      await expectRolledBack(bot, stateful, await answers[1].result());

      expect((await answers[2].result()).state).toBe('success');
    },
  );
}
