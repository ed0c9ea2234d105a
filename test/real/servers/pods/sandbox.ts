/** Runs a command beside a cluster with real pods, in private namespaces. */

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { smokeServers } from '../targets.ts';
import { namespaces } from './requirements.ts';
import { installRuntime } from './runtime.ts';

const inside = join(import.meta.dirname, 'inside.ts');

/** Like `runWithPods`, but with HashiCorp Vault, and without the servers that only some scenarios need. */
export async function runWithSmokePods(command: readonly string[]): Promise<number> {
  return runInSandbox(smokeServers, [inside, 'hashicorp', ...command]);
}

/** Starts the cluster, runs the command, and returns its exit code. */
export async function runWithPods(command: readonly string[]): Promise<number> {
  const servers = [
    'kubernetes',
    'kubectl',
    'helm',
    'openbao',
    'hashicorp-vault',
    'external-secrets',
    'argo-cd',
    'argo-cd-crds',
    'cloudnative-pg',
    'garage',
    'gitea',
    'flux',
    'sops',
    'age',
    'rabbitmq',
    'valkey',
    'seaweedfs',
    'minio',
  ];
  return runInSandbox(servers, [inside, 'openbao', ...command]);
}

/**
 * Installs what is missing, and runs a Node.js script in new namespaces. The script must call `isolate` first. When the
 * first process of a PID namespace ends, the kernel kills all others, and their mounts and network go with them.
 */
export async function runInSandbox(servers: readonly string[], script: readonly string[]): Promise<number> {
  execFileSync(process.execPath, [join(import.meta.dirname, '..', 'build.ts'), ...servers], {
    stdio: 'inherit',
  });
  await installRuntime();
  // The kernel kills `unshare` when this process dies, and the first process when `unshare` dies.
  const unshare = ['--pdeathsig', 'KILL', 'unshare', ...namespaces, '--kill-child'];
  // The first process is a shell, because it has to reap orphans, and Node.js doesn't.
  const first = ['sh', '-c', '"$@"; exit $?', 'sandbox'];
  const [code] = await once(
    spawn('setpriv', [...unshare, ...first, process.execPath, ...script], { stdio: 'inherit' }),
    'exit',
  );
  return code ?? 1;
}
