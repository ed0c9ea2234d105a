import { expect, test } from 'vitest';
import { plainText } from '../../../../../src/core/cards/card.ts';
import { reminderCard } from '../../../../../src/features/overview/reminder/cards.ts';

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

const midMonth = { now: Date.now(), slot: '2026-06-15', lastSlot: '2026-06-08', freezeOf: () => undefined };

test.each([{ kind: 'rotation-undone' }, { policy: { isPaused: true } }])(
  'the first button doesn’t repeat a rotation that was undone: %o',
  (undone) => {
    const card = reminderCard([item('apps/broken', undone), item('apps/web')], midMonth);
    expect(card!.actions![0]!.command.line).toBe('secret rotate apps/web a');
  },
);

test('the title counts secrets, not keys', () => {
  const keys = [item('apps/web'), item('apps/web', { key: 'b' })];
  expect(reminderCard(keys, midMonth)!.title).toBe('apps/web is overdue for rotation');
  expect(reminderCard([...keys, item('apps/db')], midMonth)!.title).toBe(
    '2 secrets are overdue for rotation',
  );
});

const freezeOf = ({ target }) =>
  target === 'apps/cold' ? { scope: 'apps/cold', reason: 'audit' } : undefined;

test('a reminder names a freeze, and has no button that it would refuse', () => {
  const { lines, actions } = reminderCard(
    [item('apps/cold', { next: 'inspect', policy: {} }), item('apps/web')],
    { ...midMonth, freezeOf },
  )!;
  expect(plainText(lines[0])).toMatch(/apps\/cold are frozen \(reason: “audit”\).*secret thaw/);
  expect(actions.map(({ command }) => command.line)).toEqual(['secret rotate apps/web a', 'secret todo']);
});

test.each([
  [item('apps/cold'), false],
  [item('apps/web', { policy: { isPaused: true } }), false],
  [item('apps/cold', { kind: 'leaked' }), true],
])('routine work that waits is only posted once a month, and a leak every week', (waiting, isWeekly) => {
  expect(reminderCard([waiting], { ...midMonth, freezeOf }) !== undefined).toBe(isWeekly);
  expect(reminderCard([waiting], { ...midMonth, freezeOf, lastSlot: '2026-05-25' })).toBeDefined();
});

test('the channel doesn’t learn the name of a missing store', () => {
  const missingStore = { kind: 'SecretStore', name: 'valut' };
  const card = reminderCard(
    [item('apps/web', { kind: 'sync-failing', key: undefined, missingStore })],
    midMonth,
  );
  expect(plainText(card!.lines![0]!)).toContain('It names a SecretStore that doesn’t exist');
});
