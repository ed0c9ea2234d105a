import { expect, test } from 'vitest';
import { checkRestartedPods } from '../../../../../../src/features/pull-requests/apply/live/restarts.ts';
import { externalSecret, workload } from '../../../../../support/fake-cluster.ts';
import { nightContext, openHarness } from '../../../../../support/harness.ts';

const path = 'apps/web';
const hourMs = 3_600_000;
const reloader = { restartedBy: { who: 'reloader' } };

/** The times are in hours after the write. The ExternalSecret was edited to read the key after two. */
test.for([
  ['Reloader has restarted it', reloader, 3, 'done'],
  ['Reloader hasn’t restarted it', reloader, -1, 'awaits-reloader'],
  ['it has only restarted before the edit', reloader, 1, 'awaits-reloader'],
  ['Reloader has restarted it, and the edit has no time', reloader, 3, 'done', Number.POSITIVE_INFINITY],
  ['it has no Reloader annotation', {}, -1, 'needed'],
  ['it mounts the whole Secret', { uses: ['volume'] }, -1, 'needed'],
  ['it is known to reread its mount', { uses: ['volume'], reading: 'continuously' }, -1, 'done'],
  ['it names its keys', { ...reloader, references: [{ use: 'env', keys: ['a'] }] }, -1, 'done'],
])('an app’s restart for an added key, if %s', async ([, more, startedAfter, expected, editTime]) => {
  const harness = openHarness();
  const { vault, cluster } = harness;
  vault.put(path, { a: 'a', added: 'b' }, {}, 1);
  const writtenAt = Date.parse((await vault.metadata(path)).versions[0].createdTime);
  const editedAt = writtenAt + 2 * hourMs;
  cluster.add(
    externalSecret(path, [path], {
      editedAt: editTime ?? editedAt,
      refreshTime: new Date(editedAt).toISOString(),
    }),
  );
  cluster.run(workload(path, more));
  cluster.containers.set(path, { runningSince: writtenAt + startedAfter * hourMs });
  const state = {
    path,
    object: { namespace: 'apps', name: 'web' },
    progress: { change: 'add', secret: 'web' },
  };
  const context = { ...nightContext(harness), state };
  expect(await checkRestartedPods(context, context.call)).toBe(expected);
});
