import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import { serveCommand } from '../../../scenarios/contract/issuers/custom-command.ts';

const serve = (script: string) => serveCommand(['sh', '-c', script, 'command']);
const key = (secret: string) => ({ id: 'one', secret: new SecretValue(secret) });

test('passes a secret as text, to one call only, and leaves no copy', async () => {
  const { issuer, directory } = await serve(
    'printf "%s|" "$1" "$IDENTITY" "$KEY_ID" "$KEY_SECRET" >>seen; echo true',
  );
  const secret = ' $(echo a) `echo b` "\'\\ * = ';
  expect(await issuer.identify(key(secret))).toBe('one');
  await issuer.delete('two');
  expect(await readFile(join(directory, 'seen'), 'utf8')).toBe(`test|app|one|${secret}|delete|app|two||`);
  expect((await readdir(directory)).filter((name) => !name.endsWith('.status'))).toEqual(['seen']);
});

test('doesn’t identify a key whose secret is rejected', async () => {
  expect(await (await serve('echo false')).issuer.identify(key('wrong'))).toBeUndefined();
});

test('refuses a secret that would set another variable', async () => {
  await expect((await serve('echo true')).issuer.works(key('a\nISSUER_URL=other'))).rejects.toThrow(
    'stored-invalid',
  );
});

test.each([
  ['exit 10', 'issuer-unreachable'],
  ['exit 11', 'issuer-denied'],
  ['exit 12', 'issuer-rate-limited'],
  ['exit 13', 'key-limit'],
  ['exit 14', 'invalid-settings'],
  ['exit 15', 'admin-missing'],
  ['./missing', 'invalid-settings'],
  ['echo true; exit 1', 'issuer-unexpected'],
  ['echo some text', 'issuer-unexpected'],
  ['exit 0', 'issuer-unexpected'],
  ['echo true >other; ln -sf other *.output', 'ELOOP'],
])('fails if the command is `%s`', async (script, reason) => {
  await expect((await serve(script)).issuer.works(key('secret'))).rejects.toThrow(reason);
});

test.each(['old', '--flag'])('refuses a new key with the ID %s', async (id) => {
  const { issuer } = await serve(`echo '{"id": "${id}", "secret": "new"}'`);
  await expect(issuer.create('name', 'old')).rejects.toThrow('issuer-unexpected');
});

test('refuses a new key that isn’t UTF-8, instead of replacing a byte', async () => {
  const { issuer } = await serve(String.raw`printf '{"id": "new", "secret": "a\351"}'`);
  await expect(issuer.create('name', 'old')).rejects.toThrow('issuer-unexpected');
});

test('doesn’t run a command again after its container was restarted', async () => {
  const { issuer, exited, start } = await serve('[ -e ran ] || { touch ran; kill -KILL $PPID; }');
  void exited.then(start);
  await expect(issuer.delete('one')).rejects.toThrow('issuer-unexpected');
});

test('gives up at the worker’s deadline', async () => {
  const { issuer, exited, deadline } = await serve('kill -KILL $PPID');
  void exited.then(() => deadline.abort());
  await expect(issuer.list()).rejects.toThrow('issuer-unreachable');
});
