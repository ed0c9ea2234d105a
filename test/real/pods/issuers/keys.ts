/** Scenarios in which the worker issues and revokes the keys of real S3 servers. */

import { expect } from 'vitest';
import { sample } from '../../../support/sample.ts';
import { applyManifests, type Manifest } from '../../servers/manifests.ts';
import { s3Status } from '../../servers/s3.ts';
import { until } from '../../servers/until.ts';
import { workloadManifest } from '../app-manifests.ts';
import type { App } from '../apps.ts';
import { isReady, listPods, signal } from '../pod.ts';
import { startReader } from './reader.ts';
import { issuerScenario } from './scenario.ts';
import { garage, type KeyAccount, keyInVault, keyValues, minio, seaweedfs } from './servers.ts';

/** How the server answers the keys in the app's first two versions. */
function statuses({ server }: KeyAccount, app: App): Promise<readonly number[]> {
  const [bucket = ''] = app.id.split('/');
  return Promise.all([1, 2].map(async (version) => s3Status(server, await keyInVault(app, version), bucket)));
}

/** A Job that has the app's key, and runs until `signal`. */
function backupJob(namespace: string): Manifest {
  const container = { envFrom: [{ secretRef: { name: 'web' } }] };
  const { metadata, spec } = workloadManifest(namespace, {
    name: 'backup',
    script: 'await_signal',
    container,
  });
  const { template } = spec as { readonly template: { readonly spec: object } };
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata,
    spec: { template: { ...template, spec: { ...template.spec, restartPolicy: 'Never' } } },
  };
}

export function issuedKeys(): void {
  for (const server of sample([garage, seaweedfs, minio], (each) => each !== seaweedfs)) {
    issuerScenario(server, 'a key is replaced without a failed request', async ({ apps, chat }, account) => {
      const app = await startReader(apps, account);
      expect((await chat.ask(`/secret rotate ${app.id} TOKEN`)).state).toBe('success');
      expect(await statuses(account, app)).toEqual([403, 200]);
      expect(await app.results()).toEqual([`${account.key.id} 200`, `${(await keyInVault(app)).id} 200`]);
    });
  }

  issuerScenario(
    garage,
    'a leaked key is deleted before the restart on request',
    async ({ apps, chat }, account) => {
      const app = await startReader(apps, account);
      expect((await chat.ask(`/secret leaked ${app.id} --revoke-first --confirm`)).state).toBe('success');
      const [leaked, issued] = [account.key.id, (await keyInVault(app)).id];
      expect(await app.results()).toEqual([`${leaked} 200`, `${leaked} 403`, `${issued} 200`]);
      expect(await app.valueInVault(1)).toBeUndefined();
    },
  );

  issuerScenario(garage, 'a rollback revokes the new key', async ({ apps, chat }, account) => {
    const app = await startReader(apps, account, `[ $KEY_ID = ${account.key.id} ] || crash`);
    const { text, states } = await chat.ask(`/secret rotate ${app.id} TOKEN`);
    expect(text).toContain('Undid');
    expect(states).not.toContain('success');
    expect(await keyInVault(app, 3)).toEqual(account.key);
    expect(await statuses(account, app)).toEqual([200, 403]);
    expect(await app.results()).toEqual([`${account.key.id} 200`]);
  });

  issuerScenario(
    garage,
    'a stuck rollout revokes nothing until it has finished',
    async ({ bot, apps, chat }, account) => {
      const { adminApi } = bot.cluster;
      const app = await startReader(apps, account, `[ $KEY_ID = ${account.key.id} ] || await_signal`);
      const deployment = `/apis/apps/v1/namespaces/${apps.namespace}/deployments/web`;
      await adminApi.patch('merge', deployment, { spec: { progressDeadlineSeconds: 5 } });
      expect((await chat.ask(`/secret rotate ${app.id} TOKEN --no-rollback`)).states).not.toContain(
        'success',
      );
      expect(await statuses(account, app)).toEqual([200, 200]);
      expect((await chat.ask(`/secret todo ${apps.namespace}`)).text).toMatch(/revoke/i);

      await adminApi.patch('merge', deployment, { spec: { progressDeadlineSeconds: 600 } });
      await signal(await app.podThat('is stuck', (pod) => !isReady(pod) && pod.status.podIP !== undefined));
      await app.podThat('has replaced the old one', async () => (await app.pods()).length === 1);
      expect((await chat.ask(`/secret revoke ${app.id} TOKEN`)).state).toBe('success');
      expect(await statuses(account, app)).toEqual([403, 200]);
      expect(await app.results()).toEqual([`${account.key.id} 200`, `${(await keyInVault(app)).id} 200`]);
    },
  );

  issuerScenario(
    garage,
    'a mounted key and a running Job are waited for, and undo enables the old key',
    async ({ bot, apps, chat }, account) => {
      const mountOnly = { state: { secret: { secretName: 'web' } }, container: { envFrom: [] } };
      const app = await apps.start({
        ...mountOnly,
        script: 'TOKEN=$(cat /state/TOKEN); serve; idle',
        probe: true,
        values: keyValues(account.key),
      });
      await applyManifests(bot.cluster.adminApi, [backupJob(apps.namespace)]);
      const backup = await until(
        async () => (await listPods(bot.cluster, apps.namespace, 'backup')).find(isReady),
        { what: 'the Job to run', deadlineMs: 90_000 },
      );

      const answer = await chat.send(`/secret rotate ${app.id} TOKEN`);
      const waiting = await answer.until(
        'the wait for the Job',
        ({ state, text }) => state !== 'working' || /backup.*may have the old credential/.test(text),
      );
      expect(waiting.state).toBe('working');
      expect(await statuses(account, app)).toEqual([200, 200]);
      await signal(backup);
      expect((await answer.result()).state).toBe('success');
      expect(await app.runningValues()).toEqual([await app.valueInVault(2)]);
      expect(await statuses(account, app)).toEqual([403, 200]);

      expect((await chat.ask(`/secret undo ${app.id} --confirm`)).state).toBe('success');
      expect(await app.runningValues()).toEqual([app.initialValue]);
      expect(await statuses(account, app)).toEqual([200, 403]);
    },
  );
}
