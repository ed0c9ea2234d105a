import { expect, test } from 'vitest';
import { ArgoApplyWatch } from '../../../../src/adapters/argo-cd/apply-watch.ts';
import { ChatelaineError } from '../../../../src/core/errors.ts';
import { argoApplication, argoSet, mainBranch, ownedBySet, secretOfWeb, sourceAt } from './manifests.ts';

const [before, merge, later] = ['a', 'b', 'c'].map((digit) => digit.repeat(40));
const source = sourceAt('apps/web');
const outOfSync = { ...secretOfWeb, status: 'OutOfSync' };
const synced = { ...secretOfWeb, status: 'Synced' };
const unpruned = { ...outOfSync, requiresPruning: true };
const manual = { syncPolicy: {} };
const minuteMs = 60_000;

/** The Application `web` after a comparison with a commit. */
function compared(revision, resources, { status = {}, ...parts } = {}) {
  return argoApplication('web', {
    ...parts,
    status: { sync: { revision, comparedTo: { source } }, resources, ...status },
  });
}

function lastSync(phase, revision, { resources = [], ...more } = {}) {
  return { status: { operationState: { phase, syncResult: { revision, resources }, ...more } } };
}

/** Runs the watch for ten simulated minutes. `read` returns the Application at a given time. */
async function watch(read, { change = {}, admission = async () => {}, set = argoSet(), files = {} } = {}) {
  const deadline = new AbortController();
  const [delays, refreshes] = [[], []];
  let now = 0;
  const clock = {
    monotonic: () => now,
    async sleep(milliseconds) {
      now += milliseconds;
      if (now > 10 * minuteMs) deadline.abort();
    },
  };
  const api = {
    get: async ({ kind }) =>
      kind === 'ApplicationSet' ? set : typeof read === 'function' ? read(now) : read,
    annotate: async ({ what, mark }) => refreshes.push(what === 'hydrate' ? what : mark),
  };
  const options = {
    api,
    clock,
    admission: { require: admission },
    failureGraceMs: 8_000,
    pollMs: 500,
    refetchAfterMs: 10_000,
  };
  const request = {
    unit: { kind: 'Application', namespace: 'argocd', name: 'web' },
    commit: merge,
    isDescendant: async (commit) => commit === later,
    readFile: async (path, at) => files[`${at}:${path}`],
    change: {
      object: secretOfWeb,
      file: { ...mainBranch, path: 'apps/web/secret.yaml' },
      isRemoved: false,
      ...change,
    },
    onDelay: async ({ what, needsPerson }) => delays.push(`${needsPerson ? 'blocked' : 'slow'}: ${what}`),
  };
  const outcome = await new ArgoApplyWatch(options, request, {
    signal: deadline.signal,
    requestId: 'test',
  }).run();
  return { outcome, delays, refreshes };
}

const removal = { change: { isRemoved: true } };

test.each([
  ['the merge commit', compared(merge, [synced]), merge],
  ['a later commit', compared(later, [synced]), later],
  [
    'the merge commit, while another object is OutOfSync',
    compared(merge, [synced, { ...outOfSync, name: 'api' }]),
    merge,
  ],
])('an object that is Synced at %s is applied, without a refresh', async (_when, application, commit) => {
  expect(await watch(application)).toMatchObject({ outcome: { state: 'applied', commit }, refreshes: [] });
});

test('a removed object is applied once the Application no longer lists it', async () => {
  expect((await watch(compared(merge, []), removal)).outcome.state).toBe('applied');
});

test('with several sources, only the revision of our repository counts', async () => {
  const sources = [{ repoURL: 'https://git.example.org/other/chart', path: 'chart' }, source];
  const stateAt = async (revisions) => {
    const status = { sync: { revisions, comparedTo: { sources } }, resources: [synced] };
    return (await watch(argoApplication('web', { spec: { sources }, status }))).outcome.state;
  };
  expect([await stateAt([before, merge]), await stateAt([merge, before])]).toEqual(['applied', 'late']);
});

test('with a hydrator, the cluster must be compared with the commit that was rendered from the merge', async () => {
  const stateAt = async (revision) => {
    const sourceHydrator = { lastSuccessfulOperation: { drySHA: merge, hydratedSHA: 'd'.repeat(40) } };
    const parts = { spec: { sourceHydrator: { drySource: source } }, status: { sourceHydrator } };
    return (await watch(compared(revision, [synced], parts))).outcome.state;
  };
  expect([await stateAt('d'.repeat(40)), await stateAt('e'.repeat(40))]).toEqual(['applied', 'late']);
});

test('with hydrateTo, the change is hydrated, then waits for a promotion, which may be a squash', async () => {
  const squash = 'e'.repeat(40);
  const at = (drySHA, drySha) => {
    const branches = {
      hydrateTo: { targetBranch: 'next' },
      syncSource: { targetBranch: 'live', path: 'web' },
    };
    const spec = { sourceHydrator: { drySource: source, ...branches } };
    const status = { sourceHydrator: { lastSuccessfulOperation: { drySHA, hydratedSHA: 'd'.repeat(40) } } };
    const files = { [`${squash}:web/hydrator.metadata`]: JSON.stringify({ drySha }) };
    return watch(compared(squash, [synced], { spec, status }), { files });
  };
  expect((await at(before, before)).refreshes).toContain('hydrate');
  expect((await at(merge, before)).delays).toEqual([
    expect.stringMatching(/^blocked: .* next. Promote it to live/),
  ]);
  expect((await at(merge, undefined)).outcome.state).toBe('late');
  expect((await at(merge, merge)).outcome).toMatchObject({ state: 'applied', commit: merge });
});

test.each([synced, { ...secretOfWeb, hookPhase: 'Succeeded' }])(
  'a hook is applied only by a sync of the change (%#)',
  async (result) => {
    const after = (revision, resources = [result]) =>
      compared(
        merge,
        [{ ...secretOfWeb, hook: true, requiresPruning: true }],
        lastSync('Succeeded', revision, { resources }),
      );
    expect((await watch(after(merge))).outcome.state).toBe('applied');
    expect((await watch(after(merge, []))).outcome.state).toBe('late');
    expect((await watch(after(before))).delays.join()).toMatch(/^blocked: .* is a hook .*argocd app sync/);
    expect((await watch(after(merge), removal)).delays.join()).toContain('doesn’t prune hooks');
  },
);

const leaky = 'error when patching {"data":{"token":"CANARY"}}: field is immutable';
const conditions = (type, message) => ({ status: { conditions: [{ type, message }] } });
const database = { group: 'postgresql.cnpg.io', kind: 'Cluster', namespace: 'shop', name: 'db' };

test.each([
  [/^slow: .* has not fetched commit bbbbbbb/, compared(before, [synced])],
  [/^slow: .* has not fetched/, compared(merge, [synced], { spec: { source: sourceAt('apps/moved') } })],
  [
    /^blocked: reconciliation is switched off/,
    compared(before, [synced], {
      metadata: { annotations: { 'argocd.argoproj.io/skip-reconcile': 'true' } },
    }),
  ],
  [/^slow: .* sync window/, compared(merge, [outOfSync])],
  [/^slow: .* sync window/, compared(merge, [outOfSync], lastSync('Failed', before))],
  [
    /^slow: .* is still syncing/,
    compared(merge, [outOfSync], { operation: {}, ...lastSync('Failed', merge) }),
  ],
  [
    /^slow: .* sync window/,
    compared(merge, [outOfSync], { spec: manual, metadata: ownedBySet }),
    { set: argoSet({}, { strategy: { type: 'RollingSync' } }) },
  ],
  [/^blocked: .* doesn’t have automated sync enabled/, compared(merge, [outOfSync], { spec: manual })],
  [
    /^blocked: .* doesn’t have automated sync enabled/,
    compared(merge, [outOfSync], { spec: { syncPolicy: { automated: { enabled: false } } } }),
  ],
  [
    /^blocked: .* doesn’t have automated sync enabled/,
    compared(merge, [outOfSync], {
      spec: manual,
      ...lastSync('Succeeded', merge, { resources: [synced], operation: { sync: { dryRun: true } } }),
    }),
  ],
  [
    /^blocked: .* doesn’t have automated sync enabled/,
    compared(merge, [synced, { ...database, status: 'OutOfSync' }], { spec: manual }),
    { change: { database } },
  ],
  [
    /^blocked: .* failed\. An immutable field/,
    compared(merge, [outOfSync], lastSync('Failed', merge, { message: leaky })),
  ],
  [
    /^blocked: .* is retrying/,
    compared(merge, [outOfSync], lastSync('Running', merge, { retryCount: 1, message: leaky })),
  ],
  [
    /^blocked: .* can’t be compared with Git/,
    compared(merge, [synced], conditions('ComparisonError', leaky)),
  ],
  [
    /^blocked: .* can’t be compared with Git/,
    compared(merge, [], conditions('ComparisonError', leaky)),
    removal,
  ],
  [/^blocked: .* doesn’t build ExternalSecret shop\/web/, compared(merge, [])],
  [
    /^blocked: .* doesn’t track the branch main/,
    compared(merge, [synced], { spec: { source: { ...source, targetRevision: 'v1' } } }),
  ],
  [
    /^blocked: .* confirm the pruning/,
    compared(
      merge,
      [unpruned],
      lastSync('Running', merge, { message: 'Waiting for pruning confirmation of web' }),
    ),
    removal,
  ],
  [/^blocked: .* still builds/, compared(merge, [synced]), removal],
  [/^blocked: .* --prune/, compared(merge, [unpruned], { spec: { syncPolicy: { automated: {} } } }), removal],
  [
    /^blocked: .* --prune/,
    compared(merge, [unpruned], conditions('SyncError', 'auto-sync will wipe out all resources')),
    removal,
  ],
  [
    /^blocked: .* --prune/,
    compared(
      merge,
      [unpruned],
      lastSync('Succeeded', merge, { resources: [{ ...secretOfWeb, status: 'PruneSkipped' }] }),
    ),
    removal,
  ],
])('case %# keeps waiting, and reports once: %s', async (expected, application, options) => {
  const { outcome, delays } = await watch(application, options);
  expect([outcome.state, delays]).toEqual(['late', [expect.stringMatching(expected)]]);
  expect(JSON.stringify([outcome, delays])).not.toContain('CANARY');
});

test('the report follows a manual sync, and the wait then ends', async () => {
  const { outcome, delays } = await watch((now) => {
    if (now < 5 * minuteMs) return compared(merge, [outOfSync], { spec: manual });
    return now < 6 * minuteMs
      ? compared(merge, [outOfSync], { spec: manual, operation: {} })
      : compared(merge, [synced]);
  });
  expect(delays).toEqual([
    expect.stringMatching(/^blocked/),
    expect.stringMatching(/^slow: .* still syncing/),
  ]);
  expect(outcome.state).toBe('applied');
});

test('an object that stays OutOfSync after its sync is unconfirmed, but not at once', async () => {
  const differing = compared(merge, [outOfSync], lastSync('Succeeded', merge, { resources: [synced] }));
  expect((await watch(differing)).outcome.state).toBe('unconfirmed');
  expect((await watch((now) => (now < 2_000 ? differing : compared(merge, [synced])))).outcome.state).toBe(
    'applied',
  );
});

test('a refresh is repeated a few times, and never while one is under way', async () => {
  expect((await watch(compared(before, []))).refreshes).toEqual(['normal', 'normal', 'normal', 'normal']);
  const metadata = { annotations: { 'argocd.argoproj.io/refresh': 'hard' } };
  expect((await watch(compared(before, [], { metadata }))).refreshes).toEqual([]);
});

test('without the admission policy, nothing is patched, and Argo CD’s own poll is awaited', async () => {
  const admission = async () => {
    throw new ChatelaineError({
      code: 'policy-not-enforced',
      activity: '',
      problem: 'no policy',
      state: '',
      next: '',
    });
  };
  expect(
    await watch((now) => compared(now < 3 * minuteMs ? before : merge, [synced]), { admission }),
  ).toMatchObject({
    outcome: { state: 'applied' },
    delays: [expect.stringContaining('couldn’t request a refresh: no policy')],
    refreshes: [],
  });
});

test('suspects a stopped controller if a refresh stays unanswered', async () => {
  const metadata = { annotations: { 'argocd.argoproj.io/refresh': 'normal' } };
  const { delays } = await watch(() => compared(before, [synced], { metadata }));
  expect(delays.at(-1)).toMatch(/^blocked: .* application controller is running/);
});

test.each([
  [before, 'migrate', /an earlier commit, and is waiting for Job migrate\. .*terminate-op argocd\/web`$/],
  [before, '`CANARY`', /an earlier commit\. If/],
  [merge, 'migrate', /this change, and is waiting for Job migrate$/],
])('a running sync says what it is waiting for (%#)', async (revision, name, expected) => {
  const resources = [synced, { kind: 'Job', name, hookPhase: 'Running', message: leaky }];
  const { delays } = await watch(
    compared(merge, [outOfSync], lastSync('Running', revision, { resources, message: leaky })),
  );
  expect(delays).toEqual([expect.stringMatching(expected)]);
  expect(delays.join()).not.toContain('CANARY');
});
