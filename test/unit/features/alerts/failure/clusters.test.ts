import { expect, test } from 'vitest';
import { ClusterName } from '../../../../../src/core/names/names.ts';
import type { SyncFailure } from '../../../../../src/core/ports/secret-sync.ts';
import {
  withQualifiedMembers,
  withUnreachableFailures,
} from '../../../../../src/features/alerts/failure/clusters.ts';
import { initialFailureState, updateFailures } from '../../../../../src/features/alerts/failure/incidents.ts';

const since = '2026-11-25T10:00:00.000Z';
const rules = { graceMs: 0, stableMs: 0 };
const staging = ClusterName.parse('staging');

function seen(...namespaces: string[]) {
  const cause = { group: 'denied', description: 'permission denied', bySeal: false, noSecret: false, since };
  const failures = namespaces.map((namespace) => ({ ...cause, namespace, name: 'jellyfin' }) as SyncFailure);
  return { at: Date.parse(since) + 60_000, failures, hasSealIncident: false };
}

test('an open incident continues silently after a second cluster is added', () => {
  const before = withQualifiedMembers(updateFailures(initialFailureState, seen('media'), rules), staging);
  expect(updateFailures(before, seen('staging:media'), rules).incidents).toMatchObject([
    { number: 1, entries: [], members: [{ name: 'staging:media/jellyfin' }] },
  ]);
});

test('an ExternalSecret in an unreachable cluster doesn’t count as recovered', () => {
  const before = updateFailures(initialFailureState, seen('staging:media', 'production:media'), rules);
  const after = updateFailures(before, withUnreachableFailures(seen(), before, [staging]), rules);
  expect(after.incidents).toMatchObject([
    {
      members: [{ name: 'staging:media/jellyfin' }],
      entries: [{ title: 'production:media/jellyfin is no longer failing' }],
    },
  ]);
});
