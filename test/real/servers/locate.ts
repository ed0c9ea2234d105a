/** Locates the programs and files of the real servers. */

import { execFile } from 'node:child_process';
import { appendFileSync, existsSync } from 'node:fs';
import { access, constants } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { cacheFolder, isBuilt } from './cache.ts';
import { condaFolder, isInstalled } from './conda.ts';
import { type Program, type Target, targets } from './targets.ts';

const run = promisify(execFile);

/** This variable names a file that lists each program used, one per line, for the test run's summary. */
export const usedVariable = 'CHATELAINE_TEST_USED';

/** A program's path and origin. */
export interface Found {
  readonly path: string;
  readonly by: 'environment' | 'conda' | 'cache' | 'path';
}

/**
 * Finds a program, trying in order: its environment variable, conda-forge, the Go build, and a supported version on
 * the PATH. Returns undefined if it has to be built. Throws if the variable names a file that isn't executable,
 * rather than silently using another program.
 */
export async function find(target: Target, program: Program): Promise<Found | undefined> {
  const named = process.env[program.variable];
  if (named) {
    if (await isExecutable(named)) return { path: named, by: 'environment' };
    throw new Error(`${program.variable} names ${named}, which is not a program that can be run`);
  }
  if (isInstalled(target)) return { path: join(condaFolder(target), 'bin', program.name), by: 'conda' };
  if (isBuilt(target)) return { path: join(cacheFolder(target), 'bin', program.name), by: 'cache' };
  const installed = await findOnPath(program);
  return installed === undefined ? undefined : { path: installed, by: 'path' };
}

/** The path of a program by its name. Throws when it is neither built nor installed. */
export async function programPath(name: string): Promise<string> {
  const target = targets.find(({ programs }) => programs.some((each) => each.name === name));
  const program = target?.programs.find((each) => each.name === name);
  if (!target || !program) throw new Error(`no target builds a program called ${name}`);
  const found = await find(target, program);
  if (!found && target.module === undefined) throw new Error(needsConda(target));
  if (!found) {
    throw new Error(
      `${name} is not built yet: run \`npm run servers\` first, or name one in ${program.variable}`,
    );
  }
  noteUse(name);
  return found.path;
}

/** Adds an entry to the run's summary: the name of a target's program, or a full description of any other program. */
export function noteUse(what: string): void {
  const used = process.env[usedVariable];
  if (used) appendFileSync(used, `${what}\n`);
}

/** The directory with a target's files, such as its CRDs. The environment variable takes precedence over the cache. */
export function filesOf(name: string): string {
  return namedFiles(name) ?? cacheFolder(targetNamed(name));
}

/** The folder in a target's `…_FILES` variable, if the variable is set. */
export function namedFiles(name: string): string | undefined {
  const { filesVariable } = targetNamed(name);
  return (filesVariable && process.env[filesVariable]) || undefined;
}

export function targetNamed(name: string): Target {
  const target = targets.find((each) => each.name === name);
  if (!target) throw new Error(`no target is called ${name}`);
  return target;
}

/**
 * Returns the reason why a server is unavailable on this machine, or false. `context.skip` shows the reason in the
 * summary. A server that just hasn't been built is not skipped: starting it fails with instructions.
 */
export async function whyNot(name: string): Promise<string | false> {
  const target = targetNamed(name);
  const found = await Promise.all(target.programs.map((program) => find(target, program)));
  if (found.every((each) => each !== undefined)) return false;
  if (target.module === undefined) return (await onPath('micromamba')) ? false : needsConda(target);
  if (!target.cgo || (await hasCompiler())) return false;
  return `${name} ${target.version} is not built: it requires a C compiler, and none was found`;
}

/** Explains how to get a target that has no Go build. */
export function needsConda({ name, version, programs }: Target): string {
  const variables = programs.map(({ variable }) => variable).join(', ');
  return `${name} ${version} is not installed, and has no Go build. Run \`npm run servers\` with micromamba on the PATH, or set ${variables}`;
}

/** Whether there is a C compiler, by the names that Go looks for. */
export async function hasCompiler(): Promise<boolean> {
  const names = process.env['CC'] ? [process.env['CC'].split(' ')[0] ?? ''] : ['gcc', 'clang', 'cc'];
  const found = await Promise.all(names.map((name) => isExecutable(name).then((is) => is || onPath(name))));
  return found.includes(true);
}

/** Whether a program with this name is on the PATH. */
export async function onPath(name: string): Promise<boolean> {
  const all = foldersOnPath().map((folder) => isExecutable(join(folder, name)));
  return (await Promise.all(all)).includes(true);
}

async function findOnPath(program: Program): Promise<string | undefined> {
  if (!program.says) return undefined;
  for (const folder of foldersOnPath()) {
    const path = join(folder, program.name);
    if ((await isExecutable(path)) && (await saysVersion(path, program.says))) return path;
  }
  return undefined;
}

/** Finds a program that comes from the system's packages. */
export function installedProgram(name: string): string | undefined {
  return [...foldersOnPath(), '/usr/sbin'].map((folder) => join(folder, name)).find(existsSync);
}

export function foldersOnPath(): readonly string[] {
  return (process.env['PATH'] ?? '').split(delimiter).filter((folder) => folder !== '');
}

async function saysVersion(path: string, says: NonNullable<Program['says']>): Promise<boolean> {
  const { stdout } = await run(path, says.args, { timeout: 5000 }).catch(() => ({ stdout: '' }));
  return says.version.test(stdout);
}

async function isExecutable(path: string): Promise<boolean> {
  return access(path, constants.X_OK).then(
    () => true,
    () => false,
  );
}
