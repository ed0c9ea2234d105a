/** Plays one variant of the year. */

import { dayMs } from '../../../../src/core/time.ts';
import { setSeed } from '../explorer/random.ts';
import { clock, passTime, setTime, skipTo } from '../explorer/time.ts';
import { events, eventsAt, yearStart } from './calendar.ts';
import { Homelab, hourMs } from './homelab.ts';
import { Judge } from './judge.ts';
import { policies } from './secrets.ts';
import { findGrowth, findNoisyMonths, measure, monthOf, type Sizes } from './totals.ts';
import { User } from './user.ts';

export const variants = {
  silent: { hasWorker: false, answers: false },
  answering: { hasWorker: false, answers: true },
  'worker-silent': { hasWorker: true, answers: false },
  'worker-answering': { hasWorker: true, answers: true },
};

/** The user reads the channel every evening. */
const readingHour = 19;

export async function playYear({ hasWorker, answers }: (typeof variants)['silent'], days: number) {
  setTime(yearStart);
  setSeed(yearStart);
  const lab = new Homelab(hasWorker);
  const judge = new Judge(lab);
  await setPolicies(lab);
  const user = answers ? new User(lab, judge) : undefined;
  const sizes: Sizes[] = [];
  const troubled = new Set<string>();
  for (let time = yearStart + hourMs; time <= yearStart + days * dayMs; time += hourMs) {
    await playHour(lab, time);
    await judge.review();
    if (
      lab.cluster.crashes.some((at) => at >= time - hourMs) ||
      judge.isTokenExpiring ||
      eventsAt(time).some(({ kind }) => kind !== 'upkeep')
    )
      troubled.add(monthOf(time));
    if (new Date(time).getUTCHours() === readingHour) await user?.answer();
    if ((time - yearStart) % (7 * dayMs) === 0) sizes.push(await measure(lab));
  }
  await lab.finish(lab.bot.close());
  const { messages } = lab.channel;
  const noisy = answers ? findNoisyMonths(messages, troubled) : [];
  const { crashes } = lab.cluster;
  const repeated = crashes.length > 1 ? [{ rule: 7, about: `the app crashed ${crashes.length} times` }] : [];
  const violations = [...judge.violations, ...findGrowth(sizes), ...noisy, ...repeated];
  return { messages, sizes, troubled, violations };
}

async function setPolicies(lab: Homelab): Promise<void> {
  for (const line of policies) {
    const answer = await lab.run(line, 'typed');
    const confirmation = answer.actions?.find(({ confirms }) => confirms);
    const { result } = confirmation ? await lab.run(confirmation.command.line, 'typed') : answer;
    if (!['done', 'warning'].includes(result.outcome)) throw new Error(`${line}: ${JSON.stringify(answer)}`);
  }
  // Only the answers about whole namespaces are worth reading on the page.
  lab.channel.messages.splice(
    0,
    lab.channel.messages.findIndex(({ answers }) => answers?.includes('*')),
  );
}

/** During an outage, every second passes. Otherwise, the clock skips to the next hour as soon as the bot is idle. */
async function playHour(lab: Homelab, time: number): Promise<void> {
  skipTo(time);
  lab.cluster.refreshAll();
  for (const event of events) {
    if (event.from === time) await event.begin(lab);
    if (event.to === time) await event.end?.(lab);
  }
  if (eventsAt(time).some(({ kind }) => kind === 'outage'))
    await passTime(Math.max(0, time + hourMs - clock.now() - 60_000));
  await lab.settle();
}
