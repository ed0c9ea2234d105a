import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { commands } from '../../../../commands/index.ts';
import { quoteWord } from '../../../../src/core/sanitize.ts';
import { isLookingForHelp, readCommandLine } from '../../../../src/interfaces/terminal/command-line.ts';
import { completionScript } from '../../../../src/interfaces/terminal/completion/script.ts';
import { exitCodeFlagProblem, isFailing } from '../../../../src/interfaces/terminal/exit-code-flag.ts';
import { findHelp } from '../../../../src/interfaces/terminal/help.ts';
import { createShellFormatter } from '../../../../src/interfaces/terminal/shell-commands.ts';

const bash = (script: string): string => execFileSync('bash', ['-c', script], { encoding: 'utf8' });

test.each(['$(echo x)', 'a|cat', 'it\'s "so" \\ *'])(
  'a pasted command passes %s as one argument',
  (reason) => {
    const line = createShellFormatter(commands)(`/secret freeze --reason ${quoteWord(reason)}`);
    expect(bash(`chatelaine() { printf '%s\\n' "$@"; }; ${line}`)).toBe(
      `secret\nfreeze\n--reason\n${reason}\n`,
    );
  },
);

test.each([
  ['sec', 'secret'],
  ['--config a.yaml secret rot', 'rotate'],
  ['secret ls --exit', '--exit-code'],
  ['secret rotate x --kind he', 'hex'],
])('bash completes %s', (line, expected) => {
  const words = `COMP_WORDS=(chatelaine ${line}); COMP_CWORD=${line.split(' ').length}`;
  expect(
    bash(`${completionScript(commands, 'bash')}${words}; _chatelaine; echo "\${COMPREPLY[*]}"`).trim(),
  ).toBe(expected);
});

test.each(['--json', '-o json', '-o=json', '-ojson'])('%s selects JSON output', (flag) => {
  expect(readCommandLine([...flag.split(' '), '-h'], {})).toMatchObject({
    options: { output: 'json', words: ['--help'] },
  });
});

test.each([
  ['--help', 'chatelaine COMMAND'],
  ['secret', 'chatelaine COMMAND'],
  ['help secret ls', 'chatelaine secret list [NAMESPACE]'],
  ['init vault --help', 'chatelaine init vault [flags]'],
])('%s prints the usage', (line, usage) => {
  expect(findHelp(commands, line.split(' '))).toContain(`Usage:\n  ${usage}`);
});

test('the help explains each value of a flag on its own line', () => {
  const help = findHelp(commands, ['secret', 'new', '--help']);
  expect(help).toMatch(/^Values for --kind:\n {2}password +Random letters.*\n {2}hex +Random bytes/m);
});

test('the help shows other commands as they are typed in a shell', () => {
  const help = findHelp(commands, ['secret', 'policy', '--help'])?.replaceAll('\n', ' ');
  expect(help).toContain('`chatelaine secret list --overdue`');
});

test.each([
  [false, { command: 'secret list', externalSecrets: [{ ready: true }], unchecked: ['freezes'] }],
  [true, { command: 'secret list', externalSecrets: [{ ready: false }] }],
  [true, { command: 'secret list', externalSecrets: [], unchecked: ['cluster'] }],
  [true, { command: 'secret list', overdue: [{}] }],
  [false, { command: 'secret status', upToDate: true }],
  [true, { command: 'secret status', upToDate: false }],
  [true, { command: 'vault status', vault: { healthy: false } }],
])('--exit-code fails (%s) for %j', (expected, result) => {
  expect(isFailing({ state: 'info', title: '', result } as never)).toBe(expected);
});

test('--exit-code is rejected for a command that writes', () => {
  expect(exitCodeFlagProblem(commands, ['secret', 'rotate'])).toContain('works only with');
  expect(exitCodeFlagProblem(commands, ['secret', 'ls'])).toBeUndefined();
});

test.each([
  ['a person without a configuration', true, [], {}, true],
  ['a container with a terminal', false, [], { CHATELAINE_CONFIG: '/etc/chatelaine/chatelaine.yaml' }, true],
  ['a service', false, [], {}, false],
  ['a named configuration', false, ['--config', 'a.yaml'], {}, true],
])('without a command, %s gets the help: %s', (_who, expected, ...start) => {
  expect(isLookingForHelp(...start)).toBe(expected);
});
