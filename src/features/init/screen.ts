/** Fits text to a terminal of the default size. */

import { sanitise } from '../../core/sanitize.ts';
import { wrap } from '../../interfaces/terminal/help-text.ts';

export const screen = { columns: 80, rows: 24 } as const;

/** Wraps one paragraph after `start`, with a hanging indent. A line break in the text can't forge a line. */
export function fitLines(text: string, start = ''): readonly string[] {
  return wrap(sanitise(text), screen.columns - start.length).map(
    (line, at) => (at === 0 ? start : ' '.repeat(start.length)) + line,
  );
}

/** Counts the rows that the lines take once the terminal has wrapped the long ones. */
export function heightOf(lines: readonly string[]): number {
  return lines.reduce((rows, line) => rows + Math.max(Math.ceil(line.length / screen.columns), 1), 0);
}
