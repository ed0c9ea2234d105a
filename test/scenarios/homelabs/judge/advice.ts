/** Rules I to K, which judge the steps that messages offer, and where they lead. */

import { isDeepStrictEqual } from 'node:util';
import { reviewersKey } from '../generate/history.ts';
import { type Message, noAnswer } from '../run/chat.ts';
import type { Step } from '../run/history/follower.ts';
import type { Chronicle, Request } from '../run/history/play.ts';
import { falseClaimsIn } from './claims.ts';
import { isSound, type State } from './state.ts';
import { isAlarming, isEmpty, keysIn, linesOf, titleOf } from './text.ts';

export interface Finding {
  /** The rule and what was wrong, as in `I: the advised set is refused`. */
  readonly fault: string;
  /** The message that shows it, and the state at that time. */
  readonly message: Message;
  readonly state: State;
  readonly step?: Step;
}

function found(faults: Readonly<Record<string, boolean>>, evidence: Omit<Finding, 'fault'>): Finding[] {
  return Object.keys(faults).flatMap((fault) => (faults[fault] ? [{ fault, ...evidence }] : []));
}

const evidenceOf = (step: Step) => ({ message: step.answer, state: step.after, step });

function stepsOf({ requests, closing }: Chronicle): readonly Step[] {
  return [...requests.flatMap(({ steps, afterwards }) => [...steps, ...afterwards]), ...closing];
}

function isRefusal({ entry, state, text }: Message): boolean {
  if (entry === undefined) return state === 'failure';
  const saysSo = /Nothing was (read or )?changed|No pull request was opened/.test(text);
  return entry.blocks.some(({ block_id }) => block_id === 'refusal') || (state === 'failure' && saysSo);
}

/** The keys whose value the step replaced or removed in Vault, or would have. */
function replacedBy({ before, after, answer, isDryRun }: Step): readonly string[] {
  const planned = isDryRun ? keysIn(linesOf(answer).findLast((line) => /^\s*Write /.test(line)) ?? '') : [];
  return Object.keys(before.vault).filter(
    (key) => planned.includes(key) || after.vault[key] !== before.vault[key],
  );
}

/** The removal of a whole secret names all the keys that it deletes, even if its message mentions one that has leaked. */
function isRemovedAsNamed({ from, after }: Step, key: string): boolean {
  const [title = ''] = from === undefined ? [] : linesOf(from.message);
  return /^(?:\S+ )?Remove /.test(title) && keysIn(title).length === 0 && !(key in after.vault);
}

/** No offered step is refused, and each changes only what its message named. */
export function ruleI(chronicle: Chronicle): readonly Finding[] {
  return stepsOf(chronicle).flatMap((step) => {
    const { from, answer, before, after } = step;
    if (from === undefined)
      return found({ 'I: a command gets no answer': answer.text === noAnswer }, evidenceOf(step));
    const { message, offer } = from;
    const isOutside = 'argument' in offer;
    const what = `the advised ${isOutside ? offer.kind : offer.line.replace(/^secret /, '').split(' ')[0]}`;
    // A command that names keys must keep to those. Otherwise the message's other words count.
    const named = [keysIn(offer.line), keysIn(linesOf(message).join('\n'))].find((keys) => keys.length > 0);
    const isOlder = message.origin === 'an older link';
    return found(
      {
        [`I: ${what} gets no answer`]: answer.text === noAnswer,
        [`I: ${what} is refused`]: !isOlder && answer.entry !== message.entry && isRefusal(answer),
        [`I: ${what} changes a key that the message didn't name`]: replacedBy(step).some(
          (key) => named?.includes(key) === false && !isRemovedAsNamed(step, key),
        ),
        [`I: ${what} writes to another path`]: !isDeepStrictEqual(before.elsewhere, after.elsewhere),
        'I: an older link overwrites a newer value': isOlder && replacedBy(step).length > 0,
      },
      evidenceOf(step),
    );
  });
}

/** Whether an earlier request is unfinished, so that the bot may ask the owner to finish that first. */
function isPending({ pulls, isFailing }: State): boolean {
  return isFailing || Object.values(pulls).some((each) => each === 'open' || each === 'held');
}

function faultsOf({
  move: { command, keys, twist },
  steps,
  after,
  isGivenUp,
  todo,
}: Request): Record<string, boolean> {
  const [{ before }] = steps;
  const has = ({ inGit }: State, key: string): boolean => inGit?.includes(key) === true;
  const isOwed = !isGivenUp && !isPending(before);
  if (command === 'remove') {
    const isThere = (state: State): boolean =>
      state.inGit !== undefined && keys.every((key) => has(state, key));
    const what = keys.length === 0 ? 'a secret' : 'a key';
    return {
      [`J: the advice doesn't lead to the removal of ${what}`]: isOwed && isThere(before) && isThere(after),
    };
  }
  if (command === 'new') {
    const arrives = (key: string): boolean =>
      [key, ...(twist === 'key renamed' ? [reviewersKey] : [])].some(
        (each) => after.secret?.[each] !== undefined,
      );
    const what = keys.some((key) => key in before.vault) ? 'a key that Vault has kept' : 'a new key';
    return {
      [`J: the advice doesn't bring ${what} into the Secret`]:
        isOwed && !keys.some((key) => has(before, key)) && !keys.every(arrives),
    };
  }
  const [key] = keys;
  // An undo may have brought the old value back.
  const isKept = key in before.vault && steps.every((step) => step.after.vault[key] === before.vault[key]);
  const atTheList = steps.find(({ answer }) => answer === todo)?.after;
  return {
    [`J: the advice doesn't lead from ${command} to a new value`]: isOwed && has(before, key) && isKept,
    'J: a confirmed leak isn’t on the list':
      twist === 'frozen before the button' &&
      atTheList?.vault[key] === before.vault[key] &&
      todo !== undefined &&
      !/leak/.test(todo.text),
  };
}

/** Following the first step gets the owner what they asked for, and ends with nothing open. */
export function ruleJ({ requests, open, state }: Chronicle): readonly Finding[] {
  const lastWordOf = ({ steps }: Request): Step =>
    steps.findLast(
      ({ isDryRun, from }) => !isDryRun && from?.offer.isQuery !== true && from?.offer.kind !== 'form',
    );
  return [
    ...requests.flatMap((request) => found(faultsOf(request), evidenceOf(lastWordOf(request)))),
    ...open.map((message) => ({
      fault: `J: the advice doesn't close what ${message.origin.split(' ', 2).join(' ')} shows`,
      message,
      state,
    })),
  ];
}

/** The cards that contradict the state. */
export function falseCardsIn(cards: readonly Message[], state: State): readonly Finding[] {
  return cards.flatMap((message) =>
    found(
      {
        ...Object.fromEntries(
          falseClaimsIn(message, state).map((says) => [`K: a message says that ${says}`, true]),
        ),
        [`K: a card stays alarming after the repair: ${gistOf(message)}`]:
          isAlarming(message) && isSound(state) && !isRefusal(message),
      },
      { message, state },
    ),
  );
}

/** The title without its names, so that alike cards count as one fault. */
function gistOf(message: Message): string {
  return titleOf(message)
    .replace(/^\W+/, '')
    .replaceAll(/\b[A-Z]+_[A-Z]+(,? (and )?[A-Z]+_[A-Z]+)*|\S*lab\d+\S*|\d+/g, '…');
}

/** The values that the owner has reported, and confirmed. */
function leakedIn({ requests }: Chronicle): readonly string[] {
  return requests
    .filter(
      ({ move, steps }) =>
        move.command === 'leaked' && steps.some(({ name }) => /^\[?(Rotate|Add|Run)/.test(name)),
    )
    .flatMap(({ move, steps }) => steps[0].before.vault[move.keys[0]] ?? []);
}

/** No message contradicts the state. */
export function ruleK(chronicle: Chronicle): readonly Finding[] {
  const { history, cards, views, open, state, files } = chronicle;
  const todo = views.at(-1);
  const inUse = [...Object.values(state.secret ?? {}), ...state.inPods];
  const isRoundTrip = history.start !== 'with its secret' && state.inGit === undefined;
  return [
    ...stepsOf(chronicle).flatMap((step) => {
      const { answer, after } = step;
      const isGreen = answer.state === 'success' && /has been (created|added)/.test(titleOf(answer));
      const isFirst = step.from?.offer.kind === 'merge' || step.from?.offer.kind === 'approve by comment';
      return found(
        {
          ...Object.fromEntries(
            falseClaimsIn(answer, after).map((says) => [`K: a message says that ${says}`, true]),
          ),
          'K: a new key is green, but the Secret lacks it':
            isGreen && isFirst && (after.inGit ?? []).some((key) => after.secret?.[key] !== after.vault[key]),
        },
        evidenceOf(step),
      );
    }),
    ...falseCardsIn(cards, state),
    ...found(
      {
        'K: nothing is open, but the Secret or the app is broken': open.length === 0 && !isSound(state),
        'K: the list is empty, but a leaked value is in use':
          isEmpty(todo) && leakedIn(chronicle).some((value) => inUse.includes(value)),
        'K: status points to an empty list':
          isEmpty(todo) && views[0].text.includes('still on the to-do list'),
        'K: a round trip leaves files behind': isRoundTrip && !isDeepStrictEqual(files.first, files.last),
      },
      { message: views[0], state },
    ),
  ];
}
