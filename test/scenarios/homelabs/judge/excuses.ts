/** The only list of what rules I to K let pass. A false message is never among them. */

import type { Finding } from './advice.ts';
import { titleOf } from './text.ts';

interface Excuse {
  readonly why: string;
  /** The start of the faults that it covers. */
  readonly fault: string;
  readonly holds: (finding: Finding) => boolean;
}

const excuses: readonly Excuse[] = [
  {
    why: 'Git has nothing to remove for a key that an ExternalSecret reads with the whole path.',
    fault: "J: the advice doesn't lead to the removal of a key",
    holds: ({ message, state }) => state.readsEveryKey && message.text.includes('syncs the whole path'),
  },
  {
    why: 'The card of a reverted request stays orange, because that is how the request ended.',
    fault: 'K: a card stays alarming',
    holds: ({ message }) => /but then reverted|is no longer in main/.test(titleOf(message)),
  },
  {
    why: 'A removal stays orange if Vault keeps a version that was written after the request. A person decides about that.',
    fault: 'K: a card stays alarming',
    holds: ({ message, state }) =>
      Object.keys(state.vault).length > 0 &&
      message.text.includes('was written after the removal was requested'),
  },
  {
    why: 'Only a person can repair a crashing app if every earlier version lacks a key that Git now names.',
    fault: "J: the advice doesn't close what",
    holds: ({ message, state }) =>
      !state.arePodsReady && !state.hasWayBack && message.text.includes('is failing'),
  },
];

export function excuseFor(finding: Finding): string | undefined {
  return excuses.find(({ fault, holds }) => finding.fault.startsWith(fault) && holds(finding))?.why;
}

export function isExcused(finding: Finding): boolean {
  return excuseFor(finding) !== undefined;
}
