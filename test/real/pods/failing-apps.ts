/** Scenarios in which an app fails. */

import { execFile } from 'node:child_process';
import { isDeepStrictEqual, promisify } from 'node:util';
import { expect } from 'vitest';
import { sample } from '../../support/sample.ts';
import { applyManifests } from '../servers/manifests.ts';
import { images } from '../servers/pods/images.ts';
import { runtimeProgram } from '../servers/pods/runtime.ts';
import { until } from '../servers/until.ts';
import { type AppOptions, complaint, scripts, workloadManifest } from './app-manifests.ts';
import type { App } from './apps.ts';
import type { Shown } from './chat.ts';
import { leaked, rotate, rotateWithoutRollback } from './commands.ts';
import { containersOf, hasCrashed, isReady, isWaiting, signal } from './pod.ts';
import { scenario } from './scenario.ts';

const says = {
  nothingServes: /no pod is serving/i,
  oldPodServes: /still serving/i,
  wasHealthy: /was healthy before/i,
  wasFailing: /already failing/i,
};

/** Checks that a message is red, and names the app's crashed pod. */
export async function expectCrashReport(app: App, { state, text }: Shown): Promise<void> {
  expect(state).toBe('failure');
  expect(text).toMatch(/crash/i);
  const crashed = (await app.pods()).filter(hasCrashed).map(({ metadata }) => metadata.name);
  expect(crashed.filter((name) => text.includes(name))).not.toEqual([]);
}

const crashes: readonly (AppOptions & { readonly what: string; readonly facts: readonly RegExp[] })[] = [
  { what: 'a Deployment without a probe', script: scripts.crashesAfterStart, facts: [] },
  {
    what: 'a Deployment whose old pod keeps serving',
    script: scripts.crashesAtOnce,
    probe: true,
    facts: [says.oldPodServes],
  },
  {
    what: 'a Recreate Deployment',
    script: scripts.crashesAtOnce,
    probe: true,
    spec: { strategy: { type: 'Recreate' } },
    facts: [says.nothingServes],
  },
  {
    what: 'a StatefulSet',
    kind: 'StatefulSet',
    script: scripts.crashesAfterStart,
    facts: [says.nothingServes],
  },
  { what: 'a DaemonSet', kind: 'DaemonSet', script: scripts.crashesAfterStart, facts: [says.nothingServes] },
  { what: 'an init container', initScript: 'is_initial || crash', facts: [/migrate/, says.oldPodServes] },
  { what: 'a sidecar', sidecarScript: 'is_initial || { sleep 2; crash; }; idle', facts: [/proxy/] },
];

/** Other scenarios also crash a Deployment without a probe, a Recreate Deployment and a StatefulSet. */
const sampled = ['a Deployment whose old pod keeps serving', 'a DaemonSet', 'an init container', 'a sidecar'];

export function failingApps(): void {
  for (const { what, facts, ...options } of sample(crashes, (each) => sampled.includes(each.what))) {
    scenario(`a crash of ${what} is red, and offers undo`, async ({ apps, chat }) => {
      const app = await apps.start(options);
      const result = await chat.ask(rotateWithoutRollback(app));
      await expectCrashReport(app, result);
      expect(result.states).not.toContain('success');
      for (const fact of [...facts, says.wasHealthy, /undo/i]) expect(result.text).toMatch(fact);
      // The bot could have read the new value here, so it means something that Slack didn't get it.
      const messages = (await app.pods())
        .flatMap(containersOf)
        .flatMap(({ state, lastState }) => [state.terminated?.message, lastState.terminated?.message]);
      expect(messages).toContain(`${complaint} ${await app.valueInVault()}\n`);
    });
  }

  scenario('an app whose image is gone is not blamed on the new value', async ({ apps, chat }) => {
    const image = `images.test/${apps.namespace}:1`;
    const ctr = (...words: string[]) =>
      promisify(execFile)(runtimeProgram('ctr'), ['--namespace', 'k8s.io', 'images', ...words]);
    await ctr('tag', images.busybox, image);
    const app = await apps.start({ image, container: { imagePullPolicy: 'Never' } });
    await ctr('remove', image);
    const { state, text } = await chat.ask(rotate(app));
    expect(state).toBe('failure');
    expect(text).toContain('can’t pull its image');
    expect(text).not.toMatch(/undo|undid|broke/i);
    expect(await app.valueInVault(3)).toBeUndefined();
    await ctr('tag', images.busybox, image);
    const value = await app.valueInVault();
    const hasValue = async () => isDeepStrictEqual(await app.runningValues(), [value]);
    await until(hasValue, { what: 'a pod with the new value', deadlineMs: 120_000, pollMs: 1_000 });
    expect((await chat.ask(`/secret sync ${app.id}`)).state).toBe('success');
  });

  scenario('status is red while an app crashes, and undo repairs it', async ({ apps, chat }) => {
    const app = await apps.start({ script: scripts.crashesAfterStart });
    await chat.ask(rotateWithoutRollback(app));
    await app.podThat('is in back-off', (pod) => isWaiting(pod, 'CrashLoopBackOff'));
    await expectCrashReport(app, await chat.ask(`/secret status ${app.id}`));
    expect((await chat.ask(`/secret undo ${app.id} --confirm`)).state).toBe('success');
    expect(await app.runningValues()).toEqual([app.initialValue]);
  });

  scenario('an app that was already failing is not blamed on the new value', async ({ bot, apps, chat }) => {
    const app = await apps.start({ spec: { strategy: { type: 'Recreate' } } });
    const broken = { script: 'crash', probe: true, spec: { strategy: { type: 'Recreate' } } };
    await applyManifests(bot.cluster.adminApi, [workloadManifest(apps.namespace, broken)]);
    await app.podThat('is in back-off', (pod) => isWaiting(pod, 'CrashLoopBackOff'));
    const result = await chat.ask(rotate(app));
    await expectCrashReport(app, result);
    expect(await app.valueInVault(3)).toBeUndefined();
    expect(result.text).toMatch(says.wasFailing);
    expect(result.text).not.toMatch(says.wasHealthy);
  });

  scenario(
    'a crash after the settle time corrects the message, and notifies the requester',
    async ({ apps, chat }) => {
      const app = await apps.start({ script: scripts.crashesOnSignal });
      const answer = await chat.send(rotateWithoutRollback(app));
      expect((await answer.result()).state).toBe('success');
      await signal(await app.podThat('runs', () => true));
      await expectCrashReport(app, await answer.until('a correction', ({ state }) => state !== 'success'));
      await chat.notification(new RegExp(app.id));
    },
  );

  scenario('a crash after an eviction corrects the message, and offers undo', async ({ bot, apps, chat }) => {
    const app = await apps.start({ script: scripts.crashesOnSignal });
    const answer = await chat.send(rotate(app));
    expect((await answer.result()).state).toBe('success');
    const { name } = (await app.podThat('runs', () => true)).metadata;
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } };
    await bot.cluster.adminApi.need(
      'POST',
      `/api/v1/namespaces/${apps.namespace}/pods/${name}/eviction`,
      eviction,
    );
    await signal(await app.podThat('replaces it', (pod) => pod.metadata.name !== name && isReady(pod)));
    await expectCrashReport(app, await answer.until('a correction', ({ state }) => state !== 'success'));
    expect(await app.valueInVault(3)).toBeUndefined();
    expect((await chat.ask(`/secret status ${app.id}`)).text).toContain(`Undo ${app.id}`);
  });

  const commands = {
    'a batch': (namespace: string) =>
      `/secret rotate ${namespace}/* --location vault-only --no-rollback --confirm`,
    leaked: (namespace: string) => leaked({ id: `${namespace}/*` }),
  };
  for (const [what, command] of Object.entries(commands)) {
    scenario(`${what} stops at the first app that crashes`, async ({ apps, chat }) => {
      const start = (name: string): Promise<App> => apps.start({ name, script: scripts.crashesAfterStart });
      const [first, ...others] = await Promise.all([start('a'), start('b'), start('c')]);
      const result = await chat.ask(command(apps.namespace));
      await expectCrashReport(first, result);
      expect(await first.valueInVault(1)).toBe(first.initialValue);
      for (const app of others) {
        expect(await app.valueInVault()).toBe(app.initialValue);
        expect(await app.runningValues()).toEqual([app.initialValue]);
      }
    });
  }
}
