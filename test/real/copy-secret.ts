/** Runs the command that copies a Secret into Vault, as an admin would. */

import { spawnSync } from 'node:child_process';
import { accessSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname } from 'node:path';
import type { RealCluster } from './servers/cluster.ts';
import { programPath } from './servers/locate.ts';

export async function runCopy(
  { vault, adminFile }: Pick<RealCluster, 'vault'> & { readonly adminFile: string },
  command: string,
  shell = 'bash',
) {
  // Without a kubeconfig, kubectl would try its default address.
  accessSync(adminFile);
  const programs = await Promise.all(['bao', 'kubectl'].map(programPath));
  const env = {
    PATH: [...programs.map(dirname), process.env['PATH']].join(delimiter),
    HOME: tmpdir(),
    KUBECONFIG: adminFile,
    BAO_ADDR: vault.address,
    BAO_TOKEN: vault.rootToken,
  };
  const { status, stdout, stderr } = spawnSync(shell, ['-c', command], { env, encoding: 'utf8' });
  return { status, output: stdout + stderr };
}
