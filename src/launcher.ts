/**
 * The `chatelaine` executable of the package and the image. It answers `--help` and `--version` without loading the
 * bundle.
 *
 * Old versions of Node.js must be able to run this file far enough to print an error. It therefore uses no top-level
 * await, and imports only what they provide.
 */

import { existsSync } from 'node:fs';
import { minNode, version } from './version.ts';

/** The text of `chatelaine --help`. The build generates it from the command schemas. */
declare const OVERVIEW_HELP: string;

function launch(args: readonly string[]): void {
  const line = args.join(' ');
  if (process.versions.node.localeCompare(minNode, 'en', { numeric: true }) < 0)
    fail(`Node.js ${minNode} or later is required, but this is ${process.versions.node}.`);
  else if (['--help', '-h', 'help'].includes(line)) print(OVERVIEW_HELP);
  else if (['--version', 'version'].includes(line)) print(`chatelaine ${version}\n`);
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
