/** Measures how long a new app waits for its message, and then for its values. */

import type { Apps } from '../../../real/pods/apps.ts';
import type { Installation } from '../../../real/pods/install-bot.ts';
import { applyNewApp } from '../../../real/pods/new-app.ts';
import { isReady } from '../../../real/pods/pod.ts';
import { milliseconds, type Row } from '../report.ts';
import { sampleSize } from '../sample-size.ts';
import { median } from '../statistics.ts';

const targetMs = 15_000;

export async function measureFirstValues(bot: Installation, { namespace }: Apps): Promise<readonly Row[]> {
  const inNamespace = `v1/namespaces/${namespace}`;
  const failed = watchFirst(bot, `/apis/external-secrets.io/${inNamespace}/externalsecrets`, ({ status }) =>
    status?.conditions?.some((each) => each.type === 'Ready' && each.status === 'False'),
  );
  const synced = watchFirst(bot, `/api/${inNamespace}/secrets`, () => true);
  const ready = watchFirst(bot, `/api/${inNamespace}/pods`, isReady);
  const [toMessage, toSecret, toPod]: [number[], number[], number[]] = [[], [], []];
  for (let round = 0; round < sampleSize(6, 2); round += 1) {
    const name = `app${round}`;
    // With only generated keys, no time is spent on entering values.
    const app = await applyNewApp(bot, namespace, { name, keys: ['JWT_SECRET', 'SESSION_SECRET'] });
    const offer = await app.message('needs 2 values');
    const pressedAt = Date.now();
    await app.provide(offer);
    const { state, text } = await app.result(offer);
    if (state !== 'success') throw new Error(`${app.id} didn't get its values:\n${text}`);
    toMessage.push(offer.changedAt - failed.at(name));
    toSecret.push(synced.at(name) - pressedAt);
    toPod.push(ready.at(name) - pressedAt);
  }
  await Promise.all([failed, synced, ready].map((each) => each.stop()));
  return [
    {
      what: 'from a new app’s first failed sync to its message',
      measured: summarise(toMessage),
      target: `≤ ${targetMs} ms`,
      met: Math.max(...toMessage) <= targetMs,
    },
    { what: 'from the press to a ready pod', measured: summarise(toPod) },
    { what: '  until the Secret exists', measured: summarise(toSecret) },
  ];
}

/** Notes when a condition first holds for an object of each app. */
function watchFirst({ cluster }: Installation, path: string, holds: (object) => boolean) {
  const times = new Map<string, number>();
  const stop = cluster.adminApi.watch(path, (object) => {
    const app = object.metadata.labels?.app ?? object.metadata.name;
    if (holds(object) && !times.has(app)) times.set(app, Date.now());
  });
  return { stop, at: (app: string): number => times.get(app) ?? Number.NaN };
}

function summarise(times: readonly number[]): string {
  return `median ${milliseconds(median(times))}, maximum ${milliseconds(Math.max(...times))}, n = ${times.length}`;
}
