/** Warns once before the bot's own Git token expires. */

import type { Call } from '../../../core/async/call.ts';
import type { Card } from '../../../core/cards/card.ts';
import { daysUntil } from '../../../core/expiry-date.ts';
import { type GitHost, renewTokenAdvice, tokenNoticeDays } from '../../../core/ports/git-host.ts';
import type { ReplyTarget } from '../../../core/ports/surface.ts';
import { everyWhileLeading, type Loop } from '../../../engine/loops.ts';
import type { MountTaskOptions } from '../../../workflows/todo/task-options.ts';
import { lastReminder } from './reminder.ts';

interface GitTokenOptions extends Pick<MountTaskOptions, 'records' | 'surface' | 'role' | 'clock' | 'log'> {
  readonly gitHost: Pick<GitHost, 'tokenExpiry'>;
  /** Undefined if there is no one to tell. */
  readonly place?: ReplyTarget | undefined;
}

export function warnOfGitTokenExpiry(options: GitTokenOptions): Loop {
  return everyWhileLeading(options, {
    name: 'Git token expiry check',
    everyMs: 60 * 60_000,
    timeoutMs: 60_000,
    isLeader: () => options.role() === 'leader',
    work: (call) => warnOnce(options, call),
  });
}

async function warnOnce(
  { gitHost, records, surface, place, clock }: GitTokenOptions,
  call: Call,
): Promise<void> {
  if (place === undefined) return;
  const date = await gitHost.tokenExpiry(call);
  if (date === undefined || daysUntil(date, clock.now()) > tokenNoticeDays) return;
  const warnings = records.of({ ...lastReminder, instance: 'git-token' });
  const last = await warnings.get(call);
  if (last?.record === date || last?.rejected?.problem === 'unreadable') return;
  const card: Card = {
    state: 'warning',
    title: `Chatelaine’s Git token expires on ${date}`,
    lines: [`After that, the bot can’t open or check pull requests. ${renewTokenAdvice}`],
  };
  // The name lets the next attempt find this message, if the date can't be saved.
  await surface.show(place, card, call, `git-token ${date}`);
  await warnings.save(last, date, call);
}
