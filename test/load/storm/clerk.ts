/** A user who saves policies while the others rotate, and who asks the bot at the end what it remembers. */

import { channels } from '../../../playground/slack/seed.ts';
import { waitFor } from '../../../playground/wait-for.ts';
import type { Dice } from './dice.ts';
import type { App } from './evidence.ts';
import { pause } from './people.ts';
import type { Stage } from './stage.ts';

export const clerk = 'U0CLERK00';

/** So long that nothing becomes due. */
export const periodDays = 333;

const hasKvPath = ({ database, command }: App): boolean =>
  database !== 'static-role' && command !== 'schedule';

/** Doesn't wait for the answers. The judge only holds the bot to the policies that it confirmed. */
export async function savePolicies({ slack }: Stage, apps: readonly App[], dice: Dice): Promise<void> {
  for (const { name, key } of apps.filter(hasKvPath)) {
    await pause(dice.between(200, 2_000));
    await slack.say({
      user: clerk,
      channel: channels.platform,
      text: `/secret policy ${name} ${key} --every ${periodDays}d`,
    });
  }
}

/** Returns the text of each app's status. An app is left out if the bot doesn't answer. */
export async function askForStatus({ slack }: Stage, apps: readonly App[]): Promise<Record<string, string>> {
  const statuses: Record<string, string> = {};
  for (const { name } of apps.filter(hasKvPath)) {
    const seen = slack.history.length;
    const answer = (): string | undefined =>
      slack.history
        .slice(seen)
        .filter(({ onlyFor }) => onlyFor === clerk)
        .map(({ versions }) => JSON.stringify(versions.at(-1)?.blocks))
        .find((text) => text.includes(name) && text.includes('was written'));
    await slack.say({ user: clerk, channel: channels.platform, text: `/secret status ${name}` });
    await waitFor(() => answer() !== undefined, `the status of ${name}`, 5_000).catch(() => undefined);
    const text = answer();
    if (text !== undefined) statuses[name] = text;
  }
  return statuses;
}
