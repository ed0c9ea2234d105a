import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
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

test('a value that Flux would substitute is refused', async () => {
  const { out, err } = await run('set cert-manager-secret api-token --from-file -', 'r7$$Qz\n');
  expect(out + err).toContain('substitute: disabled');
});

test('a value from standard input only leaves the process as ciphertext', async () => {
  const { out, err } = await run('set cert-manager-secret api-token --from-file -', 'piped-7f12-token\n');
  expect(out + err).toContain('waiting for approval');
  const { gitHost, transcript } = shell.world;
  expect(gitHost.pulls()).toHaveLength(1);
  expect(out + err + JSON.stringify(transcript)).not.toContain('piped-7f12');
});

test('several keys each get their own file', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'keys-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  await writeFile(join(directory, 'hosts'), 'git.example ssh-ed25519 AAAA');
  const { out } = await run(
    `set github-deploy-key --from-file identity=- --from-file known_hosts=${directory}/hosts`,
    'a-new-identity',
  );
  expect(out).toContain('waiting for approval');
  expect(JSON.stringify(shell.world.gitHost.pulls()[0])).toMatch(/identity.*known_hosts/);
});
