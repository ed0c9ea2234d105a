/** Works out which Vault keys an edited ExternalSecret reads that it didn't read before the pull request. */

import type { KeyName, VaultPath } from '../../../core/names/names.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import { isRecord, type PlainMap, valueAt } from '../../../repository/yaml.ts';
import { unclearEdit } from './errors.ts';
import type { Reading, ReadKey } from './keys.ts';

export interface ReadingFacts {
  readonly secret: SyncedSecret;
  readonly spec: PlainMap;
  /** The ExternalSecret in the bot's commit, if the base branch has it too. */
  readonly before: SyncedSecret | undefined;
  /** The keys of `before` that the bot's commit added. */
  readonly drafted: readonly string[];
  /** Absent if the planned path is in another mount. */
  readonly plannedPath: VaultPath | undefined;
  /** Whether a key has a value. */
  readonly has: (path: VaultPath, key: KeyName) => boolean;
}

/** The paths that an ExternalSecret extracts as a whole, at their newest version. */
export function extractedPaths(secret: SyncedSecret | undefined): readonly VaultPath[] {
  const whole = (secret?.reads ?? []).filter(
    ({ how, selector, version }) => how === 'extract' && (selector ?? version) === undefined,
  );
  return [...new Set(whole.map(({ path }) => path))];
}

/** Throws manifest-refused if a new key could belong to several paths. */
export function readingOf(facts: ReadingFacts): Reading {
  const { secret, spec, before, drafted, has } = facts;
  const extracted = extractedPaths(secret);
  const extract = (key: KeyName): ReadKey => ({
    path: extracted.findLast((path) => has(path, key)) ?? pathForNewKeys(facts),
    key,
    secretKeys: secretKeysOf(secret, key),
  });
  const isNew = ({ path, key }: ReadKey): boolean =>
    drafted.includes(key) || before === undefined || !readsKey(before, path, key);
  const all = [...entriesOf(secret), ...(secret.templateInputs ?? []).map(extract)];
  const passesAll = passesEveryKey(spec);
  const isTaken = (key: KeyName): boolean => passesAll || secret.template?.takes.includes(key) === true;
  const hasOtherReads = secret.reads.some(
    ({ how, selector, version }) => how === 'find' || (selector ?? version),
  );
  return {
    named: uniqueBy(all.filter(isNew), ({ path, key }) => `${path}#${key}`),
    unnamed: (key) => (extracted.length > 0 && isTaken(key) ? extract(key) : undefined),
    isOpaque: !passesAll && (extracted.length > 0 || hasOtherReads) && secret.template === undefined,
  };
}

function entriesOf(secret: SyncedSecret): readonly ReadKey[] {
  return secret.reads.flatMap(({ path, property: key, secretKey = '', version }) =>
    key === undefined || version !== undefined
      ? []
      : { path, key, secretKeys: secretKeysOf(secret, secretKey), isEntry: true },
  );
}

function readsKey(secret: SyncedSecret, path: VaultPath, key: KeyName): boolean {
  if (secret.reads.some((read) => read.path === path && read.property === key)) return true;
  return extractedPaths(secret).includes(path) && secret.templateInputs?.includes(key) === true;
}

/** The Secret keys that get the value which a template knows as `input`. */
function secretKeysOf({ templateKeys, renamedInTemplate = [] }: SyncedSecret, input: string): string[] {
  const renamed = renamedInTemplate.filter(({ from }) => from === input).map(({ to }) => to);
  return [...new Set([...(templateKeys?.includes(input) === false ? [] : [input]), ...renamed])];
}

function passesEveryKey(spec: PlainMap): boolean {
  const template = valueAt(spec, 'target', 'template');
  if (!isRecord(template) || template['mergePolicy'] === 'Merge') return true;
  return [template['data'], template['templateFrom']].every((each) => Object.keys(each ?? {}).length === 0);
}

/** Chooses the extracted path that gets a key which none has: the planned one, or the only one that the edit added. */
function pathForNewKeys({ secret, before, plannedPath }: ReadingFacts): VaultPath {
  const extracted = extractedPaths(secret);
  const added = extracted.filter((path) => !extractedPaths(before).includes(path));
  const [path, another] =
    [extracted.filter((each) => each === plannedPath), added, extracted].find(({ length }) => length > 0) ??
    [];
  if (path !== undefined && another === undefined) return path;
  throw unclearEdit(
    'the ExternalSecret extracts several paths, and it is unclear which should get the values',
  );
}
