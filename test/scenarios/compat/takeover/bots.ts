/** What the takeover tests share: their settings, the second bot, and what the bots leave behind. */

import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseDocument } from 'yaml';
import { freePort } from '../../../../playground/free-port.ts';
import type { World } from '../../../../playground/world.ts';
import { commonOptions } from '../../../load/bench/common-options.ts';
import { startChild, untilReady } from '../../../load/bench/start-child.ts';
import type { BenchOptions } from '../../../load/bench/with-bot.ts';
import { hasRecord, recordOf, roleOf } from '../support/leases.ts';

export interface Takeover {
  readonly job: string;
  /** The bundle `from` starts the job, and the bundle `to` must finish it. */
  readonly run: (from: string, to: string) => Promise<void>;
}

export const takeoverTimeoutMs = 90_000;

/** The Leases are short, because the second bot has to wait until those of the first expire. */
export function takeoverOptions(configuration: object = {}): BenchOptions {
  return {
    ...commonOptions,
    configuration: { ...commonOptions.configuration, operations: { leaseSeconds: 3 }, ...configuration },
  };
}

/** Calls `watch` once the bot is ready. It gets its own port, because the first bot may still be running. */
export async function withSecondBot(
  bundle: string,
  { config, env }: World,
  watch: () => Promise<unknown>,
): Promise<void> {
  const port = await freePort();
  const ownConfig = join(dirname(config), 'second-bot.yaml');
  const document = parseDocument(readFileSync(config, 'utf8'));
  document.setIn(['web', 'port'], port);
  writeFileSync(ownConfig, document.toString());
  const bot = startChild([bundle, '--config', ownConfig], { env });
  try {
    await untilReady(port, bot, takeoverTimeoutMs);
    await watch();
  } finally {
    await bot.stop();
  }
}

export function storedRecords({ kubernetes }: World, role: string): readonly unknown[] {
  return kubernetes
    .objects('Lease', 'chatelaine')
    .filter((lease) => roleOf(lease) === role && hasRecord(lease))
    .map(recordOf);
}

/** The bot's messages in a channel, without replies. Deleted messages count too. */
export function postedMessages(
  { slack }: World,
  channel: string,
): readonly { readonly ts: string; readonly text: string }[] {
  const users = slack.seed.users.filter(({ kind }) => kind !== 'bot').map(({ id }) => id);
  return slack.history
    .filter((each) => each.channel === channel && each.threadTs === undefined && !users.includes(each.author))
    .map(({ ts, versions }) => ({ ts, text: versions.at(-1)?.text ?? '' }));
}
