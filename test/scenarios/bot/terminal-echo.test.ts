/** Runs the CLI in a real terminal, which `script` from util-linux provides. */

import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { startWorld } from '../../../playground/world.ts';

const cli = `'${process.execPath}' '${join(import.meta.dirname, '../../../src/main.ts')}'`;

async function openTerminal(line: string, plugin?: string) {
  const world = await startWorld({});
  const home = mkdtempSync(join(tmpdir(), 'chatelaine-echo-'));
  const kubeconfig = parse(world.kubernetes.kubeconfig(world.kubernetes.adminToken));
  if (plugin) kubeconfig.users[0].user = { exec: { command: 'sh', args: ['-c', plugin] } };
  writeFileSync(join(home, 'kubeconfig'), JSON.stringify(kubeconfig));
  const login = { VAULT_ADDR: world.vault.url, VAULT_TOKEN: world.vault.rootToken, KUBECONFIG: 'kubeconfig' };
  const child = spawn('script', ['-qc', line, '/dev/null'], {
    cwd: home,
    env: { ...login, PATH: process.env['PATH'], HOME: home, SHELL: '/bin/bash', NO_COLOR: '1' },
  });
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await world.close();
    rmSync(home, { recursive: true });
  });
  let screen = '';
  child.stdout.on('data', (chunk) => (screen += chunk));
  return {
    screen: () => screen,
    type: (text: string) => child.stdin.write(`${text}\r`),
    shows: (text: RegExp) => expect.poll(() => screen, { timeout: 60_000, interval: 1 }).toMatch(text),
  };
}

describe.runIf(process.platform === 'linux')('in a terminal', { timeout: 120_000 }, () => {
  test('a background job exits with its error', async () => {
    const { shows, screen } = await openTerminal(`set -m; ${cli} write kv/a & wait $!; echo "code $?."`);
    await shows(/code \d+\./);
    expect(screen()).toContain('code 2.');
  });

  test.each(['leaked media/jellyfin api-key', 'set media/jellyfin api-key --own-login --yes'])(
    '%s echoes nothing after its first output',
    async (words) => {
      const { shows, type, screen } = await openTerminal(`${cli} secret ${words}; echo 'has ended'`);
      await shows(/\w/);
      type('pasted-too-early');
      await shows(/\n> |has ended/);
      expect(screen()).not.toContain('pasted-too-early');
    },
  );

  test('a login plugin can still ask its own question', async () => {
    const plugin = 'echo "Your name?" >&2; read name; echo "Hello, $name." >&2; exit 1';
    const { shows, type, screen } = await openTerminal(`${cli} secret leaked media/jellyfin api-key`, plugin);
    await shows(/Your name\?/);
    type('Jo');
    await shows(/Hello, .*\./);
    expect(screen()).toContain('Hello, Jo.');
  });
});
