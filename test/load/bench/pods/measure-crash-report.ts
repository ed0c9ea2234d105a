/** Measures the time from a crash in a pod's status to the red message. */

import { scripts } from '../../../real/pods/app-manifests.ts';
import type { Apps } from '../../../real/pods/apps.ts';
import { rotateWithoutRollback } from '../../../real/pods/commands.ts';
import type { Installation } from '../../../real/pods/install-bot.ts';
import { hasCrashed, type Pod } from '../../../real/pods/pod.ts';
import { milliseconds, type Row } from '../report.ts';
import { sampleSize } from '../sample-size.ts';
import { median } from '../statistics.ts';

const targetMs = 5_000;

export async function measureCrashReport(bot: Installation, apps: Apps): Promise<readonly Row[]> {
  const chat = bot.newChat();
  const crashedAt = new Map<string, number>();
  const stop = bot.cluster.adminApi.watch(`/api/v1/namespaces/${apps.namespace}/pods`, (pod: Pod) => {
    if (hasCrashed(pod) && !crashedAt.has(pod.metadata.name)) crashedAt.set(pod.metadata.name, Date.now());
  });
  const times: number[] = [];
  for (let round = 0; round < sampleSize(6, 2); round += 1) {
    // The apps crash in turn during the rollout and during the settle time.
    const options =
      round % 2 === 0
        ? { script: scripts.crashesAtOnce, probe: true }
        : { script: scripts.crashesAfterStart };
    const app = await apps.start({ name: `app-${round}`, ...options });
    const { state, text, changedAt } = await chat.ask(rotateWithoutRollback(app));
    if (state !== 'failure') throw new Error(`the crash of ${app.id} wasn't reported:\n${text}`);
    const { metadata } = await app.podThat('has crashed', (pod) => crashedAt.has(pod.metadata.name));
    times.push(changedAt - (crashedAt.get(metadata.name) ?? Number.NaN));
  }
  await stop();
  const slowest = Math.max(...times);
  return [
    {
      what: 'from a crash in the pod’s status to the red message',
      measured: `median ${milliseconds(median(times))}, maximum ${milliseconds(slowest)}, n = ${times.length}`,
      target: `≤ ${targetMs} ms`,
      met: slowest <= targetMs,
    },
  ];
}
