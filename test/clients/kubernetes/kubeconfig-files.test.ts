import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { openConnection } from '../../../src/clients/kubernetes/connection.ts';
import { loadKubeConfig } from '../../../src/clients/kubernetes/kubeconfig.ts';
import {
  applyProxyVariables,
  showPluginOutput,
} from '../../../src/clients/kubernetes/personal-kubeconfig.ts';
import { loadCredentials } from '../../../src/clients/kubernetes/request.ts';
import { systemClock } from '../../../src/core/clock.ts';

const directory = mkdtempSync(join(tmpdir(), 'chatelaine-kubeconfig-'));

afterAll(() => rmSync(directory, { recursive: true }));

/** Undefined stands for a missing file. */
function load(...contents: readonly (string | Buffer | undefined)[]) {
  const own = mkdtempSync(join(directory, 'files-'));
  const files = contents.map((content, index) => {
    if (content !== undefined) writeFileSync(join(own, `${index}`), content);
    return join(own, `${index}`);
  });
  return loadKubeConfig({ how: 'kubeconfig', file: files.join(delimiter) });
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
  ['UTF-16', [Buffer.from(`\ufeff${complete(1)}`, 'utf16le')]],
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
  ['users:\n\t- token: hunter2\n', '0: the YAML is invalid on line 2: the line is indented with a tab'],
  ['clusters: [{ name: a, cluster: {} }]', '0: clusters[0].cluster.server is missing'],
])('names the file and the cause for %j', (content, cause) => {
  expect(() => load(content)).toThrow(cause);
});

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

test('applies HTTPS_PROXY to the API server', () => {
  const config = load(complete(1).replace('127.0.0.1', 'api.test'));
  applyProxyVariables(config, { HTTPS_PROXY: 'http://me:p%40ss@proxy.test:3128' });
  expect(config.getCurrentCluster()?.proxyUrl).toBe('http://me:p%40ss@proxy.test:3128');
});
