/** A Vitest reporter that lists the real servers that a test run used. */

import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Reporter, TestModule, Vitest } from 'vitest/node';
import { isBuilt } from '../real/servers/cache.ts';
import { condaFolder, isInstalled } from '../real/servers/conda.ts';
import { usedVariable } from '../real/servers/locate.ts';
import { type Program, type Target, targets } from '../real/servers/targets.ts';

/** Prints nothing unless the run includes tests on real servers. */
export default class ServersReporter implements Reporter {
  #folder: string | undefined;

  onInit(vitest: Vitest): void {
    if (!vitest.projects.some(({ name }) => name === 'real')) return;
    // Workers inherit this variable, and append the name of each program they start to the file.
    this.#folder = mkdtempSync(join(tmpdir(), 'chatelaine-used-'));
    process.env[usedVariable] = join(this.#folder, 'used');
  }

  // This must be synchronous: reporters run concurrently, and the plain reporter's line has to come last.
  onTestRunEnd(modules: readonly TestModule[]): void {
    const used = this.#readUsed();
    const real = modules.filter((module) => module.project.name === 'real');
    if (real.length === 0) return;
    console.log('\nReal servers used:');
    for (const target of targets) {
      for (const program of target.programs.filter(({ name }) => used.has(name))) {
        console.log(`  ${describeProgram(target, program)}`);
      }
    }
    const built = targets.flatMap(({ programs }) => programs.map(({ name }) => name));
    for (const line of [...used].filter((name) => !built.includes(name))) console.log(`  ${line}`);
    if (used.size === 0) console.log('  none');
  }

  #readUsed(): ReadonlySet<string> {
    const folder = this.#folder;
    if (folder === undefined) return new Set();
    try {
      return new Set(readFileSync(join(folder, 'used'), 'utf8').trim().split('\n'));
    } catch {
      return new Set();
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  }
}

/** Such as "etcd 3.6.4, built into the cache". Checks the locations in the same order as `find` in locate.ts. */
function describeProgram(target: Target, program: Program): string {
  const { name, variable, version = target.version } = program;
  const named = process.env[variable];
  if (named) return `${name} ${askVersion(named, program)}, named by ${variable}`;
  if (isInstalled(target)) {
    return `${name} ${askVersion(join(condaFolder(target), 'bin', name), program)}, from conda-forge`;
  }
  if (isBuilt(target)) return `${name} ${version}, built into the cache`;
  return `${name} ${askVersion(name, program)}, from the PATH`;
}

function askVersion(path: string, { says }: Program): string {
  const unknown = 'of an unknown version';
  if (says === undefined) return unknown;
  try {
    const said = execFileSync(path, says.args, { timeout: 5000, encoding: 'utf8', stdio: 'pipe' });
    return /\d+\.\d+\.\d+/.exec(said)?.[0] ?? unknown;
  } catch {
    return unknown;
  }
}
