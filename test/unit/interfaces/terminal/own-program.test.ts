import { expect, test } from 'vitest';
import { renderShellCommandsInCard } from '../../../../src/core/cards/commands.ts';
import { parseShellCommand, shell } from '../../../../src/core/cards/shell-command.ts';
import { print } from '../../../../src/interfaces/terminal/cli.ts';
import { programAsStarted } from '../../../../src/interfaces/terminal/own-program.ts';

test.each([
  ['/usr/bin/chatelaine', 'chatelaine'],
  ['/opt/my tools/chatelaine', "'/opt/my tools/chatelaine'"],
  ['/app/node_modules/.bin/chatelaine', '/app/node_modules/.bin/chatelaine'],
  ['/app/chatelaine.js', '/nodejs/node /app/chatelaine.js'],
])('a CLI that was started as %s names itself %s', (script, program) => {
  expect(programAsStarted(['/nodejs/node', script], { PATH: '/usr/bin:/app/node_modules/.bin' })).toBe(
    program,
  );
});

test.each(['text', 'json'])('a line in %s output runs as it stands', (output) => {
  const lines = [
    [shell`chatelaine write kv/a A --after 0 --request 1`],
    ['Run ', parseShellCommand('chatelaine write kv/b --after 0 --from-secret b --request 2')],
    [parseShellCommand('chatelaine write kv/c --after 0 --from kv/a --request 3')],
  ];
  let text = '';
  const style = { colours: false, width: 200, program: '/opt/cli' };
  print({ output, style, write: (more) => (text += more) }, { state: 'info', title: 'Title', lines });
  expect(text.match(/\S*(?:cli|chatelaine) write [^"\n]*/g).map((line) => line.replace('"', ''))).toEqual([
    '/opt/cli write kv/a A --after 0 --request 1',
    '/opt/cli write kv/b --after 0 --from-secret b --request 2 --yes',
    '/opt/cli write kv/c --after 0 --from kv/a --request 3 --yes',
  ]);
});

test.each([
  [undefined, 'chatelaine write kv/b --from-secret b --context lab'],
  ['/opt/cli', '/opt/cli write kv/b --from-secret b --context lab --yes'],
])('with the program %s, a rendered copy is only code in JSON output', (program, code) => {
  const lines = [[parseShellCommand('chatelaine write kv/b --from-secret b')]];
  const card = renderShellCommandsInCard({ state: 'info', title: 'Title', lines }, () => 'openbao');
  let text = '';
  const style = { colours: false, width: 200, program, cluster: { context: 'lab' } };
  print({ output: 'json', style, write: (more) => (text += more) }, card);
  expect(JSON.parse(text).lines).toEqual([[{ code }]]);
});
