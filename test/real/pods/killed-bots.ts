/** The scenario in which all bot pods are killed while they watch new pods. */

import { expect } from 'vitest';
import { scripts } from './app-manifests.ts';
import type { App } from './apps.ts';
import type { Shown } from './chat.ts';
import { rotate, rotateWithoutRollback } from './commands.ts';
import { expectCrashReport } from './failing-apps.ts';
import { type Pod, signal, valueIn } from './pod.ts';
import { expectRolledBack } from './rollbacks.ts';
import { scenario } from './scenario.ts';

export function killedBots(): void {
  scenario(
    'the settle time and the watch after it survive the death of all bot pods',
    async ({ bot, apps, chat }) => {
      const start = (name: string): Promise<App> => apps.start({ name, script: scripts.crashesOnSignal });
      const [watched, healthy, crashing] = await Promise.all([
        start('watched'),
        start('healthy'),
        start('crashing'),
      ]);
      const finished = await chat.send(rotate(watched));
      expect((await finished.result()).state).toBe('success');
      // Each has a channel of its own, because the answers may arrive in either order.
      const [settling, failing] = await Promise.all([
        bot.newChat().send(rotateWithoutRollback(healthy)),
        bot.newChat().send(rotateWithoutRollback(crashing)),
      ]);
      const doomed = await Promise.all([watched, crashing].map(newPodOf));
      await newPodOf(healthy);

      await bot.killBots();
      expect((await settling.until('any message', () => true)).state).toBe('working');
      await Promise.all(doomed.map(signal));

      expect((await settling.result()).state).toBe('success');
      expect(await healthy.runningValues()).toEqual([await healthy.valueInVault(2)]);
      expect(await healthy.valueInVault(3)).toBeUndefined();
      const failed = await failing.result();
      await expectCrashReport(crashing, failed);
      expect(failed.states).not.toContain('success');
      const isCorrected = ({ state }: Shown): boolean => state !== 'success' && state !== 'working';
      await expectRolledBack(bot, watched, await finished.until('a correction', isCorrected));
    },
  );
}

function newPodOf(app: App): Promise<Pod> {
  return app.podThat(
    'has the new value',
    async (pod) => ![undefined, app.initialValue].includes(await valueIn(pod)),
  );
}
