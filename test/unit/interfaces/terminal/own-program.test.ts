import { expect, test } from 'vitest';
import { shell } from '../../../../src/core/cards/shell-command.ts';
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
    ['Run ', { code: 'chatelaine write kv/b --after 0 --from-secret b --request 2' }],
    [{ code: 'chatelaine write kv/c --after 0 --from kv/a --request 3' }],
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
