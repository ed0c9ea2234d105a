/** Measures the time from a seal of the mock Vault to its alert. */

import type { Received } from '../../../playground/http-stand-in.ts';
import { channels, people } from '../../../playground/slack/seed.ts';
import { stateOf } from '../../../playground/text-client.ts';
import { waitFor } from '../../../playground/wait-for.ts';
import { commonOptions } from './common-options.ts';
import { pause } from './start-child.ts';
import { withBot } from './with-bot.ts';

/** Half the default of `alerts.pollSeconds`, which is when the average seal happens. */
const sealAfterPollMs = 750;

/** Matches one request of each poll of Vault's nodes. */
export function isSealPoll({ server, url }: Received): boolean {
  return server === 'vault-0' && url === '/v1/sys/leader';
}

/** Seals every node at a fixed time after a poll. Otherwise the wait for the next poll would vary by a whole interval. */
export function sampleSealAlert(bundle: string): Promise<number> {
  let polls: number[] = [];
  const record = (request: Received): void => {
    if (isSealPoll(request)) polls.push(performance.now());
  };
  const configuration = { ...commonOptions.configuration, alerts: { channel: channels.media } };
  return withBot(bundle, { ...commonOptions, configuration, record }, async ({ slack, vault }) => {
    // The first poll opens the connections, and overlaps with the start.
    polls = [];
    await waitFor(() => polls.length >= 2, 'two polls of Vault', 30_000);
    await pause(Math.max(...polls) + sealAfterPollMs - performance.now());
    const hasAlert = (): boolean =>
      slack
        .conversation(people.admin, channels.media)
        .some(({ fromApp, text }) => fromApp && stateOf(text) === 'failure' && text.includes('sealed'));
    const began = performance.now();
    for (const { name } of vault.replicas) vault.seal(name);
    await slack.until(hasAlert, 'the seal alert', 30_000);
    return performance.now() - began;
  });
}
