/** Scenarios in which the apps accept their new value. */

import { expect } from 'vitest';
import { sample } from '../../support/sample.ts';
import { bringByHand } from '../bring-value.ts';
import { applyManifests } from '../servers/manifests.ts';
import { until } from '../servers/until.ts';
import { externalSecretManifest, scripts, workloadManifest } from './app-manifests.ts';
import { leaked, rotate } from './commands.ts';
import { isWaiting, signal } from './pod.ts';
import { scenario, settleSeconds } from './scenario.ts';

export function healthyApps(): void {
  scenario('the new process has the value that is in Vault', async ({ apps, chat }) => {
    const app = await apps.start({ probe: true });
    expect((await chat.ask(rotate(app))).state).toBe('success');
    const value = await app.valueInVault();
    expect(value).not.toBe(app.initialValue);
    expect(await app.runningValues()).toContain(value);
  });

  scenario(
    'running pods don’t prove a mistyped replacement for a leaked password',
    async ({ bot, apps, chat }) => {
      const app = await apps.start({ probe: true });
      await chat.ask(`/secret policy ${app.id} TOKEN --location shared`);
      await chat.ask(`/secret leaked ${app.id} --confirm`);
      await chat.send(`/secret set ${app.id} TOKEN`);
      const untilSaid = (what: string) =>
        until(async () => chat.transcript().includes(what), { what, deadlineMs: 300_000 });
      await untilSaid('chatelaine write');
      const typo = 'a-mistyped-value';
      await bringByHand(bot.cluster, chat.transcript(), [typo]);
      await untilSaid('the leaked v1 stays readable');
      expect(await app.runningValues()).toEqual([typo]);
      expect(await app.valueInVault(1)).toBe(app.initialValue);
    },
  );

  const workloads = [
    ['Deployment', 2],
    ['StatefulSet', 2],
    ['DaemonSet', undefined],
  ] as const;
  for (const [kind, replicas] of sample(workloads, ([each]) => each !== 'Deployment')) {
    scenario(
      `a ${kind} without a probe is green once all its processes have run with the new value`,
      async ({ apps, chat }) => {
        const app = await apps.start({ kind, ...(replicas && { replicas }) });
        const { state, changedAt } = await chat.ask(rotate(app));
        expect(state).toBe('success');
        expect(await app.runningValues()).toEqual(Array(replicas ?? 1).fill(await app.valueInVault()));
        for (const { status } of await app.pods()) {
          const startedAt = Date.parse(status.containerStatuses?.[0]?.state.running?.startedAt ?? '');
          expect(changedAt - startedAt).toBeGreaterThanOrEqual(settleSeconds * 1000);
        }
      },
    );
  }

  scenario('status is green for an app that waited for its first value', async ({ bot, apps, chat }) => {
    const app = await apps.declare();
    await applyManifests(bot.cluster.adminApi, [workloadManifest(apps.namespace, {})]);
    await app.podThat('waits for its Secret', (pod) => isWaiting(pod, 'CreateContainerConfigError'));
    await applyManifests(bot.cluster.adminApi, [externalSecretManifest(apps.namespace, 'web')]);
    await app.untilServing();
    expect(await app.runningValues()).toEqual([app.initialValue]);
    expect((await chat.ask(`/secret status ${app.id}`)).state).toBe('success');
  });

  scenario(
    'leaked names an old pod that is terminating, and deletes nothing until it is gone',
    async ({ apps, chat }) => {
      const app = await apps.start({ script: scripts.ignoresSigterm });
      const answer = await chat.send(leaked(app));
      const old = await app.podThat(
        'is terminating',
        ({ metadata }) => metadata.deletionTimestamp !== undefined,
      );
      const waiting = await answer.until(
        'the old pod’s name or a result',
        ({ state, text }) => text.includes(old.metadata.name) || state !== 'working',
      );
      expect(waiting).toMatchObject({ state: 'working', text: expect.stringMatching(/terminat/) });
      // A rotation that began later has to settle too, so by its end the first one only waits for the old pod.
      const later = await apps.start({ name: 'later' });
      expect((await chat.ask(rotate(later))).state).toBe('success');
      expect(await app.runningValues()).toContain(app.initialValue);
      expect(await app.valueInVault(1)).toBe(app.initialValue);

      await signal(old);
      expect((await answer.result()).state).toBe('success');
      expect(await app.runningValues()).toEqual([await app.valueInVault()]);
      expect(await app.valueInVault(1)).toBeUndefined();
    },
  );
}
