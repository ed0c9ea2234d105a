/** Shows the progress of an operation in a terminal. */

import { type Card, plainText, stepMark } from '../../core/cards/card.ts';
import { renderShellCommand } from '../../core/cards/shell-command.ts';
import type { OperationSurface } from '../../core/ports/surface.ts';
import { sanitise } from '../../core/sanitize.ts';
import { renderCard, type TerminalStyle } from './render-card.ts';

export interface Output {
  readonly style: TerminalStyle;
  /** Whether earlier output can be overwritten. */
  readonly redraws: boolean;
  /** Whether to print each step as it starts, if the output can't be overwritten. */
  readonly listsSteps?: boolean;
  readonly write: (text: string) => void;
  /** Writes to standard error. Default: `write`. */
  readonly writeError?: (text: string) => void;
}

/**
 * Shows an operation's card. If the terminal can redraw, the card is updated in place; otherwise its title is
 * printed first, and the whole card at the end. A failure goes to standard error.
 */
export function createTerminalSurface(output: Output): OperationSurface {
  const { write, writeError = write } = output;
  const writerFor = ({ state }: Card): Output['write'] => (state === 'failure' ? writeError : write);
  let drawnRows = 0;
  let lastText = '';
  let working: Card | undefined;
  const erase = (): void => {
    // Moves the cursor up over the drawn lines, and clears from there.
    if (drawnRows > 0) write(`\u001b[${drawnRows}A\u001b[J`);
    [drawnRows, lastText] = [0, ''];
  };
  const draw = (card: Card): void => {
    const text = renderCard(card, output.style);
    if (text === lastText) return;
    erase();
    lastText = text;
    writerFor(card)(text);
    // Never erase a failure on the next redraw. It went to standard error, which may be redirected, so its rows may
    // not be on the screen.
    drawnRows = card.state === 'failure' ? 0 : countRows(text, output.style.width);
  };
  const listed = new Set<string>();
  const listSteps = ({ title, steps = [] }: Card): void => {
    for (const [index, { state, text }] of steps.entries()) {
      const id = `${plainText(title)} ${index}`;
      if (state !== 'working' || listed.has(id)) continue;
      listed.add(id);
      write(`  ${stepMark(state)} ${sanitise(plainText(text))}\n`);
    }
  };
  let shownCode: string | undefined;
  const writeStart = (card: Card): void => {
    const { state, title, lines } = card;
    shownCode = findCode(card);
    write(renderCard({ state, title, ...(shownCode !== undefined && { lines }) }, output.style));
  };
  return {
    async show(_place, card) {
      working = card.state === 'working' ? card : undefined;
      if (output.redraws) draw(card);
      else if (card.state === 'working') writeStart(card);
      else writerFor(card)(renderCard(card, output.style));
      return { surface: 'terminal' };
    },
    async update(_shown, card, { final: isLast }) {
      working = isLast ? undefined : card;
      if (output.redraws) draw(card);
      else if (isLast) writerFor(card)(renderCard(card, output.style));
      else if (findCode(card) !== undefined && findCode(card) !== shownCode) writeStart(card);
      else if (output.listsSteps === true) listSteps(card);
    },
    // Nothing to remove: no other process shows the operations of a terminal.
    remove: () => Promise.resolve(),
    // Only a warning during the work is printed. Other replies repeat what the card says.
    async reply(_shown, card) {
      if (working === undefined || card.state !== 'warning') return;
      erase();
      writeError(renderCard(card, output.style));
      if (output.redraws) draw(working);
    },
  };
}

/** A working card may wait for someone to run a command, so its code can't be left out. */
function findCode({ lines = [] }: Card): string | undefined {
  const parts = lines.flat().filter((part) => typeof part === 'object');
  return [
    ...parts.flatMap((part) => ('code' in part ? part.code : [])),
    ...parts.flatMap((part) => ('shell' in part ? renderShellCommand(part) : [])),
  ][0];
}

/** The number of rows that a text takes up, as the terminal wraps long lines. */
function countRows(text: string, width: number): number {
  // oxlint-disable-next-line no-control-regex -- matches colour codes, which take up no columns
  const lines = text.replace(/\u001b\[\d+m/g, '').split('\n');
  return lines.slice(0, -1).reduce((rows, line) => rows + Math.max(1, Math.ceil(line.length / width)), 0);
}
