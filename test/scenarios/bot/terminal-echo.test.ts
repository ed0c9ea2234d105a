/** Runs the CLI in a real terminal, which `script` from util-linux provides. */

import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { startWorld } from '../../../playground/world.ts';
import { readWriteArguments } from '../../../src/app/write/arguments.ts';
import { fingerprintOf } from '../../../src/changes/entry/fingerprint.ts';

const cli = `'${process.execPath}' '${join(import.meta.dirname, '../../../src/main.ts')}'`;

async function openTerminal(line: string, plugin?: string) {
  const world = await startWorld({});
  world.kubernetes.remove('ServiceAccount', 'chatelaine', 'chatelaine');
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
    world,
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

  test.each([
    'secret leaked media/jellyfin api-key',
    'secret set media/jellyfin api-key --own-login --yes',
    'secret new media/jellyfin --source TOKEN=enter --own-login --yes',
    'write kv/media/fresh token --after 0 --yes',
  ])('%s echoes nothing after its first output', async (words) => {
    const { shows, type, screen } = await openTerminal(`${cli} ${words}; echo 'has ended'`);
    await shows(/\w/);
    type('pasted-too-early');
    await shows(/\n> |has ended/);
    expect(screen()).not.toContain('pasted-too-early');
  });

  const ownLogin = '--own-login --yes --store-address http://vault.security.svc:8200';
  const thenRead = `; echo 'has ended'; read -r line; echo "The shell got $line."; cat`;

  test.each([
    [`secret rotate media/jellyfin api-key --no-restart ${ownLogin}`, 8],
    [`secret set media/jellyfin api-key --from-file kubeconfig --no-restart ${ownLogin}`, 8],
    ['write kv/media/jellyfin api-key --after 1 --from-file api-key=kubeconfig --yes', 7],
  ])('%s leaves the next command to the shell', async (words, version) => {
    const { world, shows, type, screen } = await openTerminal(`${cli} ${words}${thenRead}`);
    type('next');
    await shows(/has ended/);
    type('later');
    await shows(/The shell got \w+\./);
    expect(screen()).toContain('The shell got next.');
    expect(world.vault.read('media/jellyfin')?.version).toBe(version);
  });

  test('input that no question has read is reported at the end', async () => {
    const { shows, type, screen } = await openTerminal(
      `read -r _; ${cli} secret set media/nothing api-key ${ownLogin}; echo 'has ended'`,
    );
    type('start\rnext command');
    await shows(/has ended/);
    expect(screen()).toContain('discarded input');
  });

  test('write doesn’t take the next command for the value', async () => {
    const { world, shows, type, screen } = await openTerminal(
      `read -r words; ${cli} write $words; echo 'has ended'`,
    );
    const words = 'kv/media/fresh token --after 0';
    const { cluster_id: clusterId } = await (await fetch(`${world.vault.url}/v1/sys/seal-status`)).json();
    // With a fingerprint, no question comes before the prompt.
    const fingerprint = fingerprintOf(readWriteArguments(words.split(' ')).line, {
      clusterId,
      namespace: '',
      createdTime: () => undefined,
      uid: () => undefined,
    });
    type(`${words} --fingerprint ${fingerprint}\rnext command`);
    await shows(/\n> |has ended/);
    expect(screen()).toMatch(/discarded input.*token/s);
    type('the-real-value');
    await shows(/has ended/);
    expect(world.vault.read('media/fresh')?.data).toEqual({ token: 'the-real-value' });
  });

  test('new --yes doesn’t take the next command for the value', async () => {
    const { world, shows, type } = await openTerminal(
      `read -r _; ${cli} secret new fresh/app --source TOKEN=enter --checked --no-old-data ${ownLogin}; echo 'has ended'`,
    );
    world.kubernetes.put({
      apiVersion: 'external-secrets.io/v1',
      kind: 'ExternalSecret',
      metadata: { name: 'app', namespace: 'fresh' },
      spec: {
        secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
        data: [{ secretKey: 'TOKEN', remoteRef: { key: 'fresh/app', property: 'TOKEN' } }],
      },
    });
    type('start\rnext command');
    // No workload refers to the Secret, and --yes doesn't answer whether it exists.
    await shows(/discarded input.*2\. No, continue/s);
    type('2');
    await shows(/Enter TOKEN.*\n> /s);
    type('the-real-value');
    await expect
      .poll(() => world.vault.read('fresh/app')?.data, { timeout: 60_000 })
      .toEqual({ TOKEN: 'the-real-value' });
  });

  test('a login plugin can still ask its own question', async () => {
    const plugin = 'echo "Your name?" >&2; read name; echo "Hello, $name." >&2; exit 1';
    const { shows, type, screen } = await openTerminal(`${cli} secret leaked media/jellyfin api-key`, plugin);
    await shows(/Your name\?/);
    type('Jo');
    await shows(/Hello, .*\./);
    expect(screen()).toContain('Hello, Jo.');
  });
});
