/** Reads the alerts, and sends commands, as the admin. */

import { expect } from 'vitest';
import { channels, people } from '../../../playground/slack/seed.ts';
import { namesOf, showEntry } from '../../../playground/text-client.ts';
import { openChat } from '../pods/chat.ts';
import { rotate } from '../pods/commands.ts';
import { until } from '../servers/until.ts';
import type { Setup } from './setup.ts';

/** The product's promise, which covers several of the bot's own waiting periods. */
const announcedWithinMs = 120_000;

export interface Alerts {
  /** The current text of each alert, without its thread. */
  all(): readonly string[];
  matching(pattern: RegExp): Promise<string>;
  /** Like `matching`, but fails if the alert took too long. */
  announce(cause: RegExp): Promise<string>;
  /** Waits until the incident is closed, and every other alert is resolved too. */
  allClear(): Promise<void>;
}

/** Follows the alerts from now on. Call it just before the fault. */
export function watchAlerts({ slack }: Setup): Alerts {
  const began = performance.now();
  const entries = () =>
    slack.conversation(people.admin, channels.platform).filter(({ threadTs }) => !threadTs);
  const earlier = new Set(entries().map(({ ts }) => ts));
  const all = () =>
    entries().flatMap((entry) => (earlier.has(entry.ts) ? [] : showEntry(entry, namesOf(slack))));
  const matching = (pattern: RegExp) =>
    until(async () => all().find((text) => pattern.test(text)) ?? expect.fail(all().join('\n')), {
      what: `an alert that matches ${pattern}`,
      deadlineMs: 45_000,
    });
  return {
    all,
    matching,
    async announce(cause) {
      const text = await matching(cause);
      const tookMs = performance.now() - began;
      console.log(
        `After ${Math.round(tookMs / 1_000)} s: ${process.env['SHOW_CHAT'] ? text : text.split('\n')[0]}`,
      );
      expect(tookMs).toBeLessThan(announcedWithinMs);
      return text;
    },
    async allClear() {
      await matching(/^✅ Vault has recovered.*Recovery took/s);
      const isQuiet = async () =>
        !all().some((text) => /^(🔴|🟠|⏳)/.test(text) || text.includes('will close')) ||
        expect.fail(all().join('\n'));
      await until(isQuiet, { what: 'every alert to be resolved', deadlineMs: 120_000 });
    },
  };
}

export function chatOf({ slack }: Setup) {
  return openChat(slack, { user: people.admin, channel: channels.media });
}

export async function ask(setup: Setup, command: string): Promise<string> {
  return (await chatOf(setup).ask(command)).text;
}

export async function expectGreen(setup: Setup, command: string): Promise<void> {
  const { state, text } = await chatOf(setup).ask(command);
  expect(state, text).toBe('success');
}

/** Returns the new value. */
export async function expectGreenRotation(setup: Setup): Promise<string | undefined> {
  const { web } = setup;
  const before = await web.runningValues();
  await expectGreen(setup, rotate(web));
  const value = await until(() => web.valueInVault(), { what: 'the value in Vault' });
  expect(before).not.toContain(value);
  expect(await web.runningValues()).toEqual([value]);
  return value;
}
