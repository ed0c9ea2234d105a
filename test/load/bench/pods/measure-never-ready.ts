/** Measures the outage of an app that never becomes ready with its new value, with the default rollout limit. */

import { scripts } from '../../../real/pods/app-manifests.ts';
import type { Apps } from '../../../real/pods/apps.ts';
import { rotate } from '../../../real/pods/commands.ts';
import type { Installation } from '../../../real/pods/install-bot.ts';
import { isReady } from '../../../real/pods/pod.ts';
import { until } from '../../../real/servers/until.ts';
import { judge, type Row } from '../report.ts';

export async function measureNeverReady(bot: Installation, apps: Apps): Promise<readonly Row[]> {
  await bot.reconfigure();
  const app = await apps.start({
    script: scripts.neverReady,
    probe: true,
    spec: { strategy: { type: 'Recreate' } },
  });
  const isServing = async (): Promise<boolean> =>
    (await app.pods()).some((pod) => isReady(pod) && pod.metadata.deletionTimestamp === undefined);
  const waiting = { deadlineMs: 400_000, pollMs: 100 };
  await bot.newChat().send(rotate(app));
  await until(async () => !(await isServing()), { what: 'the outage', ...waiting });
  const started = performance.now();
  await until(isServing, { what: 'the recovery', ...waiting });
  const seconds = (performance.now() - started) / 1000;
  return [judge('seconds of outage for an app that starts in 5 s and now never becomes ready', seconds, 60)];
}
