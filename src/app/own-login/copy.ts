/** Runs the line of `chatelaine write` that a copy waits for, so that the person needs no second terminal. */

import { isDeepStrictEqual } from 'node:util';
import type { Card } from '../../core/cards/card.ts';
import { errorCard } from '../../core/cards/error-card.ts';
import { describeUnknown, isKnownError } from '../../core/errors.ts';
import type { OperationSurface } from '../../core/ports/surface.ts';
import type { Questions } from '../../interfaces/terminal/questions.ts';

/** Takes the words after `chatelaine write`, prints its own result, and returns the exit code. */
export type RunWrite = (
  words: readonly string[],
  signal: AbortSignal,
  mayWrite: () => Promise<boolean>,
) => Promise<number>;

/** The operation's messages wait for the copy, because a redraw would erase its question. `recheck` throws if the copy must not be written. */
export function surfaceThatCopies(
  surface: OperationSurface,
  runWrite: RunWrite,
  questions: Pick<Questions, 'show'>,
  recheck: () => Promise<void>,
): OperationSurface {
  let copying: Promise<unknown> = Promise.resolve();
  let usedLine: Card['awaitedCopy'];
  let asking: { readonly words: readonly string[]; readonly stop: AbortController } | undefined;
  /** A question must not outlive its line. A write that has begun is finished anyway. */
  const stopUnlessShown = (card: Card): void => {
    if (!isDeepStrictEqual(card.awaitedCopy, asking?.words)) asking?.stop.abort();
  };
  const isUsed = (card: Card): boolean =>
    usedLine !== undefined && isDeepStrictEqual(card.awaitedCopy, usedLine);
  const current = (card: Card): Card => (isUsed(card) ? { ...card, lines: [], actions: [] } : card);
  /** A refused line isn't printed, because running it by hand would let the request continue. */
  async function mayWrite(): Promise<boolean> {
    try {
      await recheck();
      return true;
    } catch (error) {
      if (!isKnownError(error)) throw error;
      questions.show(errorCard(error));
      questions.show({ state: 'warning', title: 'Nothing was copied. Press Ctrl-C to end this request.' });
      asking?.stop.abort();
      return false;
    }
  }
  return {
    async show(place, card, ...rest) {
      stopUnlessShown(card);
      const words = card.awaitedCopy;
      const show = (): ReturnType<OperationSurface['show']> => surface.show(place, current(card), ...rest);
      if (words === undefined || isUsed(card)) return copying.then(show);
      const stop = new AbortController();
      asking = { words, stop };
      // If it fails, the request keeps waiting, and the person can run the line once the cause is fixed.
      copying = runWrite(words, stop.signal, mayWrite)
        .catch((error: unknown): undefined => {
          questions.show({
            state: 'failure',
            title: `The copy stopped with an internal error: ${describeUnknown(error)}`,
          });
        })
        .then((code) => {
          if (code === 0 || stop.signal.aborted) usedLine = words;
          return show();
        });
      return { surface: 'terminal' };
    },
    update(shown, card, ...rest) {
      stopUnlessShown(card);
      return copying.then(() => surface.update(shown, current(card), ...rest));
    },
    reply: (...args) => copying.then(() => surface.reply(...args)),
    remove: (...args) => surface.remove(...args),
  };
}
