import { expect, test } from 'vitest';
import { commands } from '../../../../../commands/index.ts';
import { checkArguments } from '../../../../../src/interfaces/dispatcher/arguments/check.ts';
import { parseWords } from '../../../../../src/interfaces/dispatcher/arguments/parse-words.ts';
import { openHarness, shownText } from '../../../../support/harness.ts';

function parse(line: string) {
  const [name, ...words] = line.split(' ');
  const command = commands.find((each) => each.name === `secret ${name}`);
  if (command === undefined) throw new Error(`unknown command ${name}`);
  const { rawArgs, errors } = parseWords(command, words);
  const { args, problems } = checkArguments(command, rawArgs);
  return { args, errors: [...errors, ...Object.values(problems)] };
}

test.each([
  ['policy media/a every 90 days --auto', { every: '90d', properties: [], auto: true }],
  ['policy media/a --every 90 days api-key', { every: '90d', properties: ['api-key'] }],
  ['policy media/a --every 2160h', { every: '90d' }],
  ['policy media/a every 1y', { every: '365d' }],
  ['policy media/a every Never', { every: 'never' }],
  ['policy media/a --every 1w day', { every: '7d', properties: ['day'] }],
  ['lease database/readonly --for 1h30m --reason x', { for: '90m' }],
  ['lease database/readonly --for 1h 30m --reason x', { for: '90m' }],
  ['lease --for 2 hours database/readonly --reason x', { for: '2h' }],
  ['lease database/readonly --for 120m --reason x', { for: '120m' }],
  ['lease database/readonly --reason x', { for: '1h' }],
  ['set media/a --expires 1 March 2027 may', { expires: '1 March 2027', properties: ['may'] }],
  ['set media/a --expires Mar 1, 2027', { expires: 'Mar 1, 2027', properties: [] }],
  ['set media/a --expires in 90 days may', { expires: 'in 90 days', properties: ['may'] }],
  ['activity --since 2 days ago', { since: '2 days ago' }],
  ['activity --since 2026-12-01 14:00 UTC', { since: '2026-12-01 14:00 UTC' }],
  ['leaked media, home,shop --before yesterday', { scopes: ['media', 'home', 'shop'], before: 'yesterday' }],
  ['rotate media/a media/b home/*', { target: 'media/a,media/b,home/*', properties: [] }],
  ['rotate Media/a, b', { target: 'media/a,b', properties: [] }],
  ['rotate media/a b', { target: 'media/a', properties: ['b'] }],
])('%s', (line, args) => {
  expect(parse(line)).toMatchObject({ args, errors: [] });
});

test.each([
  ['policy media/a every 3 months', 'a month has 28 to 31 days'],
  ['policy media/a every 36h', 'whole number of days'],
  ['policy media/a every 11y', 'from 1 to 3650'],
  ['lease database/readonly --for 1d --reason x', 'between 5m and 12h'],
  ['lease database/readonly --for 5m30s --reason x', 'whole number of minutes'],
  ['rotate media/* --before 01/02/2026', 'the day or the month'],
  ['sync media/a media/b', 'this command takes one at a time'],
])('%s is refused: %s', (line, reason) => {
  expect(parse(line).errors).toEqual([expect.stringContaining(reason)]);
});

test('--since takes a date, but not a future one', async () => {
  const harness = openHarness();
  const listed = await harness.ask('secret activity --since 2026-01-02');
  expect(listed.title).toContain('since 2026-01-02 00:00 UTC');
  expect(shownText(await harness.ask('secret activity --since 2999-01-01'))).toContain('is in the future');
});

test('the button of a batch preview has --before as a fixed time, which is never in the future', async () => {
  const preview = await openHarness().ask('secret leaked media/jellyfin --before 2999-01-02');
  const [, before] = /--before (\S+Z) --confirm/.exec(preview.actions?.[0]?.command.line ?? '') ?? [];
  expect(Date.parse(before)).toBeLessThanOrEqual(Date.now());
});
