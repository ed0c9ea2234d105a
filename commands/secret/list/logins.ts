/** Adds the results of login checks to `secret list`. */

import type { Text } from '../../../src/core/cards/card.ts';
import type { ResultEntry } from '../../../src/core/result/schema.ts';
import { count } from '../../../src/core/text.ts';
import type { CatalogPath, KeyRow } from '../../../src/keys/catalog/catalog.ts';
import type { LoginTest } from '../../../src/keys/metadata/login-tests.ts';
import { keyStateOf } from '../../../src/keys/state/read.ts';
import type { Listing } from './listing.ts';

interface TestedKey {
  readonly readers: CatalogPath['readers'];
  readonly key: string;
  readonly test: LoginTest | undefined;
}

export function testedKeys({ catalogs }: Pick<Listing, 'catalogs'>): readonly TestedKey[] {
  return catalogs.flatMap(({ catalog: { paths, loginChecks = [] } }) => {
    const checks = Map.groupBy(loginChecks, ({ path }) => path);
    return paths.flatMap(({ path, readers, facts }) =>
      (checks.get(path) ?? []).map((check) => ({
        readers,
        key: check.key,
        test: keyStateOf({ loginChecks: [check] }, facts.metadata, check.key).test,
      })),
    );
  });
}

export function loginLines(listing: Listing): readonly Text[] {
  const all = testedKeys(listing);
  if (all.length === 0) return [];
  const accepted = all.flatMap(({ test }) => (test?.answer === 'accepted' ? test.at : [])).toSorted();
  const [oldest] = accepted;
  const untested = all.filter(({ test }) => test === undefined).length;
  return [
    [
      `Login checks: ${accepted.length} of ${count(all.length, 'value')} accepted`,
      ...(oldest === undefined
        ? []
        : [accepted.length === 1 ? ', tested ' : ', the earliest tested ', { time: oldest }]),
      ...(untested === 0 ? [] : [` (${untested} not tested yet)`]),
      '. For other keys, the only evidence is that their pods run.',
    ],
  ];
}

export function loginFacts(
  all: readonly TestedKey[],
  row: KeyRow,
): Pick<ResultEntry<'keys'>, 'login' | 'loginTestedAt'> {
  const found = all.find(({ readers, key }) => readers === row.readers && key === row.key);
  return found === undefined
    ? {}
    : { login: found.test?.answer ?? 'untested', loginTestedAt: found.test?.at };
}
