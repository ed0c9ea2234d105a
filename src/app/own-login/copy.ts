/** Runs the line of `chatelaine write` that a copy waits for, so that the person needs no second terminal. */

import { type Card, plainText } from '../../core/cards/card.ts';
import { isWriteLine } from '../../core/cards/shell-command.ts';
import type { OperationSurface } from '../../core/ports/surface.ts';

/** Takes the words after `chatelaine write`, prints its own result, and returns the exit code. */
export type RunWrite = (words: readonly string[]) => Promise<number>;

function findCopyLine({ state, lines = [] }: Card): string | undefined {
  const all = state === 'working' ? lines.map((line) => plainText(line)) : [];
  return all.find((line) => isWriteLine(line) && / --from(?:-secret)? /.test(line));
}

/** The operation's messages wait for the copy, because a redraw would erase its question. */
export function surfaceThatCopies(surface: OperationSurface, runWrite: RunWrite): OperationSurface {
  let copying: Promise<unknown> = Promise.resolve();
  let usedLine: string | undefined;
  const current = (card: Card): Card =>
    usedLine !== undefined && findCopyLine(card) === usedLine ? { ...card, lines: [], actions: [] } : card;
  return {
    async show(place, card, ...rest) {
      const line = findCopyLine(card);
      const show = (): ReturnType<OperationSurface['show']> => surface.show(place, current(card), ...rest);
      if (line === undefined || line === usedLine) return copying.then(show);
      // If it fails, the request goes on waiting, and the person can run the line once the cause is fixed.
      copying = runWrite(line.split(' ').slice(2))
        .catch(() => undefined)
        .then((code) => {
          if (code === 0) usedLine = line;
          return show();
        });
      return { surface: 'terminal' };
    },
    update: (shown, card, ...rest) => copying.then(() => surface.update(shown, current(card), ...rest)),
    reply: (...args) => copying.then(() => surface.reply(...args)),
    remove: (...args) => surface.remove(...args),
  };
}
