/** Records in a secret's custom_metadata which keys were written for a pull request that was then reverted. */

import { createHash } from 'node:crypto';
import { ValueSource } from '../values/sources.ts';
import type { StoredEntries } from './lists.ts';

/** Holds a hash of the request, because the names of its keys may not fit into one metadata value. */
const revertedKey = 'chatelaine-reverted';

interface Request {
  readonly target: string;
  readonly sources: readonly ValueSource[];
  /** The version that has the request's values. Any later write makes the mark meaningless. */
  readonly version: number;
}

function hashOf({ target, sources, version }: Request): string {
  // Parsing puts the fields in the schema's order.
  const formats = sources.map((each) => JSON.stringify(ValueSource.parse(each))).toSorted();
  return createHash('sha256')
    .update(JSON.stringify([target, version, ...formats]))
    .digest('hex');
}

export function revertedPatch(request: Request): Record<string, string> {
  return { [revertedKey]: hashOf(request) };
}

export function wasReverted({ custom }: StoredEntries, request: Request): boolean {
  return custom[revertedKey] === hashOf(request);
}
