import { afterAll, beforeAll, expect, test } from 'vitest';
import { openShell, type Shell } from './run-terminal.ts';

/* Tests SOPS files in the CLI, which has no cache, no one-time page and no pod that keeps running. */

let shell: Shell;

beforeAll(async () => {
  shell = await openShell({
    configuration: {
      grants: [{ to: ['terminal'], may: ['read', 'rotate', 'set', 'propose'], namespaces: ['*'] }],
    },
  });
});

afterAll(() => shell.close());

const run = (line: string, input?: string) => shell.run(`secret ${line}`.split(' '), { input });

test('the JSON of `uses` has the file', async () => {
  const { out } = await run('uses github-deploy-key --json');
  expect(JSON.parse(out).result).toMatchObject({ bootstrapSecrets: [{ keys: ['identity', 'known_hosts'] }] });
});

test('a value from standard input only leaves the process as ciphertext', async () => {
  const { out, err } = await run('set cert-manager-secret api-token --from-file -', 'piped-7f12-token\n');
  expect(out + err).toContain('waiting for approval');
  const { gitHost, transcript } = shell.world;
  expect(gitHost.pulls()).toHaveLength(1);
  expect(out + err + JSON.stringify(transcript)).not.toContain('piped-7f12');
});
