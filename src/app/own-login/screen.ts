/** Adapts an operation's messages to what the person at the terminal has read, and is about to be asked. */

import { type Card, plainText } from '../../core/cards/card.ts';
import type { OperationSurface } from '../../core/ports/surface.ts';

type Mode = Readonly<Record<'isBrief' | 'isGuided' | 'keepsNewValue', boolean>>;

export class Screen {
  readonly #mode: Mode;
  #read: readonly string[] = [];
  #isEntered = false;

  constructor(mode: Mode) {
    this.#mode = mode;
  }

  /** Called before a change starts, with the plan that was shown for it. */
  start({ lines = [] }: Card, isEntered: boolean): void {
    this.#read = this.#mode.isBrief ? lines.map(plainText) : [];
    this.#isEntered = isEntered;
  }

  /** Returns the undo to ask about, if an entered value broke an app. */
  undoToOffer({ state, undo }: Card): Card['undo'] {
    const { isGuided, keepsNewValue } = this.#mode;
    return state === 'failure' && isGuided && this.#isEntered && !keepsNewValue ? undo : undefined;
  }

  withoutRepeats(card: Card): Card {
    return { ...card, lines: card.lines?.filter((line) => !this.#read.includes(plainText(line))) };
  }

  adapt(surface: OperationSurface): OperationSurface {
    return {
      ...surface,
      show: (place, card, ...rest) => surface.show(place, this.#adaptCard(card), ...rest),
      update: (shown, card, ...rest) => surface.update(shown, this.#adaptCard(card), ...rest),
    };
  }

  #adaptCard(card: Card): Card {
    const { state, title, lines = [] } = card;
    // The first line says how the app fails, and whether it still serves.
    if (this.#mode.isBrief && this.undoToOffer(card)) return { state, title, lines: lines.slice(0, 1) };
    return this.withoutRepeats(this.#mode.keepsNewValue ? withoutUndo(card) : card);
  }
}

/** For `--no-rollback`. An undo wouldn't warn of a leak that isn't recorded. */
export function withoutUndo(card: Card): Card {
  const { lines = [], actions = [], undo } = card;
  const kept = actions.filter(({ command }) => command.name !== 'secret undo');
  if (kept.length === actions.length) return card;
  const advice = 'If the old value has leaked, don’t go back to it. Fix the app, or set another value.';
  const others = lines.filter((line) => [line].flat().every((part) => part !== undo));
  return { ...card, lines: card.state === 'working' ? others : [...others, advice], actions: kept };
}
