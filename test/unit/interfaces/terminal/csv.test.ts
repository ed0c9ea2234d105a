import { expect, test } from 'vitest';
import { runCli } from '../../../../src/interfaces/terminal/cli.ts';
import { readCommandLine } from '../../../../src/interfaces/terminal/command-line.ts';
import { keysAsCsv } from '../../../../src/interfaces/terminal/csv.ts';
import { externalSecret } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { openHarness } from '../../../support/harness.ts';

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
  expect(out.join('')).toMatch(/problem,login,loginTestedAt\r\n,kv,media\/jellyfin,.*,unreadable,,\r\n$/);
});

test('the export lists the paths and keys whose names the bot doesn’t accept, also from its cache', async () => {
  const { ask, vault, cluster, dispatcher } = openHarness();
  vault.put('shop/web', { token: 'a', clé: 'b' });
  cluster.add(externalSecret('shop/web', ['shop/web'], { unsupportedReads: [{ path: 'shop/café' }] }));
  await ask('secret list shop');
  await ask('secret policy shop/web token --every 90d');
  const out: string[] = [];
  const context = {
    dispatcher,
    output: 'csv',
    signal: new AbortController().signal,
    write: (text: string) => void out.push(text),
  };
  expect(await runCli(context, ['secret', 'list', 'shop'])).toBe(0);
  expect(out.join('').split('\r\n').slice(1, -1)).toEqual([
    expect.stringMatching(/^,kv,shop\/web,token,.*,90,/),
    expect.stringMatching(/^,kv,shop\/web,clé,.*,shop\/web,,unsupported-name,,$/),
    expect.stringMatching(/^,kv,shop\/café,,.*,shop\/web,,unsupported-name,,$/),
  ]);
});

test('no other command runs with --output csv', () => {
  expect(readCommandLine(['secret', 'rotate', 'jellyfin', '-o', 'csv'], {}).kind).toBe('wrong');
});
