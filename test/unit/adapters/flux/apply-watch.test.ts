import { expect, test } from 'vitest';
import { ApplyWatch } from '../../../../src/adapters/flux/apply-watch.ts';

const [before, merge] = ['a'.repeat(40), 'b'.repeat(40)];
const unit = { namespace: 'flux-system', name: 'apps' };
const minute = 60_000;

/** Runs the watch against a Flux that has an open request, and applies the merge after a simulated hour. */
async function watch({
  suspended = '',
  fetched = merge,
  applied = before,
  reason = 'ReconciliationSucceeded',
  source = 'GitRepository',
}) {
  let now = 0;
  const delays = [];
  const clock = {
    monotonic: () => now,
    async sleep(ms) {
      now += ms;
    },
  };
  const get = async ({ kind }) => ({
    metadata: {
      ...unit,
      uid: 'u',
      resourceVersion: '1',
      annotations: { 'reconcile.fluxcd.io/requestedAt': 'op' },
    },
    spec: {
      suspend: kind === suspended,
      url: 'https://git.example.org/apps',
      prune: true,
      sourceRef: { kind: source, name: 'apps' },
    },
    status: {
      artifact: { revision: `main@sha1:${fetched}` },
      lastAppliedRevision: `main@sha1:${now < 60 * minute ? applied : merge}`,
      conditions: [{ type: 'Ready', status: 'True', reason }],
    },
  });
  const options = {
    api: { get },
    admission: { require: async () => {} },
    clock,
    failureGraceMs: 8_000,
    pollMs: 500,
    refetchAfterMs: 10_000,
  };
  const request = { unit, commit: merge, waitsForResume: true, onDelay: async (delay) => delays.push(delay) };
  const { state } = await new ApplyWatch(options, request, 'op', {
    signal: new AbortController().signal,
  }).run();
  return { state, notices: delays.filter(({ needsPerson }) => needsPerson).map(({ what }) => what) };
}

test.each([
  [{ suspended: 'Kustomization' }, /is suspended.*kubectl patch kustomization apps/],
  [{ suspended: 'GitRepository', fetched: before }, /is suspended.*kubectl patch gitrepository apps/],
  [{ fetched: before }, /source-controller is running/],
  [{}, /kustomize-controller is running/],
])('says once what is switched off, and keeps waiting: %j', async (flux, notice) => {
  expect(await watch(flux)).toEqual({ state: 'applied', notices: [expect.stringMatching(notice)] });
});

test('doesn’t take long health checks for a stopped controller', async () => {
  expect(await watch({ reason: 'Progressing' })).toEqual({
    state: 'applied',
    notices: [expect.stringMatching(/longer than usual: .* health check/)],
  });
});

test('stops waiting for an OCI artifact that names no commit', async () => {
  expect(await watch({ source: 'OCIRepository', applied: '', reason: 'Progressing' })).toEqual({
    state: 'late',
    notices: [],
  });
});
