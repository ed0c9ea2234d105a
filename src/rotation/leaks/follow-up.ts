/** Says what remains to be done after a leak, and how much of it the to-do list keeps track of. */

import type { Text } from '../../core/cards/card.ts';
import { commandExample } from '../../core/cards/message.ts';
import { count } from '../../core/text.ts';
import type { BatchState } from '../batch/state.ts';

/** A new value doesn't invalidate the leaked one, so the revocation comes first. */
export function revokeFirstAdvice(target: string, key: string): string {
  return `A third party issued this value. Revoke it there first, and confirm that with ${commandExample(`/secret revoked ${target} ${key}`)}. Get a new one from them, then run ${commandExample(`/secret set ${target} ${key}`)}.`;
}

export function leakFollowUpLines({ left, others = [], rotations, unlisted }: BatchState): readonly Text[] {
  if (left.length + others.length === 0 && rotations.every(({ state }) => state === 'rotated')) return [];
  if (unlisted === undefined)
    return [
      [
        'Leaked KV keys stay in ',
        { command: '/secret todo' },
        ' until they are resolved. Keep track of any other items yourself.',
      ],
    ];
  const more = unlisted.count > 1 ? ` and ${count(unlisted.count - 1, 'other secret')}` : '';
  return [
    `Couldn’t add ${unlisted.target}${more} to the to-do list: ${unlisted.error}. Keep track of the open items yourself.`,
  ];
}
