/** Scenarios in which the bot and the worker repair an app that rejects its new value. */

import { expect } from 'vitest';
import { findLeaks } from '../../scenarios/bot/find-leaks.ts';
import { applyManifests } from '../servers/manifests.ts';
import { until } from '../servers/until.ts';
import { vaultCall } from '../support.ts';
import { type AppOptions, scripts, workloadManifest } from './app-manifests.ts';
import type { App } from './apps.ts';
import { alertSeat, openChat, type Shown } from './chat.ts';
import { rotate } from './commands.ts';
import type { Installation } from './install-bot.ts';
import { isReady, listPods } from './pod.ts';
import { scenario } from './scenario.ts';
import { readWorkerOutput, workerNamespace } from './worker-output.ts';

/** Checks that the app runs on its first value again after one restore, and that the worker revealed no value. */
export async function expectRolledBack(bot: Installation, app: App, { state, text }: Shown): Promise<void> {
  expect(text).toContain(`Undid the rotation of “TOKEN” in ${app.id}, because the new value broke`);
  expect(state).toBe('warning');
  expect(await app.runningValues()).toEqual([app.initialValue]);
  expect([await app.valueInVault(3), await app.valueInVault(4)]).toEqual([app.initialValue, undefined]);
  const output = await readWorkerOutput(bot.cluster, app.id);
  expect(output).toContain(`Restoring version 1 of kv/${app.id} as version 3 succeeded.`);
  const values = [app.initialValue, (await app.valueInVault(2)) ?? ''].map((value) => ({
    name: app.id,
    value,
  }));
  expect(findLeaks(values, [{ at: workerNamespace, text: output }])).toEqual([]);
}

const rejecting: Readonly<Record<string, AppOptions>> = {
  'a Deployment': { script: scripts.crashesAfterStart },
  // Its controller only replaces the crashing pod once that has restarted with the old value.
  'a StatefulSet': { kind: 'StatefulSet', script: scripts.crashesAtOnce, probe: true },
};

export function rollbacks(): void {
  scenario('a scheduled rotation is rolled back, and its schedule pauses', async ({ bot, apps, chat }) => {
    const { adminApi, vault } = bot.cluster;
    const app = await apps.start({ script: scripts.crashesAtOnce, probe: true });
    const overdue = {
      'chatelaine-locations': 'TOKEN=vault-only',
      'chatelaine-every': `TOKEN=1d|${alertSeat.user}`,
      'chatelaine-rotated': `TOKEN=2020-01-01T00:00:00Z|${alertSeat.user}`,
    };
    const asRoot = vaultCall(vault.address, vault.rootToken);
    await asRoot('PATCH', `kv/metadata/${app.id}`, { custom_metadata: overdue });
    const isRotated = async (): Promise<boolean> => {
      // The leader checks every minute, but skips a night that it has already claimed.
      await adminApi.call(
        'DELETE',
        '/apis/coordination.k8s.io/v1/namespaces/chatelaine/leases/auto-rotations',
      );
      return (await app.valueInVault(2)) !== undefined;
    };
    await until(isRotated, { what: 'the scheduled rotation', deadlineMs: 300_000, pollMs: 2_000 });
    await expectRolledBack(bot, app, await openChat(bot.slack, alertSeat).notification(new RegExp(app.id)));
    expect((await chat.ask(`/secret status ${app.id}`)).text).toContain('paused');
  });

  scenario('a leaked value that a later version kept is not rolled back to', async ({ apps, chat }) => {
    const values = { API_KEY: 'first-api-key-1234' };
    const app = await apps.start({ script: scripts.crashesAtOnce, probe: true, values });
    await chat.ask(`/secret policy ${app.id} API_KEY --location vault-only`);
    // This replaces API_KEY, and leaves TOKEN because its location is unknown.
    await chat.ask(`/secret leaked ${app.id} --confirm`);
    expect(await app.valueInVault(2)).toBe(app.initialValue);
    const { state, text } = await chat.ask(rotate(app));
    expect(text).toContain('because the old value was reported as leaked');
    expect(state).toBe('failure');
    expect(await app.valueInVault(4)).toBeUndefined();
    expect(await app.valueInVault()).not.toBe(app.initialValue);
  });

  scenario(
    'after a crash, the other workload under its budget keeps its pod',
    async ({ bot, apps, chat }) => {
      const { namespace } = apps;
      const options = { kind: 'StatefulSet', script: scripts.crashesAfterStart } as const;
      const app = await apps.start(options);
      const container = { envFrom: [{ secretRef: { name: 'web' } }] };
      const selector = { matchExpressions: [{ key: 'app', operator: 'Exists' }] };
      await applyManifests(bot.cluster.adminApi, [
        workloadManifest(namespace, { ...options, name: 'web2', container }),
        {
          apiVersion: 'policy/v1',
          kind: 'PodDisruptionBudget',
          metadata: { namespace, name: 'web' },
          spec: { minAvailable: 1, selector },
        },
      ]);
      const second = async () => (await listPods(bot.cluster, namespace, 'web2')).find(isReady)?.metadata.uid;
      const before = await until(second, { what: 'the second pod', deadlineMs: 90_000 });
      expect((await chat.ask(`${rotate(app)} --dry-run`)).text).toContain('takes turns');
      await expectRolledBack(bot, app, await chat.ask(rotate(app)));
      expect(await second()).toBe(before);
    },
  );

  for (const [what, options] of Object.entries(rejecting)) {
    scenario(`${what} that rejects its value is rolled back`, async ({ bot, apps, chat }) => {
      const app = await apps.start(options);
      const result = await chat.ask(rotate(app));
      await expectRolledBack(bot, app, result);
      expect(result.states).not.toContain('success');
      expect((await chat.ask(`/secret status ${app.id}`)).state).toBe('success');
    });
  }
}
