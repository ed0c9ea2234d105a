import { expect, test } from 'vitest';
import { deliverySteps } from '../../src/delivery/pipeline.ts';

const reader = { namespace: 'media', name: 'jellyfin', state: 'live' };
const workload = { kind: 'Deployment', namespace: 'media', name: 'jellyfin', by: 'bot', state: 'ready' };

test.each([
  ['everything has the value', { readers: [reader], consumers: [workload] }, 1],
  ['nothing reads the value', { readers: [] }, 0],
  ['an ExternalSecret failed', { readers: [reader, { ...reader, state: 'failed' }] }, 0],
  ['a database lacks the value', { readers: [reader], databaseUsers: [{ state: 'late' }] }, 0],
  ['a workload is not ready', { readers: [reader], consumers: [{ ...workload, state: 'late' }] }, 0],
])('the last step records a verification only with evidence: %s', async (_case, progress, expected) => {
  let recorded = 0;
  const steps = deliverySteps({
    onVerified: async () => {
      recorded += 1;
    },
  });

  await steps.at(-1).run({ state: { databaseUsers: [], consumers: [], ...progress } });

  expect(recorded).toBe(expected);
});
