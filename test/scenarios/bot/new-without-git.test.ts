/** `secret new` in an installation that has no Git host. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { openShell, type Shell } from './run-terminal.ts';

let shell: Shell;
beforeAll(async () => {
  shell = await openShell({});
});
afterAll(() => shell.close());

function run(words: string, scope: object = { namespaces: ['*'] }) {
  const grants = [{ to: ['terminal'], may: ['propose'], ...scope }];
  return shell.run(['secret', 'new', ...words.split(' ')], { over: { git: undefined, grants } });
}

test('the CLI prints an ExternalSecret that can be pasted, and exits with 1', async () => {
  const { code, err } = await run('gaming/minecraft token');
  expect(code).toBe(1);
  expect(parse(err.split(/\n +\n/)[1] ?? '')).toMatchObject({
    metadata: { namespace: 'gaming', name: 'minecraft' },
    spec: { data: [{ secretKey: 'token', remoteRef: { key: 'kv/data/gaming/minecraft' } }] },
  });
});

test('JSON keeps its error code, and has the entries for an existing secret', async () => {
  const { out } = await run('media/jellyfin token --output json');
  const { result, snippet } = JSON.parse(out);
  expect(result).toMatchObject({ outcome: 'failed', error: { code: 'config-invalid' } });
  expect(parse(snippet.join('\n')).spec.data).toMatchObject([{ secretKey: 'token' }]);
});

test.each(['media/minecraft', 'media/jellyfin'])(
  'nothing is shown for %s without a grant for its path',
  async (name) => {
    const { err } = await run(`${name} token`, { namespaces: ['media'], paths: ['other/**'] });
    expect(err).toContain('no git section');
    expect(err).not.toContain('secretKey');
  },
);
