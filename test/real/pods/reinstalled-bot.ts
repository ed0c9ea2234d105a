/** The scenario in which the chart is removed and installed again before an app needs a rollback. */

import { scripts } from './app-manifests.ts';
import { rotate } from './commands.ts';
import { expectRolledBack } from './rollbacks.ts';
import { scenario } from './scenario.ts';

export function reinstalledBot(): void {
  scenario('rollback works after the chart is reinstalled', async ({ bot, apps, chat }) => {
    await bot.reinstall();
    const app = await apps.start({ script: scripts.crashesAfterStart });
    await expectRolledBack(bot, app, await chat.ask(rotate(app)));
  });
}
