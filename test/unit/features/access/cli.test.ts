import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readLeaseArguments, runLease } from '../../../../src/features/access/cli.ts';

const id = 'database/readonly/kim/7f3a9c2e';
const fetch = readLeaseArguments(['fetch', id]) ?? expect.fail('fetch was refused');

test.each([
  '',
  'fetch',
  `deny ${id}`,
  `approve ${id}`,
  `approve ${id} --for 0m`,
  `approve ${id} --for 1h;`,
  `approve ${id} --for 1h --dry-run`,
  `fetch ${id} --for 1h`,
  `fetch ${id}/more`,
  'fetch database/../kim/1',
  'fetch database/readonly/$USER/1',
])('refuses "%s"', (line) => {
  expect(readLeaseArguments(line.split(' '))).toBeUndefined();
});

test('says so if no Vault CLI is installed', () => {
  expect(() => runLease(fetch, {}, false)).toThrow('neither vault nor bao');
});

test.each([
  ['opens a shell with the temporary token', 'echo temporary', 0, 'temporary\n'],
  ['opens no shell if Vault refuses', 'exit 2', 1, ''],
])('fetch %s', (_what, vault, code, seen) => {
  const HOME = mkdtempSync(join(tmpdir(), 'chatelaine-lease-'));
  onTestFinished(() => rmSync(HOME, { recursive: true }));
  writeFileSync(join(HOME, 'seen'), '');
  // Keeps the command's output out of the test report.
  const sh = 'exec /bin/sh "$@" >/dev/null';
  for (const [name, script] of Object.entries({ vault, sh, shell: 'echo "$VAULT_TOKEN" >~/seen; exit 7' }))
    writeFileSync(join(HOME, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  expect(
    runLease(fetch, { HOME, PATH: `${HOME}:/bin`, SHELL: join(HOME, 'shell'), VAULT_TOKEN: 'own' }, true),
  ).toBe(code);
  expect(readFileSync(join(HOME, 'seen'), 'utf8')).toBe(seen);
});
