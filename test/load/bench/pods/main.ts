/** Runs in the sandbox: installs the bot, takes a group of measurements, and writes their rows to a file. */

import { writeFile } from 'node:fs/promises';
import { openApps } from '../../../real/pods/apps.ts';
import { installBot } from '../../../real/pods/install-bot.ts';
import type { Row } from '../report.ts';
import { measureCrashReport } from './measure-crash-report.ts';
import { measureFirstValues } from './measure-first-values.ts';
import { measureGreen } from './measure-green.ts';
import { measureIssuer } from './measure-issuer.ts';
import { measureLogins } from './measure-logins.ts';
import { measureNeverReady } from './measure-never-ready.ts';
import { measureReplace } from './measure-replace.ts';
import { measureRollback } from './measure-rollback.ts';
import { measureWaves } from './measure-waves.ts';

/** The default is 30. A shorter time keeps the run short, and makes the bot's own work weigh more. */
const settleSeconds = 10;

async function measureAll(measures: readonly (typeof measureGreen)[]): Promise<readonly Row[]> {
  const bot = await installBot(settleSeconds);
  const rows: Row[] = [];
  for (const measure of measures) {
    const apps = await openApps(bot.cluster);
    rows.push(...(await measure(bot, apps)));
    await apps.remove();
  }
  await bot.close();
  return rows;
}

const groups: Readonly<Record<string, () => Promise<readonly Row[]>>> = {
  rotation: () => measureAll([measureGreen, measureCrashReport, measureWaves]),
  rollback: () => measureAll([measureRollback, measureNeverReady]),
  'first-values': () => measureAll([measureFirstValues]),
  issuer: measureIssuer,
  logins: measureLogins,
  replace: measureReplace,
};

const [file = '', group = ''] = process.argv.slice(2);
await writeFile(file, JSON.stringify(await groups[group]?.()));
