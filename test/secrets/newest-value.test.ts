import { expect, test } from 'vitest';
import { mayHaveReloaded } from '../../src/secrets/newest-value.ts';

const newest = {
  isReadBy: () => true,
  writtenAt: '2026-01-01T12:00:05.400Z',
  isWrittenByBot: true,
  isProven: false,
};

test.each([
  ['reloader', '05', '05', true],
  ['reloader', '04', '05', false],
  ['reloader', '05', '04', false],
  ['bot', '05', '05', false],
])(
  'a restart by %s in second %s, with a sync in second %s, may be for the write: %s',
  (who, started, synced, expected) => {
    const workload = { restartedBy: { who }, rolledOutAt: `2026-01-01T12:00:${started}Z` };
    const reader = { refreshTime: `2026-01-01T12:00:${synced}Z` };
    expect(mayHaveReloaded({ workload, reader }, newest)).toBe(expected);
  },
);
