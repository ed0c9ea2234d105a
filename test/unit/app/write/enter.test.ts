import { afterAll, beforeAll, expect, test } from 'vitest';
import { startWorld, type World } from '../../../../playground/world.ts';
import { readWriteArguments } from '../../../../src/app/write/arguments.ts';
import { fingerprintOf } from '../../../../src/changes/entry/fingerprint.ts';
import { runWriteLine, type WriteShell } from '../../../support/run-write.ts';

let world: World;
let serial = 0;

beforeAll(async () => {
  world = await startWorld({});
});
afterAll(() => world.close());

async function enter(key: string, shell: Partial<WriteShell>, flags = '') {
  const path = `entered/p${++serial}`;
  const line = `kv/${path} ${key} --after 0`;
  const fingerprint = fingerprintOf(readWriteArguments(line.split(' ')).line, {
    clusterId: (await (await fetch(`${world.vault.url}/v1/sys/seal-status`)).json()).cluster_id,
    namespace: '',
    createdTime: () => undefined,
    uid: () => undefined,
  });
  const { text } = await runWriteLine(`${line} --fingerprint ${fingerprint}${flags}`, {
    ...shell,
    env: { VAULT_ADDR: world.vault.url, VAULT_TOKEN: world.vault.rootToken },
  });
  return { text, stored: world.vault.read(path)?.data[key] };
}

const [key, value] = ['WIREGUARD_PRIVATE_KEY', btoa('a throw-away key of 32 bytes....')];
const utf16 = (text: string) => Buffer.from(text, 'utf16le');
const files = { "Jo's key": value };

test.each([
  ['typed', { types: [value] }],
  ['piped', { piped: `${value}\n` }],
  ['in a file from Windows', { piped: 'key\n', files: { key: `\ufeff${value}\r\n` } }],
  ['dragged in with quotes', { piped: "'Jo'\\''s key' \n", files }],
  ['dragged in with backslashes', { piped: "Jo\\'s\\ key \n", files }],
  ['dragged in on Windows', { piped: `"Jo's key"\n`, files }],
])('a one-line key can be %s', async (_how, shell) => {
  const { text, stored } = await enter(key, shell);
  expect(stored).toBe(value);
  expect(text).not.toContain(value);
});

test.each([
  ['a file that is named like a key', key, { piped: value, files: { [value]: 'inside' } }, 'inside'],
  ['a file with a NUL', key, { piped: 'key', files: { key: 'one\0two' } }, 'one\0two'],
  ['compact JSON', 'config.json', { piped: '{"a":1}' }, '{"a":1}'],
  ['another command', 'HOOK', { piped: 'tool write log --after 3' }, 'tool write log --after 3'],
])('takes %s', async (_what, name, shell, expected) => {
  expect((await enter(name, shell)).stored).toBe(expected);
});

test.each([
  ['a mistyped file name', key, { piped: 'wg.key' }, `--from-file ${key}=-`],
  ['another key’s format', 'tls.crt', { piped: value }, 'no such file'],
  ['UTF-16 without a mark', key, { piped: 'key', files: { key: utf16(`${value}\r\n`) } }, 'NUL'],
  [
    'its own line',
    'A',
    { types: [() => `cli write kv/entered/p${serial} A --after 0`] },
    'pasted the command',
  ],
  ['a yes that wasn’t meant as a value', 'A', { types: ['yes', 'n'] }, 'looks like an answer'],
])('refuses %s', async (_what, name, shell, words) => {
  expect(await enter(name, shell)).toEqual({ stored: undefined, text: expect.stringContaining(words) });
});

test('with --yes, a stray space is only a warning', async () => {
  expect(await enter('A', { types: ['token '] }, ' --yes')).toEqual({
    stored: 'token ',
    text: expect.stringContaining('white space'),
  });
});
