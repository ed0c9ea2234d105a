/** Records in a secret's custom_metadata which keys were written for a pull request that was then reverted. */

import { createHash } from 'node:crypto';
import type { z } from 'zod';
import { KeyName } from '../../core/names/names.ts';
import { namesAnotherSystem } from '../selection/named-like-login.ts';
import { createRecipe } from '../values/generate.ts';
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

function hashOf({
  target,
  sources,
  version,
}: Omit<Request, 'sources'> & { readonly sources: readonly object[] }): string {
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
  const { sources } = request;
  const forms = [
    sources,
    ...[sources, sources.map(asGenerated)].map((each) => each.map(withGuessedLocation)),
  ];
  return forms.some((each) => custom[revertedKey] === hashOf({ ...request, sources: each }));
}

type StoredSource = z.input<typeof ValueSource>;

/** In a mark from 0.10.0 or earlier, a script's key is generated even if it is now entered. */
function asGenerated(source: StoredSource): StoredSource {
  return source.by === 'person' ? { by: 'recipe', name: source.name, recipe: createRecipe({}) } : source;
}

/** Such a mark also has the location that was guessed. */
function withGuessedLocation(source: StoredSource): StoredSource {
  if (source.by === 'person') return source;
  const guess = namesAnotherSystem(KeyName.parse(source.name)) ? undefined : 'vault-only';
  return { ...source, location: source.location ?? guess, isLocationGiven: undefined };
}
