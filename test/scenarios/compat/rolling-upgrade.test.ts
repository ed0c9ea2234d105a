/* The current code can run beside the pods of the newest release: it takes the same locks, and writes what they can read. */
import { beforeAll, describe, expect, test } from 'vitest';
import type { KubeObject } from '../../../playground/kubernetes/api/kube-object.ts';
import { Installation } from './support/installation.ts';
import { violations, withUnknownFields } from './support/json-schema.ts';
import { hasRecord, journalOf, recordOf, roleOf } from './support/leases.ts';
import { describeMetrics } from './support/metrics.ts';
import { addNewApps, moveAppIn } from './support/new-apps.ts';
import { locksByOperation, namesWritten, recordLeases } from './support/observations.ts';
import { missingNames, type NameLists, newestRelease, releases, sortedSet } from './support/releases.ts';
import { withCurrentNames } from './support/replaced-fields.ts';
import { finishWork, startWork } from './support/scenario.ts';

let leases: readonly KubeObject[];
let names: NameLists;
let metrics: NameLists;
beforeAll(async () => {
  const installation = await Installation.open(newestRelease());
  try {
    leases = recordLeases(installation);
    await installation.startBot();
    await startWork(installation);
    await addNewApps(installation);
    await moveAppIn(installation);
    await finishWork(installation);
    names = namesWritten(installation, leases);
    metrics = describeMetrics(await installation.metrics());
  } finally {
    await installation.close();
  }
}, 600_000);

test('every operation takes the same locks', () => {
  expect(missingNames(newestRelease().read('locks'), locksByOperation(leases))).toEqual([]);
});

test.each(releases)(
  'annotations, metadata keys, commit statuses and branches keep the names of $name',
  (release) => {
    expect(missingNames(release.read('names'), names)).toEqual([]);
  },
);

test('metrics keep their types, labels, command names and error codes', () => {
  expect(missingNames(newestRelease().read('metrics'), metrics)).toEqual([]);
});

// The scenario uses no feature that the newest release lacks, so that release must be able to read all it stores.
// Records may gain fields, because it ignores those. Older releases don't have to read new records.
describe('the newest release can read', () => {
  test.each(Object.entries(newestRelease().read('stored/record-schemas')))('%s records', (role, schema) => {
    const records = leases.filter((lease) => roleOf(lease) === role && hasRecord(lease)).map(recordOf);
    const open = withCurrentNames(withUnknownFields(schema));
    expect(sortedSet(records.flatMap((record) => violations(open, record)))).toEqual([]);
  });

  test.each(Object.entries(newestRelease().read('stored/state-schemas')))(
    'the state of %s',
    (kind, schema) => {
      const journals = leases.filter((lease) => roleOf(lease) === 'journal').map(journalOf);
      const states = journals.filter((journal) => journal.kind === kind).map(({ state }) => state);
      expect(states).not.toEqual([]);
      const open = withCurrentNames(withUnknownFields(schema));
      expect(sortedSet(states.flatMap((state) => violations(open, state)))).toEqual([]);
    },
  );
});
