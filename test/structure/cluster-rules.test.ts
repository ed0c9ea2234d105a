/** Checks the source against the rules in cluster-rules.ts. */

import { expect, test } from 'vitest';
import {
  findFleetQuestions,
  findPrefixHandling,
  handleClusterPrefix,
  ignoresFleetSize,
  knowFleetSize,
  leavesClusterPrefixAlone,
} from './cluster-rules.ts';
import { readSources, sourceOf } from './read-source.ts';

const bot = readSources('src', 'commands');

test('no feature splits or joins a cluster prefix', () => {
  expect(bot.flatMap((each) => leavesClusterPrefixAlone(each))).toEqual([]);
});

test('no feature asks whether there is a fleet', () => {
  expect(bot.flatMap((each) => ignoresFleetSize(each))).toEqual([]);
});

test.each([
  ['prefix', handleClusterPrefix, findPrefixHandling],
  ['fleet', knowFleetSize, findFleetQuestions],
])('every exception to the %s rule is still needed', (_rule, lists, find) => {
  const isNeeded = (path: string) => bot.some((each) => each.path.startsWith(path) && find(each).length > 0);
  expect(
    Object.values(lists)
      .flat()
      .filter((path) => !isNeeded(path)),
  ).toEqual([]);
});

test.each([
  [leavesClusterPrefixAlone, "import { clusterOf as of } from '../core/names/cluster-prefix.ts';"],
  [leavesClusterPrefixAlone, "import * as names from '../core/names/cluster-prefix.ts';"],
  [leavesClusterPrefixAlone, "const [cluster] = reader.namespace.split(':');"],
  [leavesClusterPrefixAlone, ['const name = `$', '{view.focus}:$', '{namespace}`;'].join('')],
  [ignoresFleetSize, 'if (isFleetOfOne(fleet)) skip();'],
  [ignoresFleetSize, 'if (context.fleet.clusters.length < 2) skip();'],
  [ignoresFleetSize, 'if (fleet.home === undefined) skip();'],
  [ignoresFleetSize, 'const mounts = context.fleet?.mounts;'],
  [ignoresFleetSize, 'if (context.view === undefined) skip();'],
])('the rules detect violation %#', (rule, text) => {
  expect(rule(sourceOf('src/changes/x.ts', text))).toHaveLength(1);
});
