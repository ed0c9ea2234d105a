/** What a message can claim about the present, and when that is false. */

import type { Message } from '../run/chat.ts';
import type { State } from './state.ts';
import { keysIn, titleOf } from './text.ts';

interface Claim {
  /** Completes “a message says that …”. */
  readonly says: string;
  readonly title: RegExp;
  readonly isFalse: (state: State, message: Message) => boolean;
  /** Whether the bot only learns of the change at its next poll. */
  readonly lags?: true;
}

const pullOf = ({ pulls }: State, { text }: Message): string | undefined =>
  pulls[Number(/pull request #(\d+)/i.exec(text)?.[1])];

const claims: readonly Claim[] = [
  {
    says: 'a pull request is open',
    title: /waiting for approval|ready to merge/,
    isFalse: (state, message) => (pullOf(state, message) ?? 'open') !== 'open',
    lags: true,
  },
  {
    says: 'a merge is yet to be deployed',
    title: /merged, waiting for (Flux|Argo)/,
    isFalse: ({ isDeployed }) => isDeployed,
    lags: true,
  },
  {
    says: 'a merge waits for its approval',
    title: /merged, but (the edit is )?not approved$/,
    isFalse: (state, message) => pullOf(state, message) !== 'held',
    lags: true,
  },
  {
    says: 'a value is needed',
    title: /needs (a value|values) for/,
    isFalse: ({ vault, inGit = [] }, message) =>
      keysIn(titleOf(message)).every((key) => key in vault || !inGit.includes(key)),
    lags: true,
  },
  {
    says: 'an ExternalSecret lacks its first values',
    title: /needs \d+ values? at/,
    isFalse: ({ isFailing }) => !isFailing,
    lags: true,
  },
  {
    says: 'a merged pull request waits for a value',
    title: /./,
    isFalse: ({ vault }, { text }) =>
      [...text.matchAll(/Pull request #\d+ to (.*) is merged, and is waiting for a value/g)].some(
        ([, change]) =>
          change.startsWith('remove') ||
          (keysIn(change).length > 0 && keysIn(change).every((key) => key in vault)),
      ),
  },
  {
    says: 'the whole Secret goes with one key',
    title: /Remove [A-Z]+_|[A-Z] in \S+ has been removed/,
    isFalse: ({ inGit = [] }, message) =>
      inGit.some((key) => !titleOf(message).includes(key)) &&
      /Removes +ExternalSecret|without the Secret/.test(message.text),
  },
];

const isMadeFalsely = (claim: Claim, message: Message, state: State): boolean =>
  claim.title.test(titleOf(message)) && claim.isFalse(state, message);

export function falseClaimsIn(message: Message, state: State): readonly string[] {
  return claims.filter((claim) => isMadeFalsely(claim, message, state)).map(({ says }) => says);
}

/** Whether the bot has yet to catch up with the state. */
export function isBehind(card: Message, state: State): boolean {
  return claims.some((claim) => claim.lags && isMadeFalsely(claim, card, state));
}
