/**
 * The `prepare` script, which npm runs after `npm ci`, before `npm pack`, and when it installs from a Git URL. It
 * builds dist/. This file is JavaScript so that an old Node.js can run it far enough to print an error.
 */

import { spawnSync } from 'node:child_process';
import { existsSync, lstatSync, mkdirSync, readFileSync, realpathSync, unlinkSync } from 'node:fs';
import { basename, join } from 'node:path';

const { env } = process;

/**
 * Works around `npm install --global GIT_URL` in npm 10 and 11. npm clones the repository into its cache and runs a
 * second `npm install` there. That inner command inherits `--global`, so instead of installing the dependencies, it
 * creates a symlink from the global package directory to the clone. The outer command would then extract the package
 * through the symlink into the clone, and delete it together with the clone.
 *
 * Replaces that symlink with an empty directory.
 */
function removeLinkToTemporaryClone() {
  if (!basename(process.cwd()).startsWith('git-clone')) return;
  const modules = process.platform === 'win32' ? 'node_modules' : 'lib/node_modules';
  const link = join(env.npm_config_global_prefix ?? '', modules, 'chatelaine');
  if (!lstatSync(link, { throwIfNoEntry: false })?.isSymbolicLink()) return;
  if (!existsSync(link) || realpathSync(link) !== realpathSync('.')) return;
  unlinkSync(link);
  mkdirSync(link);
}

/**
 * Runs Node.js and returns its exit code. Its output goes to standard error, so that the standard output of `npm
 * pack` has only the name of the tarball.
 */
function runNode(args, extraEnv = {}) {
  const options = { stdio: ['ignore', 2, 2], env: { ...env, ...extraEnv } };
  return spawnSync(process.execPath, args, options).status ?? 1;
}

/**
 * Installs the build tools with `npm ci`. That command runs this script again, and the second run does the build. The
 * flags override the settings inherited from the outer npm.
 */
function installAndBuild() {
  const flags = ['--global=false', '--location=project', '--include=dev', '--include=optional', '--no-audit'];
  // Unset an inherited --allow-scripts, which npm accepts only for global installations. This installation is local,
  // so `allowScripts` in package.json applies instead.
  const extraEnv = { CHATELAINE_PREPARING: 'true', npm_config_allow_scripts: undefined };
  return runNode([env.npm_execpath, 'ci', ...flags], extraEnv);
}

function prepare() {
  // Do nothing during the inner `npm install` that npm runs in its temporary Git clone. npm runs this script again
  // afterwards.
  if (env._PACOTE_NO_PREPARE_ !== undefined && env.CHATELAINE_PREPARING === undefined) return 0;
  const minNode = JSON.parse(readFileSync('package.json', 'utf8')).engines.node.replace('>=', '');
  if (process.versions.node.localeCompare(minNode, 'en', { numeric: true }) < 0)
    return fail(`Chatelaine requires Node.js ${minNode} or later, but this is ${process.versions.node}.`);
  removeLinkToTemporaryClone();
  if (existsSync('node_modules/esbuild')) return runNode(['scripts/build.ts', '--playground']);
  if (env.CHATELAINE_PREPARING === undefined && env.npm_command !== 'ci') return installAndBuild();
  return fail('Building Chatelaine requires esbuild. Run `npm ci --include=dev --include=optional`.');
}

function fail(message) {
  console.error(message);
  return 1;
}

process.exitCode = prepare();
