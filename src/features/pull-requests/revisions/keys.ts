/** Matches the keys that were requested with those that an edited ExternalSecret reads. */

import { lettersOf } from '../../../core/closest-match.ts';
import { KeyName, type VaultPath } from '../../../core/names/names.ts';
import { namesAnotherSystem } from '../../../keys/selection/named-like-login.ts';
import { keyNamesOf, type ValueSource } from '../../../keys/values/sources.ts';
import { unclearEdit } from './errors.ts';

/** A Vault key that the ExternalSecret reads because of the pull request. */
export interface ReadKey {
  readonly path: VaultPath;
  readonly key: KeyName;
  /** The Secret keys that get the value, as far as they are known. */
  readonly secretKeys: readonly string[];
  /** Whether it has a `data` entry, and isn't just a name in a template. */
  readonly isEntry?: boolean;
}

export interface Reading {
  readonly named: readonly ReadKey[];
  /** Returns how a key reaches the Secret without being named, if it does. */
  readonly unnamed: (key: KeyName) => ReadKey | undefined;
  /** Whether a template that the bot can't follow may use any key. */
  readonly isOpaque: boolean;
}

export interface Match {
  readonly source: ValueSource;
  /** One, or both halves of a key pair. */
  readonly keys: readonly ReadKey[];
}

export interface Matching {
  /** The requested values that are still read, under their final names. */
  readonly matches: readonly Match[];
  readonly added: readonly ReadKey[];
  readonly dropped: readonly KeyName[];
}

/** The ways to recognise a requested key, most reliable first. */
const resemblances: readonly ((requested: string, read: ReadKey) => boolean)[] = [
  (requested, { key }) => key === requested,
  (requested, { secretKeys }) => secretKeys.includes(requested),
  (requested, { key }) => lettersOf(key) === lettersOf(requested),
  (requested, { key }) => lettersOf(key).endsWith(lettersOf(requested)),
];

/** Throws manifest-refused if it is unclear what became of a key. */
export function matchKeys(sources: readonly ValueSource[], { named, unnamed, isOpaque }: Reading): Matching {
  const matches = new Map<ValueSource, Match>();
  const unmatched = (): readonly ValueSource[] => sources.filter((each) => !matches.has(each));
  const free = (): readonly ReadKey[] =>
    named.filter((each) => ![...matches.values()].some(({ keys }) => keys.includes(each)));
  const takeIfOnly = (source: ValueSource, [match, another]: readonly Match[]): void => {
    if (match !== undefined && another === undefined) matches.set(source, match);
  };
  const keepUnnamed = (): void => {
    for (const source of unmatched()) takeIfOnly(source, underOwnName(source, unnamed));
  };
  for (const resembles of resemblances) {
    for (const source of unmatched()) {
      const isLike = ({ keys: [first] }: Match): boolean =>
        first !== undefined && resembles(keyNamesOf([source])[0] ?? '', first);
      takeIfOnly(source, renamings(source, free(), unnamed).filter(isLike));
    }
  }
  const [unknown] = unmatched();
  if (unknown !== undefined && isOpaque)
    throw unclearEdit(`it is unclear whether the ExternalSecret still reads ${unknown.name}`);
  // An extract passes on any key, so a `data` entry that is left over is the better sign of a rename.
  if (!free().some(({ isEntry }) => isEntry)) keepUnnamed();
  const [last, another] = unmatched();
  if (last !== undefined && another === undefined) {
    const isRest = ({ keys }: Match): boolean => keys.length === free().length;
    takeIfOnly(last, renamings(last, free(), unnamed).filter(isRest));
  }
  keepUnnamed();
  assertPairsAreWhole(sources, matches, free());
  return {
    matches: sources.flatMap((each) => matches.get(each) ?? []),
    added: free(),
    dropped: keyNamesOf(unmatched()),
  };
}

/** Lists each way in which the source could supply one of these keys. */
function renamings(source: ValueSource, free: readonly ReadKey[], unnamed: Reading['unnamed']): Match[] {
  const suffix = keyNamesOf([source])[0]?.slice(source.name.length) ?? '';
  return free.flatMap((read) => {
    const name = KeyName.safeParse(read.key.slice(0, read.key.length - suffix.length)).data;
    if (name === undefined || !read.key.endsWith(suffix)) return [];
    const renamed = rename(source, name);
    const others = keyNamesOf([renamed])
      .slice(1)
      .flatMap((key) => free.find((each) => each.key === key) ?? unnamed(key) ?? [])
      .filter(({ path }) => path === read.path);
    return { source: renamed, keys: [read, ...others] };
  });
}

function underOwnName(source: ValueSource, unnamed: Reading['unnamed']): readonly Match[] {
  const keys = keyNamesOf([source]).map(unnamed);
  return keys[0] === undefined ? [] : [{ source, keys: keys.filter((each) => each !== undefined) }];
}

/** A value that is now named like a login may be copied to another system, so `vault-only` may no longer hold. */
function rename(source: ValueSource, name: KeyName): ValueSource {
  if (source.by === 'person' || source.location !== 'vault-only') return { ...source, name };
  const { location, ...rest } = source;
  const hasNewMeaning = namesAnotherSystem(name) && !namesAnotherSystem(source.name);
  return { ...rest, name, ...(!hasNewMeaning && { location }) };
}

/** A half that was renamed on its own would look like an added key, and get a value that doesn't fit the other half. */
function assertPairsAreWhole(
  sources: readonly ValueSource[],
  matches: ReadonlyMap<ValueSource, Match>,
  added: readonly ReadKey[],
): void {
  const broken = sources.find((each) => each.by === 'pair' && matches.get(each)?.keys.length !== 2);
  if (broken === undefined || added.length === 0) return;
  throw unclearEdit(
    `the two keys of a pair must keep matching names, like ${keyNamesOf([broken]).join(' and ')}`,
  );
}
