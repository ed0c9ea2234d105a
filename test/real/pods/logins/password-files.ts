/** Scenarios in which a server reads its password from a mounted file, and a client gets it as a variable. */

import { expect } from 'vitest';
import { applyManifests } from '../../servers/manifests.ts';
import { until } from '../../servers/until.ts';
import { workloadManifest } from '../app-manifests.ts';
import { isReady, listPods, type Pod, valueIn } from '../pod.ts';
import { type LoginScene, loginScenario } from './scenario.ts';
import { redisWithPasswordFile } from './servers.ts';

/** Returns a function that finds the client's pod, once it has only one. */
async function startClient({ bot, apps }: LoginScene): Promise<() => Promise<Pod>> {
  const container = { envFrom: [{ secretRef: { name: 'web' } }] };
  await applyManifests(bot.cluster.adminApi, [
    workloadManifest(apps.namespace, { name: 'client', probe: true, container }),
  ]);
  const find = async () => {
    const pods = await listPods(bot.cluster, apps.namespace, 'client');
    return pods.length === 1 ? pods.find(isReady) : undefined;
  };
  const onlyPod = () => until(find, { what: 'the client to serve', deadlineMs: 90_000, pollMs: 500 });
  await onlyPod();
  return onlyPod;
}

async function expectWorking({ truth, accepts }: LoginScene, client: Pod): Promise<void> {
  expect(await truth()).toEqual({ old: false, inVault: true });
  expect(await accepts((await valueIn(client)) ?? '')).toBe(true);
}

const startOf = (pod: Pod | undefined) =>
  Date.parse(pod?.status.containerStatuses?.[0]?.state.running?.startedAt ?? '');

export function passwordFiles(): void {
  loginScenario(
    redisWithPasswordFile,
    'a server that mounts its password is restarted',
    async (scene) => {
      const { app, chat } = scene;
      const client = await startClient(scene);
      const rotate = `/secret rotate ${app.id} TOKEN --location vault-only`;
      expect((await chat.ask(rotate)).state).toBe('success');
      await expectWorking(scene, await client());
    },
    'none',
  );

  loginScenario(
    redisWithPasswordFile,
    'a check identifies the server, which restarts first',
    async (scene) => {
      const { app, chat } = scene;
      const client = await startClient(scene);
      const { state, text } = await chat.ask(`/secret rotate ${app.id} TOKEN --location vault-only`);
      expect(text).toContain('accepted the new TOKEN, and refused the old one');
      expect(state).toBe('success');
      await expectWorking(scene, await client());
      expect(startOf(await client())).toBeGreaterThanOrEqual(startOf((await app.pods()).find(isReady)));
    },
  );
}
