/** An owner's clone and shell, with the real git, sops, age and kubectl, and an API server. */

import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll } from 'vitest';
import { startControlPlane } from './servers/control-plane.ts';
import { programPath } from './servers/locate.ts';
import { openProcesses, type Processes } from './servers/processes.ts';

export const secretText = (name: string, stringData: object): string =>
  JSON.stringify({ apiVersion: 'v1', kind: 'Secret', metadata: { name, namespace: 'default' }, stringData });

/** Returns a function that creates a clone with these files. Nothing is committed yet. */
export function useOwnerShell() {
  let processes: Processes;
  let adminFile: string;
  beforeAll(async () => {
    processes = await openProcesses();
    ({ adminFile } = await startControlPlane(processes));
  });
  afterAll(() => processes?.stop());
  return async (files: Readonly<Record<string, string>>) => {
    const home = await mkdtemp(join(processes.folder, 'home-'));
    const clone = join(home, 'clone');
    const write = async (path: string, text: string): Promise<void> => {
      await mkdir(dirname(join(clone, path)), { recursive: true });
      await writeFile(join(clone, path), text);
    };
    const own = { '../.gitconfig': '[user]\nname = Ada\nemail = ada@example.org\n', ...files };
    for (const [path, text] of Object.entries(own)) await write(path, text);
    const programs = await Promise.all(['sops', 'age-keygen', 'kubectl'].map(programPath));
    const PATH = [...programs.map((each) => dirname(each)), process.env['PATH']].join(':');
    const env = { PATH, HOME: home, KUBECONFIG: adminFile, SOPS_DISABLE_VERSION_CHECK: '1' };
    const run = async (script: string, shell = 'bash'): Promise<string> =>
      (await promisify(execFile)(shell, ['-c', script], { cwd: clone, env })).stdout;
    await run('git init -qb main && git init -qb main --bare ~/origin && git remote add origin ~/origin');
    return { home, write, run };
  };
}
