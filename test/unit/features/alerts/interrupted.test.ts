import { expect, test } from 'vitest';
import { plainText } from '../../../../src/core/cards/card.ts';
import { withInterruptedChanges } from '../../../../src/features/alerts/interrupted.ts';

test.each([[[]], [['media/app']]])(
  'an incomplete lookup that found %j says so above the details',
  async (targets) => {
    const { lines = [] } = await withInterruptedChanges(
      { state: 'success', title: 'Vault has recovered' },
      { from: 0, to: 1, affects: () => true },
      [{ interruptedBy: async () => ({ targets, isComplete: false }) }],
      { signal: new AbortController().signal, requestId: 'r-1' },
    );
    expect(plainText(lines.at(-1) ?? '')).toContain('Couldn’t check every secret');
  },
);
