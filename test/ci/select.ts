/** Chooses the slow tests for a list of changed files. */

import { dirname, matchesGlob } from 'node:path';
import { readSources } from '../structure/read-source.ts';
import { groups, needNoGroup } from './groups.ts';
import { slowTests } from './suites.ts';

/** What one changed file calls for. */
export interface Demand {
  readonly file: string;
  readonly groups: readonly string[];
  /** The slow tests that are this file, or import it. */
  readonly users: readonly string[];
  /** Neither the table nor an import explains the file, so it calls for every group. */
  readonly isUnknown: boolean;
}

function matches(path: string, patterns: readonly string[]): boolean {
  return patterns.some((pattern) => matchesGlob(path, pattern));
}

export function testsMatching(patterns: readonly string[]): readonly string[] {
  return slowTests.filter((test) => matches(test.replace(/^test\/|(?:\.test)?\.ts$/g, ''), patterns));
}

export const testsByGroup: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries(groups).map(([name, { tests }]) => [name, testsMatching(tests)]),
);

const grouped = new Set([...testsByGroup.values()].flat());

/** A new test is in no group, so it runs on every change until someone lists it. */
export const alwaysRun: readonly string[] = slowTests.filter((test) => !grouped.has(test));

/**
 * Returns the files in test/ that load this one, directly or not, and the file itself. Imports can't do the same for
 * the product, because half of the slow tests load nearly all of it.
 */
export function importersOf(file: string): readonly string[] {
  const sources = readSources('test');
  const found = new Set([file]);
  for (const each of found) {
    const runner = each.endsWith('.test.ts') ? `${dirname(each)}/all.test.ts` : undefined;
    for (const { path, imports } of sources) {
      if (path === runner || imports.includes(each)) found.add(path);
    }
  }
  return [...found];
}

export function demandOf(file: string): Demand {
  const named = Object.entries(groups).flatMap(([name, { changes }]) =>
    matches(file, changes) ? [name] : [],
  );
  const importers = /^test\/.*\.ts$/.test(file) ? importersOf(file) : [];
  const users = importers.filter((each) => slowTests.includes(each));
  const isUnknown =
    named.length === 0 && !matches(file, needNoGroup) && !importers.some((each) => each.endsWith('.test.ts'));
  return { file, groups: isUnknown ? Object.keys(groups) : named, users, isUnknown };
}

export function selectTests(demands: readonly Demand[]): ReadonlySet<string> {
  const names = demands.flatMap((demand) => demand.groups);
  return new Set([
    ...alwaysRun,
    ...names.flatMap((name) => testsByGroup.get(name) ?? []),
    ...demands.flatMap(({ users }) => users),
  ]);
}
