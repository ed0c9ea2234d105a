/** Describes a recorded change, for `history`, `activity` and the home page. */

import { quoted } from '../../core/cards/message.ts';
import { count, listKeys } from '../../core/text.ts';
import type { ChangeEvidence } from '../state/read-replacements.ts';
import type { VersionChange } from './changes.ts';

const actions: Record<VersionChange['action'], (keys: string, restored: string) => string> = {
  create: (keys) => `created ${keys}`,
  rotate: (keys) => `rotated ${keys}`,
  set: (keys) => `set ${keys}`,
  undo: (_keys, restored) => `undid the changes since ${restored}`,
  rollback: (_keys, restored) => `ran a rotation that was undone, so this version is a copy of ${restored}`,
};

const outcomes: Record<Exclude<VersionChange['outcome'], 'verified'>, string> = {
  unverified: 'Not verified.',
  failing: 'A workload was failing with it.',
};

const evidenceWords: Record<ChangeEvidence, string> = {
  tested: 'Tested with a login.',
  verified: 'Verified in the cluster.',
  unused: 'Delivered, but no pod was seen to run with it.',
  untested: 'Delivered, but no login has tested it.',
};

/** `rotated api-key in media/jellyfin after a leak`. Its subject is the requester. */
export function describeAction(
  { action, keys, keyCount, restores, isAfterLeak, requestedBy }: VersionChange,
  secret?: string,
): string {
  const more = keyCount - keys.length;
  const names = [
    ...(keys.length === 0 ? [] : [listKeys(keys)]),
    ...(more > 0 ? [count(more, keys.length === 0 ? 'key' : 'more key')] : []),
  ];
  return [
    ...(requestedBy === undefined ? [] : ['apparently']),
    actions[action](names.join(', '), restores === undefined ? 'an earlier version' : `v${restores}`),
    ...(secret === undefined ? [] : [`in ${secret}`]),
    ...(isAfterLeak === true ? ['after a leak'] : []),
  ].join(' ');
}

/** Threat: anyone who can write metadata can edit the reason, so it is a quotation on one line. */
export function describeChangeOutcome(
  { outcome, reason }: VersionChange,
  evidence: ChangeEvidence,
  isBeingChecked = false,
): string {
  const settled = outcome === 'verified' ? evidenceWords[evidence] : outcomes[outcome];
  const result = isBeingChecked ? 'It is still being checked.' : settled;
  if (reason === undefined) return result;
  return `${result} Reason: ${quoted(reason.replace(/[\p{C}\s]+/gu, ' '))}.`;
}
