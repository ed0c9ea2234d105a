import { expect, onTestFinished, test, vi } from 'vitest';
import { mentionActor } from '../../../../src/core/cards/card.ts';
import { withNames } from '../../../../src/interfaces/terminal/people.ts';
import { renderCard } from '../../../../src/interfaces/terminal/render-card.ts';

const style = { colours: false, width: 80, hasLocalTimes: true };

test('shows a user’s name, or their ID if Slack doesn’t answer', async () => {
  const lines = ['U0ROBIN01', 'U0ADA0001'].map((id) => mentionActor(id));
  const findName = (id: string) =>
    id === 'U0ROBIN01' ? Promise.resolve('robin') : Promise.reject(new Error('down'));
  expect(renderCard(await withNames({ state: 'info', title: 'By', lines }, findName), style)).toBe(
    '· By\n  @robin\n  @U0ADA0001\n',
  );
});

test.each([
  [0, '2026-12-01T01:02:03.456789Z', '2026-12-01 01:02:03 UTC'],
  [210, '2026-12-01T01:02:03Z', '2026-11-30 21:32:03 UTC-03:30'],
  [-60, '2026-12-01T01:02:03Z', '2026-12-01 02:02:03 UTC+01:00'],
  [0, 'unknown', 'unknown'],
])('%d minutes behind UTC, shows %s as %s', (offset, time, shown) => {
  const zone = vi.spyOn(Date.prototype, 'getTimezoneOffset').mockReturnValue(offset);
  onTestFinished(() => zone.mockRestore());
  expect(renderCard({ state: 'info', title: [{ time }] }, style)).toBe(`· ${shown}\n`);
});
