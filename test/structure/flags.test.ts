/** Checks that every command is written so that the compiler notices a flag that isn't wired. */

import { expect, test } from 'vitest';
import { commands } from '../../commands/index.ts';
import { readSources } from './read-source.ts';

const sources = readSources('commands').filter(({ code }) => code.includes('defineCommand('));

/** The dispatcher handles these. */
const sharedFlags = ['dryRun', 'plan'];

function definitionIn({ parsed }) {
  const { init } = parsed.program.body
    .flatMap((each) => each.declaration?.declarations ?? [])
    .find((each) => each.init?.callee?.name === 'defineCommand');
  return Object.fromEntries(init.arguments[0].properties.map(({ key, value }) => [key.name, value]));
}

test('every command is checked', () => {
  // A variant has the name of its command.
  expect(new Set(sources.map((each) => definitionIn(each).name.value)).size).toBe(commands.length);
});

const unwired = sources.filter(({ code }) => !code.includes('satisfies WiredTo<')).map(definitionIn);

// The compiler rejects a parameter that is named but unused.
test.each([...Map.groupBy(unwired, ({ name }) => name.value)])(
  '%s names each flag in its handler or a variant’s, because its schema doesn’t satisfy WiredTo',
  (name, definitions) => {
    const named: string[] = definitions.flatMap(
      ({ handler }) => handler.params[1]?.properties?.map(({ key }) => key?.name ?? '...') ?? [],
    );
    const { shape } = commands.find((each) => each.name === name).args;
    const flags = Object.keys(shape).filter((each) => !sharedFlags.includes(each));
    expect(named.toSorted()).toEqual(flags.toSorted());
  },
);
