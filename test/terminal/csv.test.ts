import { expect, test } from 'vitest';
import { runCli } from '../../src/terminal/cli.ts';
import { readCommandLine } from '../../src/terminal/command-line.ts';
import { keysAsCsv } from '../../src/terminal/csv.ts';
import { fault } from '../support/fake-vault.ts';
import { openHarness } from '../support/harness.ts';

test.each([
  ['=1+1', "'=1+1"],
  ['+a', "'+a"],
  ['-a', "'-a"],
  ['@a', "'@a"],
  [' =a', "' =a"],
  ['\t=a\n', '·=a·'],
  ['a;=b', `"a;'=b"`],
  ['a,"b"', '"a,""b"""'],
])('the cell %j stays text', (path, cell) => {
  expect(keysAsCsv([{ mount: 'kv', path, key: 'k', externalSecrets: [] }])).toContain(`\r\n,kv,${cell},k,`);
});

test('an incomplete export names the unread path, and exits with 3', async () => {
  const { dispatcher, vault } = openHarness();
  vault.fails.set('metadata', fault('vault-denied'));
  const out: string[] = [];
  const context = {
    dispatcher,
    output: 'csv',
    signal: new AbortController().signal,
    write: (text: string) => void out.push(text),
  };
  expect(await runCli(context, ['secret', 'list', 'jelly'])).toBe(3);
  expect(out.join('')).toMatch(/problem\r\n,kv,media\/jellyfin,.*,unreadable\r\n$/);
});

test('no other command runs with --output csv', () => {
  expect(readCommandLine(['secret', 'rotate', 'jellyfin', '-o', 'csv'], {}).kind).toBe('wrong');
});
