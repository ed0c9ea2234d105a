/** Adapts an operation's messages to what the person at the terminal has read, and is about to be asked. */

import { commandFromLine } from '../../core/cards/bot-command.ts';
import { type Card, plainText, type Text } from '../../core/cards/card.ts';
import type { OperationSurface } from '../../core/ports/surface.ts';
import type { Questions } from '../../interfaces/terminal/questions.ts';

export class Screen {
  readonly #questions: Pick<Questions, 'isBrief'>;
  readonly #isGuided: boolean;
  #cautions: readonly Text[] = [];
  #change = { isEntered: false, keepsNewValue: false };

  constructor(questions: Pick<Questions, 'isBrief'>, isGuided: boolean) {
    this.#questions = questions;
    this.#isGuided = isGuided;
  }

  /** Called before a change starts, with the plan that was shown for it. */
  start(plan: Card, change: { readonly isEntered: boolean; readonly keepsNewValue: boolean }): void {
    this.#cautions = this.#questions.isBrief ? (plan.lines ?? []) : [];
    this.#change = change;
  }

  /** Whether the result is cut short, so that the question about the old value comes first. */
  shortens(result: Card): boolean {
    const { isEntered, keepsNewValue } = this.#change;
    return (
      this.#questions.isBrief && this.#isGuided && isEntered && !keepsNewValue && isBrokenByValue(result)
    );
  }

  withoutCautions(card: Card): Card {
    return withoutLines(card, this.#cautions);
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
    if (this.shortens(card)) return { state, title, lines: lines.slice(0, 1) };
    return this.withoutCautions(this.#change.keepsNewValue ? withoutUndo(card) : card);
  }
}

export function withoutLines(card: Card, known: readonly Text[]): Card {
  const texts = new Set(known.map(plainText));
  return { ...card, lines: card.lines?.filter((line) => !texts.has(plainText(line))) };
}

/** A card has Undo as its first button if the new value is the likely cause. */
export function isBrokenByValue({ state, actions = [] }: Card): boolean {
  return state === 'failure' && actions[0]?.command.name === 'secret undo';
}

/** For `--no-rollback`. Without the bot nothing records a leak, so an undo wouldn't warn of it. */
export function withoutUndo(card: Card): Card {
  const { lines = [], actions = [] } = card;
  const kept = actions.filter(({ command }) => command.name !== 'secret undo');
  if (kept.length === actions.length) return card;
  const advice = 'If the old value has leaked, don’t go back to it. Fix the app, or set another value.';
  return {
    ...card,
    lines: [...lines.filter((line) => !suggestsUndo(line)), ...(card.state === 'working' ? [] : [advice])],
    actions: kept,
  };
}

function suggestsUndo(line: Text): boolean {
  return [line]
    .flat()
    .flatMap((part) => (typeof part === 'object' && 'command' in part ? part.command.slice(1) : []))
    .some((typed) => commandFromLine(typed).name === 'secret undo');
}
