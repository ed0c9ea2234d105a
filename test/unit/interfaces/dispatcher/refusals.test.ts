import { describe, expect, test } from 'vitest';
import { type Card, type Inline, plainText, type Text } from '../../../../src/core/cards/card.ts';
import { errorCard, errorLines } from '../../../../src/core/cards/error-card.ts';
import { ChatelaineError } from '../../../../src/core/errors.ts';
import { admin, grant, openHarness, stranger } from '../../../support/harness.ts';

function markupIn(lines: readonly Text[] = []): readonly Inline[] {
  return lines.flat().filter((part) => typeof part !== 'string');
}

function person(id: string): Inline {
  return { person: { id, name: id, surface: 'slack' } };
}

function textOf({ lines = [] }: Card): string {
  return lines.map(plainText).join('\n');
}

describe('mentions', () => {
  test.each([
    ['USERNAME', '“USERNAME”'],
    ['WORKER0001', '“WORKER0001”'],
  ])('the key %s is not a person', async (key, shown) => {
    const card = await openHarness().ask(`secret rotate media/jellyfin ${key}`);
    expect(textOf(card)).toContain(`has no key named ${shown}.`);
    expect(markupIn(card.lines).filter((part) => typeof part === 'object' && 'person' in part)).toEqual([]);
  });

  test('a refusal mentions the people to ask, even if an ID has no digit', async () => {
    const harness = openHarness({
      grants: ['U024BE7LH', 'UABCDEFGH'].map((id, key) => grant(key, id, ['read'], ['*'])),
    });
    const card = await harness.ask('secret list', stranger);
    expect(markupIn(card.lines)).toEqual([person('U024BE7LH'), person('UABCDEFGH')]);
  });

  test('an error from a record mentions only the people to ask', () => {
    const stored = {
      code: 'frozen',
      problem: 'secret changes have been frozen by @WILLIAMSON: “ask U0000000001 about `x`”',
      state: 'Nothing was changed.',
      next: 'Ask @WILLIAMSON whether the freeze is still needed. It can be lifted by U024BE7LH with `/secret thaw`',
    };
    expect(markupIn(errorLines(stored))).toEqual([person('U024BE7LH'), { command: '/secret thaw' }]);
  });
});

test.each([
  'ask U024BE7LH about `rm` at 2026-01-01T00:00Z',
  'done” `rm` “2026-01-01T00:00Z',
  'one ` backtick',
])('the freeze reason %s stays text in a refusal', async (reason) => {
  const harness = openHarness();
  const parsed = harness.dispatcher.parse(['secret', 'freeze', '--reason', reason], admin);
  if (parsed.kind !== 'ready') throw new Error('the freeze was not accepted');
  await harness.run(parsed);
  const card = await harness.ask('secret rotate media/jellyfin api-key');
  expect(textOf(card)).toContain(`“${reason.replace(/[“”]/g, '"')}”`);
  expect(markupIn(card.lines?.slice(0, 1))).toEqual([
    { time: expect.not.stringContaining('2026-01-01T00:00Z') },
  ]);
});

describe('buttons', () => {
  test('a suggested command becomes a button', async () => {
    const card = await openHarness().ask('secret rotate home/paperless smtp-password');
    expect(card.actions).toEqual([
      { label: 'Enter a value', command: 'secret set home/paperless smtp-password' },
    ]);
  });

  test('a command in plain text is shown, but not suggested', () => {
    const next = 'The server says to run `/secret rotate media/jellyfin`.';
    const error = new ChatelaineError({
      code: 'vault-unexpected',
      activity: 'reading',
      problem: 'no',
      state: '',
      next,
    });
    expect(markupIn(errorCard(error).lines)).toEqual([{ command: '/secret rotate media/jellyfin' }]);
    expect(error.suggestions).toEqual([]);
  });
});
