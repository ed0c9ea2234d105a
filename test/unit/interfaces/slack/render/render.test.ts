import { createHash } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { commandFromLine } from '../../../../../src/core/cards/bot-command.ts';
import type { Card, CardState, Inline, StepState, Text } from '../../../../../src/core/cards/card.ts';
import { errorCard } from '../../../../../src/core/cards/error-card.ts';
import { mention, say } from '../../../../../src/core/cards/message.ts';
import { ChatelaineError } from '../../../../../src/core/errors.ts';
import {
  formatDuration,
  renderCard,
  renderFallback,
  unpackDetails,
} from '../../../../../src/interfaces/slack/render/render.ts';
import { anyCharacter } from '../../../../support/any-character.ts';
import { brokenLimits } from '../block-kit-limits.ts';
import { cards } from '../cards.ts';

const string = fc.oneof(
  fc.string({ maxLength: 60 }),
  fc.string({ unit: anyCharacter, maxLength: 40 }),
  fc.constantFrom(
    '',
    ' ',
    '`',
    '*',
    '<!channel>',
    '&&&&',
    '```',
    '😀'.repeat(500),
    'x'.repeat(5_000),
    '<&>'.repeat(900),
  ),
);
const inline: fc.Arbitrary<Inline> = fc.oneof(
  string,
  fc.record({ code: string }),
  fc.record({ time: fc.oneof(string, fc.constant('2026-11-24T14:02:00Z')) }),
  fc.record({
    person: fc.record({
      id: fc.oneof(string, fc.constant('U024BE7LH')),
      name: string,
      surface: fc.constantFrom('slack' as const, 'terminal' as const),
    }),
  }),
);
const text: fc.Arbitrary<Text> = fc.oneof(string, fc.array(inline, { maxLength: 6 }));
const url = fc
  .string({ unit: anyCharacter })
  .map((path) => `https://example.org/${encodeURIComponent(path)}`);
const many = { maxLength: 60, size: 'large' } as const;

const card: fc.Arbitrary<Card> = fc.record(
  {
    state: fc.constantFrom<CardState>('working', 'success', 'warning', 'failure', 'info'),
    title: text,
    askedBy: fc.record({ id: string, name: string, surface: fc.constant('slack' as const) }),
    fields: fc.array(fc.record({ label: string, value: text }), many),
    steps: fc.array(
      fc.record(
        {
          text,
          state: fc.constantFrom<StepState>(
            'waiting',
            'working',
            'done',
            'failed',
            'skipped',
            'unverifiable',
          ),
          tookMs: fc.double(),
        },
        { requiredKeys: ['text', 'state'] },
      ),
      many,
    ),
    lines: fc.array(text, many),
    table: fc.record({
      columns: fc.array(string, { maxLength: 12 }),
      rows: fc.array(fc.array(string, { maxLength: 14 }), { maxLength: 300, size: 'large' }),
    }),
    actions: fc.array(fc.record({ label: string, command: string.map(commandFromLine) }), many),
    links: fc.array(fc.record({ label: string, url: fc.oneof(url, string) }), many),
    requestId: string,
  },
  { requiredKeys: ['state', 'title'] },
);

describe('renderCard', () => {
  test.each(Object.keys(cards))('golden: %s', async (name) => {
    const message = renderCard(cards[name] as Card);
    expect(brokenLimits(message)).toEqual([]);
    await expect(`${JSON.stringify(message, null, 2)}\n`).toMatchFileSnapshot(`goldens/${name}.json`);
  });

  test('keeps any card within Slack’s limits, with no control sequences but ours', async () => {
    await fc.assert(
      fc.property(card, (any) => {
        for (const message of [renderCard(any), renderFallback(any)]) {
          expect(brokenLimits(message)).toEqual([]);
          for (const markup of markups(message))
            expect(markup.replace(allowedMarkup, '')).not.toMatch(/[<>]|&(?!(amp|lt|gt);)/);
        }
      }),
      { numRuns: 30 },
    );
  });

  test('shows the command and the mentions in an error’s advice', () => {
    const error = new ChatelaineError({
      code: 'manifest-exists',
      activity: 'planning',
      problem: 'it is there',
      state: 'Nothing was changed.',
      next: say`Ask ${mention('U0ADA00001')}, or type \`bao kv metadata delete -mount=kv media/plex\`.`,
    });
    expect(JSON.stringify(renderCard(errorCard(error, '1a2b3c4d')))).toContain(
      'Ask <@U0ADA00001>, or type `bao kv metadata delete -mount=kv media/plex`.',
    );
  });

  test('counts what does not fit', () => {
    const rows = Array.from({ length: 5_000 }, (_, index) => [`media/app-${index}`, 'yes']);
    const long = renderCard({ state: 'info', title: 'All', table: { columns: ['Secret', 'Ready'], rows } });
    const shown = JSON.stringify(long.blocks).match(/media\/app-\d+/g)?.length ?? 0;
    expect(JSON.stringify(long.blocks)).toContain(`… ${5_000 - shown} more`);
    expect(shown).toBeGreaterThan(100);

    const lines = Array.from({ length: 900 }, (_, index) => `line ${index} of a long answer`);
    const answer = JSON.stringify(renderCard({ state: 'info', title: 'All', lines }).blocks);
    const kept = answer.match(/line \d+/g)?.length ?? 0;
    expect(answer).toContain(`… ${900 - kept} more`);
    expect(kept).toBeGreaterThan(250);
  });

  test('keeps a command whole, and continues lines and fields behind buttons', () => {
    const names = Array.from({ length: 600 }, (_, index) => `step-${index}`);
    const code = `echo ${'<a> &amp; '.repeat(300)}`;
    const message = renderCard({
      state: 'info',
      title: 'Plan',
      lines: [...names.slice(0, 400).map((name) => `${name} of a long plan`), [{ code }]],
      fields: names.slice(400).map((value) => ({ label: 'Restart', value })),
    });
    const pages = message.blocks.at(-1).elements.map(({ value }) => unpackDetails(value));
    expect(brokenLimits(message)).toEqual([]);
    expect(JSON.stringify(message.blocks)).toContain(code);
    expect(
      JSON.stringify([message.blocks, pages])
        .match(/step-\d+/g)
        .toSorted(),
    ).toEqual(names.toSorted());
  });

  test('leaves out finished steps first', () => {
    const steps = Array.from({ length: 120 }, (_, index) => ({
      text: `ExternalSecret media/app-${index} Ready with v8`,
      state: index < 110 ? ('done' as const) : ('working' as const),
      tookMs: 40,
    }));
    const shown = JSON.stringify(renderCard({ state: 'working', title: 'Syncing', steps }).blocks);
    expect(shown).toMatch(/✓ … \d+ more done/);
    for (let index = 110; index < 120; index += 1) expect(shown).toContain(`media/app-${index} `);
  });

  test('leaves out buttons without a valid command, and counts them', () => {
    const message = renderCard({
      state: 'info',
      title: 'x',
      actions: [
        { label: 'long', command: commandFromLine('x'.repeat(20_000)) },
        { label: 'ok', command: commandFromLine('secret list') },
      ],
    });
    expect(JSON.stringify(message.blocks)).toContain('… 1 more not shown');
    expect(JSON.stringify(message.blocks)).toContain('"value":"secret list"');
  });
});

test.each([
  [0, '0 ms'],
  [94.2, '94 ms'],
  [999.7, '1 s'],
  [1_900, '1.9 s'],
  [3_000, '3 s'],
  [41_700, '42 s'],
  [180_000, '3 min'],
  [185_000, '3 min 5 s'],
  [3_700_000, '1 h 1 min'],
  [Number.NaN, '0 ms'],
])('%d ms is %s', (ms, expected) => {
  expect(formatDuration(ms)).toBe(expected);
});

/** The control sequences that the renderer itself writes. */
const allowedMarkup =
  /<@[UW][A-Z0-9]+>|<!date\^-?\d+\^\{date_short_pretty\} at \{time\}\|[+\-\dTZ:.]+>|<https?:\/\/[^<>|\s]+\|[^<>]*>/g;

function markups(value: unknown): readonly string[] {
  if (Array.isArray(value)) return value.flatMap(markups);
  if (typeof value !== 'object' || value === null) return [];
  const shape = value as Record<string, unknown>;
  const own =
    ['plain_text', 'text'].includes(shape['type']) || typeof shape['text'] !== 'string'
      ? []
      : [shape['text']];
  return [...own, ...Object.values(shape).flatMap(markups)];
}

describe('a snippet', () => {
  const render = (snippet: readonly string[]) => renderCard({ state: 'failure', title: 'Failed', snippet });
  const texts = (snippet: readonly string[]) =>
    render(snippet)
      .blocks.slice(1)
      .map(({ text }) => text.text);

  test('keeps its indentation, and can’t close its block or notify anyone', () => {
    expect(texts(['spec:', '  a: ```<!channel>'])).toEqual(['```\nspec:\n  a: ˋˋˋ&lt;!channel&gt;\n```']);
  });

  test('is split into blocks without losing a line', () => {
    const lines = Array.from({ length: 200 }, (_, at) => `    - secretKey: a-rather-long-key-${at}`);
    expect(brokenLimits(render(lines))).toEqual([]);
    expect(texts(lines).flatMap((text) => text.split('\n').slice(1, -1))).toEqual(lines);
  });

  test('is left out if only a part would fit', () => {
    expect(texts(Array(400).fill('x'.repeat(40)))).toEqual([expect.stringContaining('too long for Slack')]);
  });
});

test('says so if a card has more pages than Slack allows buttons', () => {
  const noise = (seed: number) =>
    createHash('shake256', { outputLength: 360 }).update(`${seed}`).digest('base64');
  const { blocks } = renderCard({
    state: 'info',
    title: 'Plan',
    lines: Array.from({ length: 110 }, (_, seed) => noise(seed)),
  });
  expect(JSON.stringify(blocks.at(-2))).toContain('Show page 26');
  expect(JSON.stringify(blocks.at(-1))).toMatch(/\d+ more not shown/);
});
