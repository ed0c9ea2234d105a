import { expect, test } from 'vitest';
import { appNotes, outdatedFacts } from '../../../../src/workflows/todo/app-notes.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';

function overviewOf(app) {
  const reader = externalSecret('shop/app', ['shop/app']);
  return {
    outdated: [{ reader, workload: workload('shop/app', app), maySync: true }],
    survey: { unchecked: [], namespaces: new Map(), skipped: [] },
    catalog: { paths: [] },
    unmet: [],
    waiting: [],
  };
}

test.each([
  ['env', 1],
  ['volume', 0],
])('only a certain old value is in the result’s facts: %s', (use, count) => {
  expect(outdatedFacts([overviewOf({ uses: [use] })]).outdatedWorkloads).toHaveLength(count);
});

test.each([
  [false, ['Sync shop/app']],
  [true, []],
])('a sync is offered for a mounted file, except to a Vault server: %s', (isVaultServer, labels) => {
  const { lines, actions } = appNotes([overviewOf({ uses: ['volume'], isVaultServer })]);
  expect(lines).toEqual([expect.stringContaining('may still be using an older value')]);
  expect(actions.map(({ label }) => label)).toEqual(labels);
});
