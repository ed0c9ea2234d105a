/** Measures how soon an outage is reported with its cause, and whether an all-clear comes too early. */

import { type OutageSite, type OutageSiteOptions, openOutageSite } from '../../../real/outage-site.ts';
import { type Outage, outages } from '../../../real/outages.ts';
import { until } from '../../../real/servers/until.ts';
import type { Row } from '../report.ts';
import { pause } from '../start-child.ts';

export const products = { bao: 'OpenBao', vault: 'HashiCorp Vault' } as const;

/** How long each outage goes on after its alert. */
const holdMs = 20_000;

/** The bot has its default timings, except that an incident ends a second after its all-clear. */
export async function measureOutages(): Promise<readonly Row[]> {
  // Both sites mostly wait.
  return (await Promise.all((['bao', 'vault'] as const).map(measureProduct))).flat();
}

async function measureProduct(cli: OutageSiteOptions['cli']): Promise<readonly Row[]> {
  const site = await openOutageSite({ cli, alerts: { calmSeconds: 1 } });
  try {
    await site.startBot();
    const rows: Row[] = [];
    let [falseClears, extraAlerts] = [0, 0];
    for (const outage of outages) {
      const { seconds, title, ...counts } = await measureOutage(site, outage);
      falseClears += counts.falseClears;
      extraAlerts += counts.alerts - 1;
      const row = {
        what: `${products[cli]}: ${outage.name}, until the alert`,
        measured: `${seconds.toFixed(0)} s (“${title}”)`,
        target: `≤ ${outage.targetSeconds} s`,
        met: seconds <= outage.targetSeconds,
      };
      console.error(`  ${row.what}: ${row.measured}`);
      rows.push(row);
    }
    return [
      ...rows,
      none(`${products[cli]}: false all-clears`, falseClears),
      none(`${products[cli]}: extra alerts`, extraAlerts),
    ];
  } finally {
    await site.close();
  }
}

export function none(what: string, count: number): Row {
  return { what, measured: String(count), target: '0', met: count === 0 };
}

/** Nothing uses Vault or syncs before the alert, so the bot has only its own checks. */
async function measureOutage(site: OutageSite, { title, app, start, repair }: Outage) {
  const skipped = site.messages().length;
  const messages = () => site.messages().slice(skipped);
  const alert = (pattern: RegExp): Promise<string> =>
    until(
      async () => messages().flatMap(({ isReply, text }) => (isReply ? [] : (pattern.exec(text) ?? [])))[0],
      {
        what: `an alert that says ${pattern}`,
        deadlineMs: 120_000,
        pollMs: 250,
      },
    );
  await start(site);
  const began = performance.now();
  const shown = await alert(title);
  const seconds = (performance.now() - began) / 1000;
  await pause(holdMs);
  const early = messages().filter(({ state }) => state === 'success').length;
  if (await site.syncs(app, 2_000)) throw new Error('a sync worked during the outage');
  await repair(site);
  await until(async () => messages().some(({ isReply, state }) => !isReply && state === 'success'), {
    what: 'the all-clear',
    deadlineMs: 120_000,
  });
  const falseClears = early + Number(!(await site.syncs(app, 10_000)));
  await alert(/Recovery took|The problem lasted/);
  return { seconds, title: shown, falseClears, alerts: messages().filter(({ isReply }) => !isReply).length };
}
