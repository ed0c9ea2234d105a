/** Measures the README's way from a clone to the first green result, in a terminal and against the mock servers. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { homelab } from '../../../playground/vault/seed.ts';
import { startWorld } from '../../../playground/world.ts';
import { openShell } from '../../package/shell.ts';
import { deployReadmeApp } from '../../support/readme-app.ts';
import type { Row } from './report.ts';

const root = join(import.meta.dirname, '../../..');

export async function measureFirstUse(): Promise<readonly Row[]> {
  const readme = await readFile(join(root, 'README.md'), 'utf8');
  const [install] = /^npm ci && npm link.*/m.exec(readme) ?? [];
  const [rotate] = /(?<=^\$ )chatelaine secret rotate .*/m.exec(readme) ?? [];
  if (install === undefined || rotate === undefined) throw new Error('the README’s commands have changed');
  const folder = await mkdtemp(join(tmpdir(), 'chatelaine-bench-'));
  const world = await startWorld({ vaultSeed: homelab.map((each) => ({ ...each, custom: {} })) });
  try {
    const { kubernetes, vault } = world;
    kubernetes.remove('ServiceAccount', 'chatelaine', 'chatelaine');
    await deployReadmeApp(world);
    const login = { KUBECONFIG: join(folder, 'config'), VAULT_ADDR: vault.url, VAULT_TOKEN: vault.rootToken };
    await writeFile(login.KUBECONFIG, kubernetes.kubeconfig(kubernetes.adminToken));
    const shell = await openShell(folder, 11);
    const began = performance.now();
    await shell.run(`git clone --quiet 'file://${root}' .`);
    const cloned = performance.now();
    await shell.run(install);
    const installed = performance.now();
    const prompts = await agreeInTerminal(rotate, folder, {
      ...shell.env,
      ...login,
      XDG_CONFIG_HOME: folder,
    });
    const ended = performance.now();
    return [
      row('from the clone to the first green result', ended - began),
      row('  git clone, from this disk', cloned - began),
      row(`  ${install}, with npm’s cache`, installed - cloned),
      row(`  the rotation, with ${prompts} prompts and the settle time`, ended - installed),
    ];
  } finally {
    await Promise.all([world.close(), rm(folder, { recursive: true })]);
  }
}

function row(what: string, ms: number): Row {
  return { what, measured: `${(ms / 1000).toFixed(1)} s` };
}

/** Returns the number of prompts. Any other than a yes-or-no question stops the command. */
async function agreeInTerminal(command: string, cwd: string, env: NodeJS.ProcessEnv): Promise<number> {
  const child = spawn('script', ['--quiet', '--return', '--command', command, '/dev/null'], { cwd, env });
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (more: string) => {
    output += more;
    if (output.endsWith('\n> ')) child.stdin.write(/\[y\/N\]\s+> $/.test(output) ? 'y\r' : '\r');
  });
  const [code] = await once(child, 'close');
  if (code !== 0 || !output.includes('✓ Rotated')) throw new Error(`the rotation failed:\n${output}`);
  return output.split('\n> ').length - 1;
}
