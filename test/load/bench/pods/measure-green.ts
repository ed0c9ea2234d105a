/** Compares the time until a rotation is green with the bare calls and the wait for the rollout. */

import type { App, Apps } from '../../../real/pods/apps.ts';
import { rotate } from '../../../real/pods/commands.ts';
import type { Installation } from '../../../real/pods/install-bot.ts';
import type { PodCluster } from '../../../real/servers/pods/pod-cluster.ts';
import { judge, milliseconds, type Row } from '../report.ts';
import { sampleSize } from '../sample-size.ts';
import { deliverBare } from './bare-calls.ts';
import { timeUntilRunning } from './time-command.ts';

export async function measureGreen(bot: Installation, apps: Apps): Promise<readonly Row[]> {
  const rounds = sampleSize(12, 2);
  const bareApp = await apps.start({ name: 'bare', probe: true });
  // The bot gets a new app in each round, because it keeps an app locked during the settle time.
  const botApps = await Promise.all(
    Array.from({ length: rounds + 1 }, (_, round) => apps.start({ name: `app-${round}`, probe: true })),
  );
  const total = { bot: 0, bare: 0 };
  for (const [round, app] of botApps.entries()) {
    const ofBare = await rotateBare(bot.cluster, bareApp);
    // Neither side should compete with the other's old pod.
    await bareApp.untilServing();
    const ofBot = await timeUntilRunning(bot.newChat(), rotate(app));
    await app.untilServing();
    // The first round warms up.
    if (round === 0) continue;
    total.bare += ofBare;
    total.bot += ofBot;
  }
  // The kubelet looks at its containers once a second, so a median would jump by whole seconds.
  const mean = (sum: number): string => `mean ${milliseconds(sum / rounds)}, n = ${rounds}`;
  return [
    { what: 'command until the message says that the new pods are running', measured: mean(total.bot) },
    { what: '  the bare calls and the wait for the rollout', measured: mean(total.bare) },
    judge('  as a ratio', total.bot / total.bare, 1.1),
  ];
}

/** Returns the milliseconds. */
async function rotateBare(cluster: PodCluster, app: App): Promise<number> {
  const began = performance.now();
  const untilRolledOut = await deliverBare(cluster, app);
  await untilRolledOut();
  return performance.now() - began;
}
