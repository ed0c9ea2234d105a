/** Measures the CPU time of an idle bot after many operations have finished. */

import pLimit from 'p-limit';
import { channels, people } from '../../../playground/slack/seed.ts';
import { waitFor } from '../../../playground/wait-for.ts';
import { judge, milliseconds, type Row } from './report.ts';
import { pause } from './start-child.ts';
import { withBot } from './with-bot.ts';

const [few, many] = [200, 2_000];

/** The bot lists closed journals every five minutes, so the measurement has to span one of those lists. */
const idleMs = Number(process.env['BENCH_IDLE_SECONDS'] ?? 310) * 1000;

/** Both bots idle at the same time, so that they run under the same conditions. */
export async function measureIdle(bundle: string): Promise<readonly Row[]> {
  const filled = [few, many].map(() => Promise.withResolvers<void>());
  const [ofFew = 0, ofMany = 0] = await Promise.all(
    [few, many].map((journals, index) => {
      let closed = 0;
      const record = ({ body }: { readonly body: string }): void => {
        if (body.includes(String.raw`\"phase\":\"closed\"`)) closed += 1;
      };
      return withBot(bundle, { record }, async ({ slack }, bot) => {
        // A refused command leaves a closed journal, like an operation does.
        const command = { user: people.admin, channel: channels.platform, text: '/secret sync nobody/knows' };
        await pLimit(8).map(Array.from({ length: journals }), () => slack.say(command));
        await waitFor(() => closed >= journals, `${journals} closed journals`, 120_000);
        filled[index]?.resolve();
        await Promise.all(filled.map(({ promise }) => promise));
        // V8 collects the garbage of the burst during the first seconds.
        await pause(15_000);
        const before = bot.cpuMs();
        await pause(idleMs);
        return ((bot.cpuMs() - before) / idleMs) * 1000;
      });
    }),
  );
  return [
    { what: `idle CPU time per second, ${few} closed journals`, measured: milliseconds(ofFew) },
    { what: `idle CPU time per second, ${many} closed journals`, measured: milliseconds(ofMany) },
    judge('  as a ratio', ofMany / ofFew, 2),
  ];
}
