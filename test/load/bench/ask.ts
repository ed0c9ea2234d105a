/** Times a slash command until its private answer, and checks that answer. */

import { channels, people } from '../../../playground/slack/seed.ts';
import type { SlackStandIn } from '../../../playground/slack/stand-in.ts';
import { waitFor } from '../../../playground/wait-for.ts';

/** What the answer to each `/secret` subcommand says if the command worked. */
const expected: Readonly<Record<string, RegExp>> = {
  list: /\b\d+ secrets\b/,
  status: /^(?!Can’t show).*synthetic-\d+\/app-\d+/,
  todo: /^(?!.*Can’t tell whether anything).*\bneeds? (?:your )?attention/,
};

/** A list that says this is faster than a complete one. */
const incomplete = /Still reading|Couldn’t read/;

const deadlineMs = 300_000;
const warmUps = 5;

interface Answer {
  readonly ms: number;
  readonly text: string;
}

export class UnacknowledgedError extends Error {}

/** Throws if Slack reports an error instead, such as its timeout, or if the bot refuses the command. */
export async function ask(slack: SlackStandIn, command: string): Promise<Answer> {
  const pattern = expected[command.split(' ')[1] ?? ''];
  if (pattern === undefined) throw new Error(`the right answer to ${command} isn't known`);
  // Slack fails a command at once if the bot is reconnecting.
  await waitFor(() => slack.connections > 0, 'the bot to connect to Slack', deadlineMs);
  const shown = Promise.withResolvers<{ readonly ts: string; readonly ms: number }>();
  const timer = setTimeout(() => shown.reject(new Error(`${command} got no answer`)), deadlineMs);
  const began = performance.now();
  const stop = slack.onChange((change) => {
    if (change.kind === 'message' && change.onlyFor === people.admin)
      shown.resolve({ ts: change.ts, ms: performance.now() - began });
  });
  try {
    const { kind } = await slack.say({ user: people.admin, channel: channels.platform, text: command });
    if (kind === 'operation_timeout') throw new UnacknowledgedError(`${command} wasn’t acknowledged in time`);
    const { ts, ms } = await shown.promise;
    const text = slack.history.findLast((each) => each.ts === ts)?.versions.at(-1)?.text ?? '';
    if (!pattern.test(text))
      throw new Error(`${command} got the wrong answer after ${ms.toFixed(0)} ms: ${text}`);
    return { ms, text };
  } finally {
    stop();
    clearTimeout(timer);
  }
}

/** Like `ask`, but also throws if the answer leaves out Vault paths. Returns the milliseconds. */
export async function timeCompleteAnswer(slack: SlackStandIn, command: string): Promise<number> {
  const { ms, text } = await ask(slack, command);
  if (incomplete.test(text)) throw new Error(`${command} got an incomplete answer: ${text}`);
  return ms;
}

/** Returns the milliseconds of each sample, with warm caches. */
export async function askOften(
  slack: SlackStandIn,
  command: string,
  samples: number,
): Promise<readonly number[]> {
  // A sorted list waits until every path is cached.
  await ask(slack, '/secret list --sort age');
  const times: number[] = [];
  for (let round = -warmUps; round < samples; round += 1) {
    const ms = await timeCompleteAnswer(slack, command);
    if (round >= 0) times.push(ms);
  }
  return times;
}
