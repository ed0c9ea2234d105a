import { expect, test } from 'vitest';
import {
  type ClusterState,
  clusterRecord,
  updateClusters,
} from '../../../../../src/features/alerts/cluster/incidents.ts';

/** Applies one check for each second. `x` is an outage, `.` is healthy, and `-` is no longer configured. */
function after(timeline: string): ClusterState['incidents'] {
  let state = clusterRecord.empty;
  let since: number | undefined;
  for (const [second, mark] of timeline.split('').entries()) {
    const at = second * 1000;
    since = mark === 'x' ? (since ?? at) : undefined;
    const outages = new Map(since === undefined ? [] : [['staging', { since, why: 'no answer' }]]);
    const configured = mark === '-' ? [] : ['staging'];
    state = updateClusters(state, { at, configured, outages }, { graceMs: 2000, stableMs: 2000 });
  }
  return state.incidents;
}

test('a short outage is not reported', () => {
  expect(after('xx.xx.')).toEqual([]);
});

test('an outage that returns soon belongs to the same incident', () => {
  const [incident, another] = after('xxx.xxx...');
  expect(another).toBeUndefined();
  expect(incident?.entries.map(({ state }) => state)).toEqual(['success', 'warning', 'success']);
  expect(incident?.endedAt).toBeDefined();
  expect(after('xxx...xxx')).toHaveLength(2);
});

test('removing a cluster ends its incident without reporting a recovery', () => {
  expect(after('xxx-')).toMatchObject([{ removed: true, entries: [], endedAt: expect.any(String) }]);
});
