/** Reports the bot's times against a script's. */

import type { FigureName } from '../published.ts';
import { judge, milliseconds, type Row } from '../report.ts';

export function compareMeans(
  times: Readonly<Record<'bot' | 'script', readonly number[]>>,
  what: string,
  baseline: string,
  maxRatio = 2,
  figure?: FigureName,
): readonly Row[] {
  // The kubelet looks at its containers once a second, so a median would jump by whole seconds.
  const mean = (all: readonly number[]): number => all.reduce((sum, each) => sum + each) / all.length;
  const describe = (all: readonly number[]): string =>
    `mean ${milliseconds(mean(all))}, maximum ${milliseconds(Math.max(...all))}, n = ${all.length}`;
  return [
    { what, measured: describe(times.bot), ...(figure && { figures: { [figure]: mean(times.bot) / 1000 } }) },
    { what: `  ${baseline}`, measured: describe(times.script) },
    judge('  as a ratio', mean(times.bot) / mean(times.script), maxRatio),
  ];
}
