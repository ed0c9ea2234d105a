import { expect, test } from 'vitest';
import { versionSteps } from '../../../../../src/changes/operations/version/steps.ts';
import { systemClock } from '../../../../../src/core/clock.ts';

const reader = { namespace: 'media', name: 'jellyfin', state: 'live' };
const workload = { kind: 'Deployment', namespace: 'media', name: 'jellyfin', by: 'bot', state: 'ready' };

test.each([
  ['everything has the value', { readers: [reader], consumers: [workload] }, 1],
  [
    'only an unverifiable holder has the value',
    { readers: [], before: 1, others: [{ state: 'unverifiable' }] },
    0,
  ],
  ['an ExternalSecret failed', { readers: [reader, { ...reader, state: 'failed' }] }, 0],
  ['a database lacks the value', { readers: [reader], databaseUsers: [{ state: 'late' }] }, 0],
  ['a workload is not ready', { readers: [reader], consumers: [{ ...workload, state: 'late' }] }, 0],
])('the last step records a verification only with evidence: %s', async (_case, progress, expected) => {
  // Without the rest of Vault, an attempt to record the version ends as a note in the state.
  const updates = [];
  const state = {
    properties: [{ name: 'key' }],
    databaseUsers: [],
    consumers: [],
    write: { state: 'written', version: 2 },
    ...progress,
  };
  const context = {
    state,
    vault: { metadata: async () => ({ currentVersion: 2 }) },
    secretSync: { externalSecret: () => undefined },
    clock: systemClock,
    within: () => ({}),
    call: { signal: new AbortController().signal },
    update: (each) => updates.push(each),
  };

  await versionSteps({}).at(-1).run(context);

  expect(updates.filter(({ unrecorded }) => unrecorded)).toHaveLength(expected);
});
