/**
 * Stores which values of a key its server may accept. An entry is about a version's value, so no later write makes it
 * wrong, whichever release does that write.
 */

import { KeyName } from '../../../core/names/names.ts';
import type { MetadataPatch } from '../../../core/ports/vault.ts';
import { boundedListPatch } from '../bounded-lists.ts';
import { readEntries, readList, type StoredEntries, splitEntry } from '../lists.ts';

/** Each item has the form `token=3a!+4r`: each value's version and login result. */
const list = { key: 'chatelaine-evidence', maxParts: 8 };

const letters = { untested: 'u', accepted: 'a', refused: 'r', unrecognised: 'n' } as const;

/**
 * The result of the key's check for a value. An `unrecognised` one was refused while it was in use, and the check
 * never accepted it or another one in its place. It may work in a way that the check can't see.
 */
export type LoginEvidence = keyof typeof letters;

export interface ValueEvidence {
  /** A version that holds the value. */
  readonly version: number;
  readonly login: LoginEvidence;
  /** Set on the value that was in use before the writes that nothing has confirmed yet. */
  readonly isLastConfirmed?: boolean;
}

/** A replaced value leaves the list once it was seen to be refused. */
export type Evidence = readonly ValueEvidence[];

export function keysWithEvidence({ custom }: StoredEntries): readonly KeyName[] {
  return [...readEntries(custom, list.key).keys()].flatMap((name) => KeyName.safeParse(name).data ?? []);
}

/** Returns undefined if the key has no entry. A letter that this release doesn't know counts as untested. */
export function readEvidence({ custom }: StoredEntries, key: KeyName): Evidence | undefined {
  const values = readEntries(custom, list.key).get(key);
  if (values === undefined) return undefined;
  return [...values.matchAll(/(\d{1,9})([a-z]?)(!?)/g)].map(([, version, letter, mark]): ValueEvidence => {
    const login =
      (Object.keys(letters) as LoginEvidence[]).find((each) => letters[each] === letter) ?? 'untested';
    return { version: Number(version), login, isLastConfirmed: mark !== '' };
  });
}

/** Throws limit-reached. */
export function evidencePatch({ custom }: StoredEntries, key: KeyName, evidence: Evidence): MetadataPatch {
  const others = readList(custom, list.key).filter((item) => splitEntry(item)[0] !== key);
  const values = evidence.map(
    (each) => `${each.version}${letters[each.login]}${each.isLastConfirmed ? '!' : ''}`,
  );
  return boundedListPatch(
    custom,
    list,
    values.length === 0 ? others : [...others, `${key}=${values.join('+')}`],
  );
}
