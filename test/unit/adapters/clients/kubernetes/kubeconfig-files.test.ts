import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { sendOnce } from '../../../../../src/adapters/clients/http.ts';
import { openConnection } from '../../../../../src/adapters/clients/kubernetes/connection.ts';
import { loadKubeConfig } from '../../../../../src/adapters/clients/kubernetes/kubeconfig.ts';
import {
  limitPlugins,
  showPluginOutput,
} from '../../../../../src/adapters/clients/kubernetes/personal-kubeconfig.ts';
import { loadCredentials } from '../../../../../src/adapters/clients/kubernetes/request.ts';
import { systemClock } from '../../../../../src/core/clock.ts';

const directory = mkdtempSync(join(tmpdir(), 'chatelaine-kubeconfig-'));

afterAll(() => rmSync(directory, { recursive: true }));

/** Undefined stands for a missing file. */
function load(...contents: readonly (string | Buffer | undefined)[]) {
  const own = mkdtempSync(join(directory, 'files-'));
  const files = contents.map((content, index) => {
    if (content !== undefined) writeFileSync(join(own, `${index}`), content);
    return join(own, `${index}`);
  });
  return loadKubeConfig({ how: 'kubeconfig', file: files.join(delimiter), env: () => ({ HOME: directory }) });
}

const entries = (
  port: number,
) => `clusters: [{ name: default, cluster: { server: 'https://127.0.0.1:${port}', certificate-authority: ca.pem } }]
users: [{ name: default, user: { token: token-${port} } }]
contexts: [{ name: default, context: { cluster: default, user: default } }]
`;
const complete = (port: number) => `${entries(port)}current-context: default\n`;

test.each([
  ['two files with the same names', [complete(1), complete(2)]],
  ['a missing file', [undefined, complete(1)]],
  ['an empty file', ['', complete(1)]],
  ['the current context in a later file', [entries(1), 'current-context: default\n']],
  ['a trailing separator', [`${complete(1)}---\n`]],
  [
    'an unused context without a cluster',
    ["contexts: [{ name: typo, context: { cluster: '' } }]", complete(1)],
  ],
  ['an unused cluster without a server', ['clusters: [{ name: old, cluster: {} }]', complete(1)]],
  ['a byte order mark', [`\ufeff${complete(1)}`]],
])('accepts %s, as kubectl does', (_what, contents) => {
  const config = load(...contents);
  expect(config.getCurrentCluster()).toMatchObject({
    server: 'https://127.0.0.1:1',
    caFile: expect.stringContaining(directory),
  });
  expect(config.getCurrentUser()?.token).toBe('token-1');
});

test.each([
  [undefined, '0: file not found'],
  [Buffer.from('\ufeffusers: []', 'utf16le'), '0: it isn’t UTF-8 text'],
  ['users:\n\t- token: hunter2\n', '0: the YAML is invalid on line 2: the line is indented with a tab'],
  ['users: [{ name: a, user: { token-file: /missing } }]', '0: a user is invalid'],
])('names the file and the cause for %j', (content, cause) => {
  expect(() => load(content)).toThrow(cause);
});

test.each(['clusters: [{ name: default, cluster: {} }]', 'contexts: [{ name: default, context: {} }]'])(
  'a later file doesn’t replace the incomplete entry in %j',
  (content) => {
    expect(() => load(content, complete(1))).toThrow('doesn’t define a cluster with a server');
  },
);

function loadUser(user: object) {
  return load(
    complete(1)
      .replace(', certificate-authority: ca.pem', '')
      .replace('{ token: token-1 }', JSON.stringify(user)),
  );
}

const logIn = (config: ReturnType<typeof load>) =>
  loadCredentials(openConnection(config, systemClock, 'test'), 'logging in');

test('reads tokenFile, relative to the kubeconfig', async () => {
  writeFileSync(join(directory, 'token'), 'from-file\n');
  const { headers } = await logIn(loadUser({ token: 'older', tokenFile: '../token' }));
  expect(headers['Authorization']).toBe('Bearer from-file');
});

test('names a credential plugin that is missing', async () => {
  await expect(logIn(loadUser({ exec: { command: 'no-such-plugin' } }))).rejects.toThrow(
    /no-such-plugin.* isn’t installed/,
  );
});

test('shows what a failing plugin prints, but keeps it out of the error', async () => {
  const config = loadUser({ exec: { command: 'sh', args: ['-c', 'echo session expired >&2; exit 1'] } });
  const shown: unknown[] = [];
  showPluginOutput(config, { write: (text) => shown.push(text) > 0 });
  await expect(logIn(config)).rejects.toMatchObject({
    problem: expect.stringMatching(/plugin .sh. failed$/),
  });
  expect(shown.join('')).toBe('session expired\n');
});

test.each([
  ['once for all waiting requests', {}, 'started\n'],
  ['never if the user has a token', { token: 'own' }, ''],
  ['never if the user has a token file', { tokenFile: '0' }, ''],
  [
    'never if the user has a certificate',
    { 'client-certificate-data': 'YQ==', 'client-key-data': 'YQ==' },
    '',
  ],
])('starts a plugin %s', async (_what, user, expected) => {
  const script = `echo started >&2; echo '{"status":{"token":"from-plugin"}}'`;
  const config = loadUser({ ...user, exec: { command: 'sh', args: ['-c', script] } });
  const shown: unknown[] = [];
  limitPlugins(config);
  showPluginOutput(config, { write: (text) => shown.push(text) > 0 });
  const connection = openConnection(config, systemClock, 'test');
  await Promise.all([connection.authorise(), connection.authorise()]);
  expect(shown.join('')).toBe(expected);
});

test('finds a plugin relative to the kubeconfig, and gives it KUBERNETES_EXEC_INFO', async () => {
  const script = `#!/bin/sh\nprintf %s "$KUBERNETES_EXEC_INFO" >"$OUT"\necho '{"status":{"token":"from-plugin"}}'\n`;
  writeFileSync(join(directory, 'plugin'), script, { mode: 0o755 });
  const apiVersion = 'client.authentication.k8s.io/v1';
  const env = [{ name: 'OUT', value: join(directory, 'info') }];
  const { headers } = await logIn(
    loadUser({ exec: { apiVersion, command: '../plugin', env, provideClusterInfo: true } }),
  );
  expect(headers['Authorization']).toBe('Bearer from-plugin');
  expect(JSON.parse(readFileSync(join(directory, 'info'), 'utf8'))).toMatchObject({
    apiVersion,
    kind: 'ExecCredential',
    spec: { interactive: false, cluster: { server: 'https://127.0.0.1:1' } },
  });
});

/** Returns the headers that a plain HTTP server receives. */
async function headersSentAs(user: object | undefined, proxy?: (url: string) => string) {
  const server = createServer((request, response) => response.end(JSON.stringify(request.headersDistinct)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${server.address().port}`;
  const config = load(
    JSON.stringify({
      'current-context': 'x',
      clusters: [{ name: 'c', cluster: { server: url, 'proxy-url': proxy?.(url) } }],
      users: user && [{ name: 'u', user }],
      contexts: [{ name: 'x', context: { cluster: 'c', user: user && 'u' } }],
    }),
  );
  const connection = openConnection(config, systemClock, 'test');
  onTestFinished(() => connection.close().then(() => void server.close()));
  const { headers, dispatcher } = await connection.authorise();
  return (await sendOnce(dispatcher, { method: 'GET', url, headers, signal: new AbortController().signal }))
    .body;
}

test('reaches kubectl proxy, without TLS and without a user', async () => {
  expect(await headersSentAs(undefined)).toMatchObject({ 'user-agent': ['test'] });
});

test.each([
  ['another host', "'http://api.test:1'"],
  ['another host, with verification turned off', "'http://api.test:1', insecure-skip-tls-verify: true"],
  ['a proxy', "'http://127.0.0.1:1', proxy-url: 'http://proxy.test'"],
])('refuses to send a token in plain HTTP to %s', (_what, server) => {
  expect(() => load(complete(1).replace("'https://127.0.0.1:1'", server))).toThrow(
    'must start with https://',
  );
});

test('sends a token in plain HTTP to loopback', async () => {
  expect(await headersSentAs({ token: 'own' })).toMatchObject({ authorization: ['Bearer own'] });
});

test('impersonates each group with its own header', async () => {
  const user = { as: 'ada', 'as-groups': ['ops', 'dev'], 'as-user-extra': { 'a.test/why': ['audit'] } };
  const headers = await headersSentAs(user);
  expect(headers).toMatchObject({
    'impersonate-user': ['ada'],
    'impersonate-group': ['ops', 'dev'],
    'impersonate-extra-a.test%2fwhy': ['audit'],
  });
  expect(headers).not.toHaveProperty('impersonate-uid');
});

test('an invalid proxy-url doesn’t lead to a direct connection', async () => {
  await expect(headersSentAs({}, (url) => url.replace('http', 'ftp'))).rejects.toThrow(
    'whose URL isn’t valid',
  );
});

test('plain HTTP goes through a proxy-url that allows no tunnel', async () => {
  expect(await headersSentAs({}, (url) => url.replace('//', '//me:pass@'))).toHaveProperty(
    'proxy-authorization',
  );
});
