/** Lays out the last screen of `init` in a terminal. */

import { count } from '../../core/text.ts';
import { fitLines, heightOf, screen } from './screen.ts';

export interface LastScreen {
  readonly summary: readonly string[];
  readonly heading: string;
  /** Each is an instruction, followed by any lines to copy. */
  readonly steps: readonly string[];
  /** The file that has every step in full. */
  readonly file: string;
}

const maxSteps = 3;

/** If the steps are too long, their commands are left to the file, from the last step up. After that, whole steps are. */
export function layOutLastScreen(content: LastScreen): readonly string[] {
  const next = content.steps.slice(0, maxSteps);
  const brief = next.map((step) => step.replace(/\n.*/s, ' (see the file)'));
  const shorter = [
    ...next.map((_, at) => brief.slice(0, at + 1)),
    ...next.map((_, at) => [...next.slice(0, at + 1), ...brief.slice(at + 1)]),
  ];
  // The shell's prompt takes the last row.
  return layOut(content, shorter.findLast((each) => heightOf(layOut(content, each)) < screen.rows) ?? []);
}

function layOut({ summary, heading, steps, file }: LastScreen, shown: readonly string[]): readonly string[] {
  const rest = steps.length - shown.length;
  return [
    ...summary.flatMap((line) => fitLines(line)),
    '',
    heading,
    ...shown.flatMap((step, at) => {
      const [instruction = '', ...commands] = step.split('\n');
      return [...fitLines(instruction, `  ${at + 1}. `), ...commands.map((each) => `     ${each}`)];
    }),
    '',
    `This file has ${rest === 0 ? '' : `${count(rest, 'more step')} to do, `}all commands and the optional steps:`,
    `  ${file}`,
  ];
}
