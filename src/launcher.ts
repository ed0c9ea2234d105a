/**
 * The `chatelaine` executable of the package and the image. It answers `--help` and `--version` without loading the
 * bundle, and switches to the Node.js from the `node` package if the running one is too old for the bundle.
 *
 * Old versions of Node.js must be able to run this file far enough to print an error. It therefore uses no top-level
 * await, and imports only what they provide.
 */

import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { version } from './version.ts';

/** The text of `chatelaine --help`. The build generates it from the command schemas. */
declare const OVERVIEW_HELP: string;

const minLauncherNode = 20;
const minBundleNode = 24;

function launch(args: readonly string[]): void {
  const running = Number.parseInt(process.versions.node, 10);
  const line = args.join(' ');
  if (running < minLauncherNode)
    fail(`Node.js ${minLauncherNode} or later is required, but this is ${process.versions.node}.`);
  else if (['--help', '-h', 'help'].includes(line)) print(OVERVIEW_HELP);
  else if (['--version', 'version'].includes(line)) print(`chatelaine ${version}\n`);
  else if (running < minBundleNode) runWithPackagedNode();
  else loadBundle(args[0] === 'playground');
}

function loadBundle(isPlayground: boolean): void {
  const entry = new URL('playground/main.js', import.meta.url);
  // The image has no playground. There, the main bundle reports that it is missing.
  if (isPlayground && existsSync(entry)) {
    process.argv.splice(2, 1);
    void import(entry.href);
  } else void import(new URL('main.js', import.meta.url).href);
}

/**
 * Runs this file again in a child process, with the Node.js from the `node` package. This process then exits with the
 * child's exit code or signal.
 */
function runWithPackagedNode(): void {
  const node = findPackagedNode();
  // npm 11 passes --allow-scripts on to the `npm install` that downloads the binary, which refuses it.
  const flags =
    '--include=optional --ignore-scripts=false. Add --allow-scripts=node only with npm 12 or later';
  const advice = `Install Node.js ${minBundleNode}, or reinstall Chatelaine with ${flags}.`;
  if (node === undefined) return fail(`npm did not install the Node.js that Chatelaine runs on. ${advice}`);
  const child = spawn(node, process.argv.slice(1), { stdio: 'inherit' });
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  for (const signal of signals) process.on(signal, () => child.kill(signal));
  child.on('error', () => fail(`Can't run ${node}. ${advice}`));
  child.on('exit', (code, signal) => {
    process.exitCode = code ?? 1;
    if (signal === null) return;
    process.removeAllListeners(signal);
    process.kill(process.pid, signal);
  });
}

/**
 * Returns the path of the Node.js binary from the `node` npm package, or undefined if it is missing or too old. It
 * can be missing because the package downloads it in an install script, which npm may have skipped.
 */
function findPackagedNode(): string | undefined {
  const require = createRequire(import.meta.url);
  try {
    const manifest = require.resolve('node/package.json');
    const { version: packaged, bin } = require(manifest) as { version: string; bin: { node: string } };
    const binary = join(dirname(manifest), bin.node);
    // Reject a binary that is too old for the bundle: it would also relaunch this file, in an endless loop.
    return Number.parseInt(packaged, 10) >= minBundleNode && existsSync(binary) ? binary : undefined;
  } catch {
    return undefined;
  }
}

function print(text: string): void {
  // Ignore EPIPE, because a program such as `head` may close the pipe early.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') process.exitCode = 1;
  });
  process.stdout.write(text);
}

function fail(message: string): void {
  process.stderr.write(`chatelaine: ${message}\n`);
  process.exitCode = 1;
}

launch(process.argv.slice(2));
