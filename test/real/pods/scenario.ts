/** Declares a test in which a user operates apps through the installed bot. */

import { afterAll, beforeAll, expect, type TestContext, test } from 'vitest';
import { openProcesses, type Processes } from '../servers/processes.ts';
import { complaint } from './app-manifests.ts';
import { type Apps, openApps } from './apps.ts';
import { alertSeat, type Chat, openChat } from './chat.ts';
import { type Installation, installBot } from './install-bot.ts';
import type { TestIssuer } from './issuers/install.ts';
import { whySkipped } from './why-skipped.ts';

/** Long enough for the kubelet of a busy machine to report a crash that happens two seconds after the start. */
export const settleSeconds = 15;

export interface Scene {
  readonly bot: Installation;
  readonly apps: Apps;
  readonly chat: Chat;
  readonly skip: TestContext['skip'];
}

let installation: Installation | undefined;

/** Installs the bot for the scenarios of a test file. The cluster has room for one such file. */
export function useBot(
  startIssuers: (processes: Processes) => Promise<readonly TestIssuer[]> = async () => [],
  startLogins: () => Promise<{
    readonly issuers: readonly TestIssuer[];
    readonly checks: readonly object[];
  }> = async () => ({ issuers: [], checks: [] }),
): void {
  let processes: Processes | undefined;
  beforeAll(async () => {
    if (whySkipped) return;
    processes = await openProcesses();
    const { issuers, checks } = await startLogins();
    installation = await installBot(settleSeconds, [...(await startIssuers(processes)), ...issuers], checks);
  });
  afterAll(() => Promise.all([installation?.close(), processes?.stop()]));
}

/** Every scenario also checks that Slack has received neither a value nor anything that an app wrote. */
export function scenario(name: string, play: (scene: Scene) => Promise<void>, namespace?: string): void {
  test(name, async ({ skip }) => {
    const bot = installation ?? skip(String(whySkipped));
    const apps = await openApps(bot.cluster, namespace);
    const chat = bot.newChat();
    try {
      await play({ bot, apps, chat, skip });
      // The transcript includes the details, which requests only contain in compressed form.
      const sent = JSON.stringify(bot.sentToSlack) + chat.transcript();
      expect([complaint, ...(await apps.allValues())].filter((text) => sent.includes(text))).toEqual([]);
      if (process.env['SHOW_CHAT']) console.log(`${name}\n${chat.transcript()}`);
    } catch (error) {
      // A question after a button in an alert goes to the person who pressed it, and may not name the app.
      console.log(`${name}\n${chat.transcript()}\n\nAlerts:\n${openChat(bot.slack, alertSeat).transcript()}`);
      throw error;
    } finally {
      await apps.remove();
    }
  });
}
