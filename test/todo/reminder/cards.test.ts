import { expect, test } from 'vitest';
import { reminderCard } from '../../../src/todo/reminder/cards.ts';

const item = (target: string, more = {}) => ({
  kind: 'overdue',
  target,
  path: target,
  key: 'a',
  readers: [],
  next: 'rotate',
  date: '2026-01-01T00:00:00Z',
  ...more,
});

test.each([{ kind: 'rotation-undone' }, { policy: { isPaused: true } }])(
  'the first button doesn’t repeat a rotation that was undone: %o',
  (undone) => {
    const card = reminderCard([item('apps/broken', undone), item('apps/web')], Date.now());
    expect(card!.actions![0]!.command.line).toBe('secret rotate apps/web a');
  },
);
