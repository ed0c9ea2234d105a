/** The scenario in which the real Argo CD reverts a restart. */

import { join } from 'node:path';
import { expect } from 'vitest';
import { startArgoCd } from '../servers/argo-cd.ts';
import { createApplication } from '../servers/argo-cd-application.ts';
import { makeBareRepository } from '../servers/bare-repository.ts';
import { whyNot } from '../servers/locate.ts';
import { applyManifests } from '../servers/manifests.ts';
import { openProcesses } from '../servers/processes.ts';
import { externalSecretManifest, workloadManifest } from './app-manifests.ts';
import { leaked, rotate } from './commands.ts';
import { isReady } from './pod.ts';
import { scenario } from './scenario.ts';

const names = ['rotated', 'leaked'] as const;

export function selfHeal(): void {
  scenario(
    'a restart that Argo CD reverts is no success, and the next is refused',
    async ({ bot, apps, chat, skip }) => {
      const missing = await whyNot('argo-cd');
      if (missing) skip(missing);
      const { adminApi } = bot.cluster;
      const { namespace } = apps;
      const [first, second] = await Promise.all([apps.declare(names[0]), apps.declare(names[1])]);
      await applyManifests(
        adminApi,
        names.map((name) => externalSecretManifest(namespace, name)),
      );
      const processes = await openProcesses();
      try {
        await startArgoCd(processes, bot.cluster, adminApi, { applicationSets: false });
        const { folder, commit } = await makeBareRepository(join(processes.folder, 'apps.git'));
        const revision = await commit('main', 'Add the apps', files(namespace, {}));
        const wanted = { name: namespace, url: `file://${folder}`, path: 'apps', destination: namespace };
        const application = await createApplication(adminApi, wanted);
        await application.applied(revision);
        await Promise.all([first.untilServing(), second.untilServing()]);

        const [rotation, leak] = await Promise.all([
          chat.send(rotate(first)),
          bot.newChat().send(leaked(second)),
        ]);
        for (const app of [first, second]) await app.podThat('is new', (pod) => !isReady(pod));
        // Charts often render `annotations:` without a value, and Argo CD then removes every annotation. The commit comes
        // during the rollout, because the bot would refuse to start after it.
        await commit('main', 'Render empty annotations', files(namespace, { annotations: null }));
        await application.refresh();
        await application.sync();

        // A leak that is still open is red.
        for (const [app, answer, state] of [
          [first, rotation, 'warning'],
          [second, leak, 'failure'],
        ] as const) {
          const result = await answer.result();
          expect(result).toMatchObject({ state, text: expect.stringContaining('reverted') });
          expect(result.states).not.toContain('success');
          expect(await app.runningValues()).toEqual([app.initialValue]);
          expect(await app.valueInVault()).not.toBe(app.initialValue);
          expect(await app.valueInVault(1)).toBe(app.initialValue);
          expect((await chat.ask(`/secret status ${app.id}`)).state).toBe('warning');
        }
        expect(await chat.ask(rotate(first))).toMatchObject({
          state: 'failure',
          text: expect.stringContaining('Argo CD'),
        });
        expect(await first.valueInVault(3)).toBeUndefined();
      } finally {
        await processes.stop();
      }
    },
  );
}

/** The apps never get ready with a new value, so their old pods stay however long Argo CD takes. */
function files(namespace: string, podMetadata: object): Record<string, string> {
  const options = { script: 'is_initial && serve; idle', probe: true, podMetadata };
  return Object.fromEntries(
    names.map((name) => [
      `apps/${name}.json`,
      JSON.stringify(workloadManifest(namespace, { name, ...options })),
    ]),
  );
}
