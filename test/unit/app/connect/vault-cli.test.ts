import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { Transport } from '../../../../src/adapters/clients/http.ts';
import { describeIgnoredVariables } from '../../../../src/app/connect/ignored-variables.ts';
import {
  readOwnAddress,
  readOwnHeaders,
  readOwnNetwork,
  readOwnTls,
  readOwnToken,
} from '../../../../src/app/connect/vault-cli.ts';
import { makeCertificate } from '../../adapters/clients/vault/make-certificate.ts';

const directory = mkdtempSync(join(tmpdir(), 'chatelaine-vault-cli-'));

afterAll(() => rmSync(directory, { recursive: true }));

function write(name: string, content: string): string {
  writeFileSync(join(directory, name), content, { mode: 0o755 });
  return join(directory, name);
}

test.each([
  ['an empty BAO_ADDR doesn’t hide VAULT_ADDR from vault', { BAO_ADDR: '' }, 'vault'],
  ['it hides it from bao', { BAO_ADDR: '', BAO_TOKEN: 'token' }, undefined],
  ['an agent comes first', { VAULT_AGENT_ADDR: 'agent' }, 'agent'],
  ['so does that of bao', { BAO_ADDR: 'bao', BAO_AGENT_ADDR: 'agent' }, 'agent'],
  [
    'the agent of vault doesn’t get the token for BAO_ADDR',
    { BAO_ADDR: 'bao', VAULT_AGENT_ADDR: 'agent' },
    'bao',
  ],
])('the address: %s', (_what, env, expected) => {
  expect(readOwnAddress({ VAULT_ADDR: 'vault', ...env })).toBe(expected);
});

describe('the token', () => {
  const helper = `token_helper = "${write('helper', '#!/bin/sh\necho "$1-helper$VAULT_ADDR"\n')}"\n`;
  const BAO_TOKEN_PATH = write('token', 'path');
  const silent = `token_helper = "${write('silent', '#!/bin/sh\n')}"\n`;
  const failing = `token_helper = "${write('failing', '#!/bin/sh\necho locked; exit 1\n')}"\n`;

  test.each([
    ['the variable comes first', { VAULT_TOKEN: 'variable' }, { '.vault': helper }, 'variable'],
    ['an empty variable is unset', { VAULT_TOKEN: '', BAO_TOKEN: '' }, {}, 'file'],
    [
      'an empty BAO_TOKEN hides VAULT_TOKEN from bao',
      { BAO_ADDR: 'b', BAO_TOKEN: '', VAULT_TOKEN: 'other' },
      {},
      'file',
    ],
    ['VAULT_CONFIG_PATH may start with ~', { VAULT_CONFIG_PATH: '~/own' }, { own: helper }, 'get-helper'],
    ['the helper gets the address', { VAULT_ADDR: '@a' }, { '.vault': helper }, 'get-helper@a'],
    ['OpenBao has its own helper', { BAO_ADDR: 'b' }, { '.bao': helper }, 'get-helper'],
    ['Vault’s helper isn’t asked for BAO_ADDR', { BAO_ADDR: 'b' }, { '.vault': helper }, 'file'],
    ['VAULT_CONFIG_PATH names the helper', { VAULT_CONFIG_PATH: write('config', helper) }, {}, 'get-helper'],
    ['BAO_TOKEN_PATH replaces the file for BAO_ADDR', { BAO_ADDR: 'b', BAO_TOKEN_PATH }, {}, 'path'],
    ['so does VAULT_TOKEN_PATH', { BAO_ADDR: 'b', VAULT_TOKEN_PATH: BAO_TOKEN_PATH }, {}, 'path'],
    [
      'an empty BAO_TOKEN_PATH hides it',
      { BAO_ADDR: 'b', BAO_TOKEN_PATH: '', VAULT_TOKEN_PATH: BAO_TOKEN_PATH },
      {},
      'file',
    ],
    ['BAO_TOKEN_PATH replaces the file for VAULT_ADDR', { VAULT_ADDR: 'a', BAO_TOKEN_PATH }, {}, 'path'],
    ['vault doesn’t read VAULT_TOKEN_PATH', { VAULT_TOKEN_PATH: BAO_TOKEN_PATH }, {}, 'file'],
    ['BAO_TOKEN_PATH is no file', { BAO_ADDR: 'b', BAO_TOKEN_PATH: directory }, {}, undefined],
    ['the file has a byte order mark', {}, { '.vault-token': '\ufefffile\r\n' }, 'file'],
    ['a comment names no helper', {}, { '.vault': `# ${helper}` }, 'file'],
    ['nothing replaces a failing helper', {}, { '.vault': failing, '.bao': helper }, undefined],
    ['nothing replaces a helper without a token', {}, { '.vault': silent }, undefined],
  ])('%s', (_what, env, files, expected) => {
    const HOME = mkdtempSync(join(directory, 'home-'));
    for (const [name, content] of Object.entries({ '.vault-token': 'file\n', ...files }))
      writeFileSync(join(HOME, name), content);
    expect(readOwnToken({ HOME, ...env })).toBe(expected);
  });

  test('a token file in UTF-16 is refused with its cause', () => {
    const HOME = mkdtempSync(join(directory, 'home-'));
    writeFileSync(join(HOME, '.vault-token'), '\ufefffile\r\n', 'utf16le');
    expect(() => readOwnToken({ HOME })).toThrow('.vault-token isn’t UTF-8 text');
  });
});

describe('a server with a private certificate for vault.test', () => {
  const { cert, key } = makeCertificate('vault.test');
  mkdirSync(join(directory, 'cas/nested'), { recursive: true });
  const VAULT_CACERT = write('cas/nested/ca.pem', cert);
  const named = { VAULT_TLS_SERVER_NAME: 'vault.test' };

  test.each([
    ['no CA', named, 'untrusted certificate'],
    ['VAULT_CACERT', { ...named, VAULT_CACERT }, '204'],
    ['VAULT_CACERT_BYTES', { ...named, VAULT_CACERT_BYTES: cert }, '204'],
    ['VAULT_CAPATH', { ...named, VAULT_CACERT: '', VAULT_CAPATH: join(directory, 'cas') }, '204'],
    ['another name', { VAULT_CACERT, VAULT_TLS_SERVER_NAME: 'other.test' }, 'ALTNAME_INVALID'],
    ['an IP address as the name', { VAULT_CACERT, VAULT_TLS_SERVER_NAME: '192.0.2.1' }, 'ALTNAME_INVALID'],
    ['VAULT_SKIP_VERIFY=true', { VAULT_SKIP_VERIFY: 'true' }, '204'],
    ['VAULT_SKIP_VERIFY=false', { VAULT_SKIP_VERIFY: 'false' }, 'untrusted certificate'],
  ])('with %s', async (_what, env, expected) => {
    const server = createServer({ cert, key }, (_request, response) => response.writeHead(204).end());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const transport = new Transport(readOwnTls(env));
    const url = `https://127.0.0.1:${server.address().port}`;
    const outcome = await transport
      .send({ method: 'GET', url, headers: {}, signal: new AbortController().signal })
      .then(({ status }) => `${status}`, String);
    await transport.close();
    server.close();
    expect(outcome).toContain(expected);
  });
});

test('VAULT_PROXY_ADDR comes before HTTPS_PROXY', () => {
  const env = { VAULT_PROXY_ADDR: 'socks5://own.test', HTTPS_PROXY: 'http://usual.test' };
  expect(readOwnNetwork(env, 'https://vault.test').proxy?.url).toBe('socks5://own.test');
});

test('names the variable of a directory that is missing', () => {
  expect(() => readOwnTls({ BAO_CAPATH: join(directory, 'none') })).toThrow('the directory in BAO_CAPATH');
});

test('leaves out the headers that belong to the connection', () => {
  expect(readOwnHeaders({ VAULT_HEADERS: '{"X-Gate":"a","Host":"b"}' })?.()).toEqual({ 'x-gate': 'a' });
});

describe('variables that the CLI can’t follow', () => {
  const [valid, expired] = [makeCertificate('me'), makeCertificate('me', { days: [-2, -1] })];
  const VAULT_CLIENT_KEY = write('hunter2.key', expired.key);

  test.each([
    ['invalid JSON', { VAULT_HEADERS: 'hunter2' }],
    ['a header of Vault', { VAULT_HEADERS: '{"x-Vault-Namespace":"hunter2"}' }],
    ['a line break', { VAULT_HEADERS: '{"a":"hunter2\\n"}' }],
    ['the wrong key', { VAULT_CLIENT_CERT: write('valid', valid.cert), VAULT_CLIENT_KEY }],
    ['a key without a certificate', { VAULT_CLIENT_KEY }],
    ['an SRV lookup', { BAO_SRV_LOOKUP: 'true' }],
  ])('refuses %s, and names the variable without its value', (_what, env) => {
    const connect = () => readOwnNetwork(env, 'https://vault.test');
    expect(connect).toThrow(Object.keys(env)[0]);
    expect(connect).not.toThrow('hunter2');
  });

  test.each([
    ['an SRV lookup that is off', { VAULT_SRV_LOOKUP: 'false' }, 'https://vault.test'],
    ['an SRV lookup beside a port', { VAULT_SRV_LOOKUP: 'true' }, 'https://vault.test:443'],
    [
      'an expired certificate',
      { VAULT_CLIENT_CERT: write('expired', expired.cert), VAULT_CLIENT_KEY },
      'https://vault.test',
    ],
  ])('connects despite %s, as the Vault CLI does', (_what, env, address) => {
    expect(readOwnNetwork(env, address).tls?.client).toBeUndefined();
  });

  test.each([
    ['another server’s headers', { VAULT_HEADERS: '{"a":"hunter2"}', VAULT_ADDR: 'a', BAO_ADDR: 'b' }],
    ['an expired certificate', { VAULT_CLIENT_CERT: write('expired', expired.cert), VAULT_CLIENT_KEY }],
    ['a missing token file', { BAO_TOKEN_PATH: join(directory, 'hunter2') }],
    ['a missing token file of bao', { VAULT_TOKEN_PATH: join(directory, 'hunter2'), BAO_ADDR: 'b' }],
  ])('warns about %s, without the value', (_what, env) => {
    const lines = describeIgnoredVariables({ ...env, HOME: directory }, false);
    expect(lines).toEqual([expect.stringContaining(`Ignored ${Object.keys(env)[0]}`)]);
    expect(lines[0]).not.toContain('hunter2');
  });

  test('names ALL_PROXY only after a failure, and a valid proxy never', () => {
    const env = { ALL_PROXY: 'socks5://proxy.test', HTTPS_PROXY: 'socks5://proxy.test' };
    expect(describeIgnoredVariables(env, false)).toEqual([]);
    expect(describeIgnoredVariables(env, true)).toEqual([expect.stringContaining('Ignored ALL_PROXY,')]);
  });
});
