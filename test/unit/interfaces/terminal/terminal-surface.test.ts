import { describe, expect, test } from 'vitest';
import type { Card } from '../../../../src/core/cards/card.ts';
import { shell } from '../../../../src/core/cards/shell-command.ts';
import { createTerminalSurface } from '../../../../src/interfaces/terminal/terminal-surface.ts';

const call = { signal: new AbortController().signal, requestId: 'r' };
const working: Card = { state: 'working', title: 'Rotating', steps: [{ state: 'working', text: 'write' }] };
const done: Card = { state: 'success', title: 'Live', lines: ['all seen'] };

function surfaceThat(redraws: boolean, width = 80) {
  const written: string[] = [];
  const surface = createTerminalSurface({
    style: { colours: false, width },
    redraws,
    write: (text) => void written.push(text),
  });
  return { surface, written };
}

describe('an operation’s card in a terminal', () => {
  test('is redrawn in place if the terminal supports it', async () => {
    const { surface, written } = surfaceThat(true);
    const shown = await surface.show({}, working, call);
    await surface.update(shown, working, { final: false }, call);
    await surface.update(shown, done, { final: true }, call);
    expect(written).toEqual(['● Rotating\n  … write\n', '\u001b[2A\u001b[J', '✓ Live\n  all seen\n']);
  });

  test.each([{ code: 'bao kv put -mount=kv app A=-' }, shell`bao kv put`])(
    'prints the command that it waits for once, also without redrawing',
    async (command) => {
      const { surface, written } = surfaceThat(false);
      const waiting = { ...working, lines: [[command]] };
      const shown = await surface.show({}, working, call);
      await surface.update(shown, waiting, { final: false }, call);
      await surface.update(shown, waiting, { final: false }, call);
      expect(written).toEqual(['● Rotating\n', expect.stringContaining('bao kv put')]);
    },
  );

  test.each([
    [false, ['● Rotating\n', expect.stringContaining('isn’t ready'), '✓ Live\n  all seen\n']],
    [
      true,
      [
        '● Rotating\n  … write\n',
        '\u001b[2A\u001b[J',
        expect.stringContaining('isn’t ready'),
        '● Rotating\n  … write\n',
        '\u001b[2A\u001b[J',
        '✓ Live\n  all seen\n',
      ],
    ],
  ])('is joined by a warning only during the work (redraws: %s)', async (redraws, expected) => {
    const { surface, written } = surfaceThat(redraws);
    const warning: Card = { state: 'warning', title: 'web isn’t ready' };
    const shown = await surface.show({}, working, call);
    await surface.reply(shown, warning, call, 'early');
    await surface.update(shown, done, { final: true }, call);
    await surface.reply(shown, warning, call, 'late');
    expect(written).toEqual(expected);
  });

  test('is redrawn over every row of a wrapped line', async () => {
    const { surface, written } = surfaceThat(true, 20);
    const long: Card = { state: 'working', title: 'x'.repeat(45), lines: ['y'.repeat(18), 'y'.repeat(19)] };
    const shown = await surface.show({}, long, call);
    await surface.update(shown, done, { final: true }, call);
    expect(written[1]).toBe('\u001b[6A\u001b[J');
  });

  test('is otherwise printed as a title first, and in full at the end', async () => {
    const { surface, written } = surfaceThat(false);
    const shown = await surface.show({}, working, call);
    await surface.update(shown, working, { final: false }, call);
    await surface.update(shown, done, { final: true }, call);
    expect(written).toEqual(['● Rotating\n', '✓ Live\n  all seen\n']);
  });

  test('is printed in full if the operation has already ended', async () => {
    const { surface, written } = surfaceThat(false);
    await surface.show({}, done, call);
    expect(written).toEqual(['✓ Live\n  all seen\n']);
  });
});
