import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { loadKubeConfig } from '../../../src/clients/kubernetes/kubeconfig.ts';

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
