import { expect, test } from 'vitest';
import { operationFacts } from '../../../../../src/interfaces/dispatcher/facts/operations.ts';
import { staged } from '../../../../../src/workflows/rotation/staged/staged.ts';

test('a rotation of one value for each cluster has a machine-readable result', () => {
  const state = {
    target: 'media/jellyfin',
    request: { action: 'rotate', mode: 'needed' },
    settings: {
      rotationsPerDay: 10,
      pauseSeconds: 10,
      syncSeconds: 10,
      rolloutSeconds: 10,
      settleSeconds: 0,
      watchSeconds: 0,
    },
    stages: [{ view: { vault: 'staging', mount: 'kv' }, target: 'staging:media/jellyfin' }],
    current: 0,
    step: 0,
  };
  expect(operationFacts(staged, { kind: 'staged', state })).toMatchObject({ secret: 'media/jellyfin' });
});
