import { expect, test } from 'vitest';
import { timedOutRollout } from '../../../../../src/adapters/workloads/rollout-outcome.ts';
import { readWorkload } from '../../../../../src/adapters/workloads/workload.ts';
import { openHarness, shownText } from '../../../../support/harness.ts';

test.each([
  [{ 'deployment.reloader.stakater.com/paused-at': '2026-01-01T00:00:00Z' }, 'is paused by Reloader'],
  [{}, 'is paused, and its pods keep the old value'],
])(
  'a Deployment that is paused during its restart, with %j, isn’t called broken',
  async (annotations, words) => {
    const harness = openHarness();
    const metadata = { name: 'jellyfin', namespace: 'media', uid: 'uid', resourceVersion: '1', annotations };
    const { rollout } = readWorkload('Deployment', { metadata, spec: { paused: true } });
    harness.cluster.awaitRollout = async () => timedOutRollout(rollout, 0);
    const card = await harness.ask('secret rotate media/jellyfin api-key');
    const text = shownText(card);
    expect(card.state, text).toBe('warning');
    expect(text).toContain(words);
    expect(text).toContain('still uses the old');
    expect(text).not.toContain('timed out');
  },
);
