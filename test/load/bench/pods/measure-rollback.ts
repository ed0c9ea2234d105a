/** Compares an automatic rollback with a script that starts as soon as the API server shows the crash. */

import { scripts } from '../../../real/pods/app-manifests.ts';
import type { App, Apps } from '../../../real/pods/apps.ts';
import { rotate } from '../../../real/pods/commands.ts';
import type { Installation } from '../../../real/pods/install-bot.ts';
import { hasCrashed, isReady, type Pod } from '../../../real/pods/pod.ts';
import { until } from '../../../real/servers/until.ts';
import type { Row } from '../report.ts';
import { sampleSize } from '../sample-size.ts';
import { deliverBare } from './bare-calls.ts';
import { compareMeans } from './compare-means.ts';

/** With `Recreate`, no old pod keeps serving, so the app is down from its crash until a pod is ready again. */
const options = { script: scripts.crashesAtOnce, probe: true, spec: { strategy: { type: 'Recreate' } } };

export async function measureRollback(bot: Installation, apps: Apps): Promise<readonly Row[]> {
  const rounds = sampleSize(5, 1);
  const times = { bot: [] as number[], script: [] as number[] };
  for (let round = 0; round < rounds; round += 1) {
    const start = (name: string): Promise<App> => apps.start({ name: `${name}${round}`, ...options });
    const [forBot, forScript] = await Promise.all([start('bot'), start('script')]);
    const [ofBot, answer] = await Promise.all([timeOutage(bot, forBot), bot.newChat().send(rotate(forBot))]);
    const restore = async (): Promise<unknown> =>
      deliverBare(bot.cluster, forScript, await forScript.valueInVault(1));
    const [ofScript] = await Promise.all([
      timeOutage(bot, forScript, restore),
      deliverBare(bot.cluster, forScript),
    ]);
    const { state, text } = await answer.result();
    if (state !== 'warning') throw new Error(`${forBot.id} didn't recover:\n${text}`);
    times.bot.push(ofBot);
    times.script.push(ofScript);
  }
  return compareMeans(
    times,
    'automatic rollback, from the first crash to a ready pod',
    'a script that starts at that crash',
    1.8,
    'automatic undo, s',
  );
}

/** Returns the milliseconds from the app's next crash until it has a ready pod that isn't being deleted. */
async function timeOutage(
  { cluster }: Installation,
  { id }: App,
  onCrash?: () => Promise<unknown>,
): Promise<number> {
  const [namespace, name] = id.split('/');
  let crashedAt: number | undefined;
  let tookMs: number | undefined;
  const stop = cluster.adminApi.watch(`/api/v1/namespaces/${namespace}/pods`, (pod: Pod) => {
    if (!pod.metadata.name.startsWith(`${name}-`) || pod.metadata.deletionTimestamp !== undefined) return;
    if (crashedAt !== undefined && isReady(pod)) tookMs ??= performance.now() - crashedAt;
    if (crashedAt !== undefined || !hasCrashed(pod)) return;
    crashedAt = performance.now();
    void onCrash?.();
  });
  const outageMs = await until(async () => tookMs, {
    what: `${id} to crash and recover`,
    deadlineMs: 180_000,
  });
  await stop();
  return outageMs;
}
