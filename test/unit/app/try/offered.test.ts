/** Which commands and arguments a trial accepts from Slack. */

import { expect, test } from 'vitest';
import { commands } from '../../../../commands/index.ts';
import { offeredAs, offered as table } from '../../../../src/app/try/offered.ts';
import type { RawArguments } from '../../../../src/interfaces/dispatcher/arguments/raw.ts';

const target = 'media/sonarr';

function classify(name: string, rawArgs: RawArguments): ReturnType<typeof offeredAs> {
  const command = commands.find((each) => each.name === name);
  if (command === undefined) throw new Error(`no command is named ${name}`);
  return offeredAs({ command, rawArgs });
}

const offered = commands.filter((command) => offeredAs({ command, rawArgs: {} }));

test('only these commands are offered', () => {
  expect(Object.fromEntries(offered.map(({ name }) => [name, classify(name, {})]))).toEqual({
    'secret list': 'view',
    'secret todo': 'view',
    'secret status': 'view',
    'secret get': 'view',
    'secret history': 'view',
    'secret uses': 'view',
    'secret activity': 'view',
    'vault status': 'view',
    'vault unseal': 'view',
    'secret rotate': 'change',
    'secret sync': 'change',
    'secret undo': 'change',
    'secret revoked': 'change',
  });
});

test('every listed argument is in its command’s schema', () => {
  for (const { name, args } of offered)
    expect(Object.keys(args.shape), name).toEqual(expect.arrayContaining(table[name]));
});

test.for(['fromFile', 'context', 'address'])('no command is offered with the argument %s', (key) => {
  expect(offered.map(({ name }) => name).filter((name) => classify(name, { [key]: 'x' }))).toEqual([]);
});

test('an unlisted argument is refused next to listed ones, even in a dry run', () => {
  expect(classify('secret rotate', { target, dryRun: true, fromFile: 'value.txt' })).toBeUndefined();
});

test('a dry run counts as a view', () => {
  expect(classify('secret rotate', { target, dryRun: true })).toBe('view');
  expect(classify('secret rotate', { target, dryRun: false })).toBe('change');
});

test('a bulk rotation is refused, because it needs the installed bot', () => {
  expect(classify('secret rotate', { target: `${target},media/radarr` })).toBeUndefined();
});
