/** Compares `/secret leaked` on many independent apps with the same command on one. */

import type { Apps } from '../../../real/pods/apps.ts';
import { leaked } from '../../../real/pods/commands.ts';
import type { Installation } from '../../../real/pods/install-bot.ts';
import { judge, milliseconds, type Row } from '../report.ts';
import { timeCommand } from './time-command.ts';

const count = 16;

export async function measureWaves(bot: Installation, apps: Apps): Promise<readonly Row[]> {
  const chat = bot.newChat();
  const start = (name: string) => apps.start({ name, probe: true });
  const single = await start('single');
  const many = await Promise.all(Array.from({ length: count }, (_, index) => start(`many-${index}`)));
  const ofOne = await timeCommand(chat, leaked(single));
  const ofMany = await timeCommand(chat, leaked({ id: `${apps.namespace}/many-*` }));
  for (const app of [single, ...many]) {
    if ((await app.runningValues()).includes(app.initialValue))
      throw new Error(`${app.id} has its old value`);
  }
  return [
    { what: `/secret leaked on ${count} independent apps`, measured: milliseconds(ofMany) },
    { what: '  on one app', measured: milliseconds(ofOne) },
    judge('  as a ratio', ofMany / ofOne, 6),
  ];
}
