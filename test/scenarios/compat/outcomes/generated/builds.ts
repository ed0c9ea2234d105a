/* Finds or builds the bundles to compare. */
import { execFileSync, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import type { RunWorker } from '../../../../../playground/kubernetes/worker/pod.ts';
import { buildBundle } from '../../../../load/bench/build-bundle.ts';
import { repositoryRoot } from '../../support/releases.ts';
import type { Program } from '../../support/terminal.ts';

export interface Build extends Program {
  readonly version: string;
  /** A hash of its code. */
  readonly digest: string;
}

export const cacheDirectory = join(repositoryRoot, '.cache', 'compare');

/** `source` is a built `chatelaine.js`, a checkout with its node_modules, or a Git revision. */
export function openBuild(source: string): Build {
  const program = findProgram(source);
  const directory = dirname(program);
  const files = readdirSync(directory).filter((file) => file.endsWith('.js'));
  const printed = execFileSync(process.execPath, [program, '--version'], { encoding: 'utf8' });
  return {
    program,
    env: { NODE_COMPILE_CACHE: join(cacheDirectory, 'node') },
    version: printed.trim().replace('chatelaine ', ''),
    digest: digestOf(files.map((file) => join(directory, file))),
  };
}

export function digestOf(files: readonly string[]): string {
  const hash = createHash('sha256');
  for (const file of files.toSorted()) hash.update(readFileSync(file));
  return hash.digest('hex');
}

function findProgram(source: string): string {
  if (!existsSync(source)) return buildRevision(source);
  return statSync(source).isDirectory() ? buildBundle(resolve(source)) : resolve(source);
}

/** Builds a revision once, with the libraries of this checkout. */
function buildRevision(revision: string): string {
  const git = (...args: readonly string[]): Buffer =>
    execFileSync('git', args, { cwd: repositoryRoot, maxBuffer: 2 ** 30 });
  const commit = git('rev-parse', '--verify', '--end-of-options', `${revision}^{commit}`).toString().trim();
  const directory = join(cacheDirectory, commit);
  if (!existsSync(directory)) {
    mkdirSync(cacheDirectory, { recursive: true });
    const checkout = mkdtempSync(join(cacheDirectory, 'checkout-'));
    try {
      const input = git('archive', commit, 'package.json', 'src', 'commands', 'scripts');
      execFileSync('tar', ['-x', '-C', checkout], { input });
      symlinkSync(join(repositoryRoot, 'node_modules'), join(checkout, 'node_modules'));
      cpSync(dirname(buildBundle(checkout)), join(checkout, 'built'), { recursive: true });
      renameSync(join(checkout, 'built'), directory);
    } finally {
      rmSync(checkout, { recursive: true });
    }
  }
  return join(directory, 'chatelaine.js');
}

/** Sends the worker's termination message to stderr. Only a container has the file that it is meant for. */
const redirectReport = `data:text/javascript,${encodeURIComponent(`
  import fs from 'node:fs';
  import { syncBuiltinESMExports } from 'node:module';
  const write = fs.writeFileSync;
  fs.writeFileSync = (file, ...rest) => write(file === '/dev/termination-log' ? 2 : file, ...rest);
  syncBuiltinESMExports();
`)}`;

/** Runs the build's own worker for the Jobs of a mock cluster. */
export function workerOf({ program, env: own }: Build): RunWorker {
  return async ({ args, env, report }) => {
    const worker = join(dirname(program), 'worker.js');
    const child = spawn(process.execPath, ['--no-warnings', '--import', redirectReport, worker, ...args], {
      env: { ...own, ...env },
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    const [message] = await Promise.all([text(child.stderr), once(child, 'close')]);
    if (message !== '') report?.(message);
    return child.exitCode ?? 1;
  };
}
