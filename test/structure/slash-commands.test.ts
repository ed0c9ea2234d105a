/** Checks that slash commands in messages use the names configured in `slack.commands`. */

import { expect, test } from 'vitest';
import { readSources, type Source, sourceOf } from './read-source.ts';
import { textsIn } from './shown-commands.ts';

/**
 * The excluded directories write only to a terminal or into the documentation, where commands keep their default
 * names. A trial's Slack app has those names too.
 */
const sources = readSources('src', 'commands').filter(
  ({ path }) =>
    !['src/setup/config/', 'src/features/init/', 'src/interfaces/terminal/', 'src/app/try/'].some((folder) =>
      path.startsWith(folder),
    ),
);

function textsOf({ parsed }: Source): readonly string[] {
  return textsIn(parsed.program).map((text) => text.replaceAll('${}', 'x'));
}

/** Commands in the middle of a string, which are never renamed. Use `suggest`, `commandExample` or `botCommand`. */
function notRenamed(source: Source): readonly string[] {
  return textsOf(source).filter((text) => /[^\w./-]\/(?:secret|vault)(?![\w/-])/.test(text));
}

/** Commands written between backticks by hand, instead of with `suggest` or `commandExample`. */
function betweenBackticks(source: Source): readonly string[] {
  if (source.path === 'src/core/cards/message.ts') return [];
  return textsOf(source).filter((text) => /`\/(?:secret|vault|x)\b/.test(text));
}

/** Commands in a `{ code }` part, which is never renamed. */
function writtenAsCode({ code }: Source): readonly string[] {
  return code.match(/\bcode: [^,}]*?['`]\/(?:secret\b|vault\b|\$\{).*/g) ?? [];
}

/** Commands with arguments in a string, which the compiler can't check against the schema. */
function unchecked({ code }: Source): readonly string[] {
  return code.match(/commandFromLine\(['`]\/?(?:secret|vault) .*/g) ?? [];
}

test('no message builds a command from a string', () => {
  expect(sources.flatMap(unchecked)).toEqual([]);
});

test('no message shows a slash command as code instead of as a command', () => {
  expect(sources.flatMap(writtenAsCode)).toEqual([]);
});

test('every slash command in the source follows slack.commands', () => {
  expect(sources.flatMap(notRenamed)).toEqual([]);
});

test('no message puts a slash command between backticks by hand', () => {
  expect(sources.flatMap(betweenBackticks)).toEqual([]);
});

test.each([
  [writtenAsCode, "const part = { code: '/secret list' };"],
  [writtenAsCode, 'const part = { code: `/${name}` };'],
  [unchecked, 'const part = commandFromLine(`secret sync ${name}`);'],
  [notRenamed, "const text = 'Run /secret status first.';"],
  [notRenamed, "const text = 'Type “/vault status”.';"],
  [betweenBackticks, "const next = 'Run `/secret sync`.';"],
  [betweenBackticks, 'const next = `Run \\`/${name}\\`.`;'],
])('the rules detect violations: %#', (rule, text) => {
  expect(rule(sourceOf('src/x.ts', text))).toHaveLength(1);
});
