/** Provides the versions of npm that users install the CLI with. */

import { execFile } from 'node:child_process';
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);

/** A version is only downloaded if the machine has no other of the same major version. */
const npmVersions = { 11: '11.21.3', 12: '12.2.3' };

export type NpmMajor = keyof typeof npmVersions;

export const npmMajors: readonly NpmMajor[] = [11, 12];

/** Returns the path of npm's script, which it downloads into `folder` if necessary. */
export async function findNpm(folder: string, major: NpmMajor): Promise<string> {
  const { npm_execpath: own, npm_config_npm_version: version } = process.env;
  if (own !== undefined && version?.startsWith(`${major}.`)) return own;
  return join(await downloadOnce(folder, `npm@${npmVersions[major]}`), 'bin/npm-cli.js');
}

const downloads = new Map<string, Promise<string>>();

function downloadOnce(folder: string, spec: string): Promise<string> {
  const directory = downloads.get(spec) ?? download(folder, spec);
  downloads.set(spec, directory);
  return directory;
}

/** Unpacks with tar, which is faster than `npm install`. */
async function download(folder: string, spec: string): Promise<string> {
  const cwd = await mkdtemp(join(folder, 'tool-'));
  const { stdout } = await run('npm', ['pack', '--loglevel=error', spec], { cwd });
  await run('tar', ['-xzf', stdout.trim()], { cwd });
  return join(cwd, 'package');
}
