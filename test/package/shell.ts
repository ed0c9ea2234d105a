/** A user's shell with a given npm, in which global packages go to a temporary directory. */

import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, symlink } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { findNpm, type NpmMajor } from './toolchain.ts';

export interface Shell {
  readonly env: NodeJS.ProcessEnv;
  /** The directory of the globally installed package. */
  readonly installed: string;
  /** Runs a script, by default in a directory that starts empty. Rejects if it fails. */
  run(script: string, cwd?: string): Promise<{ readonly stdout: string; readonly stderr: string }>;
}

/** Leaves out what `npm run` adds to the environment. */
const fromNpmRun =
  /^(?:npm_(?:package|lifecycle|config_(?:local_prefix|global_prefix|prefix|strict))|INIT_CWD)/;
const path = (process.env['PATH'] ?? '').split(delimiter).filter((each) => !each.includes('node_modules'));
const ownAccess = /^(?:VAULT|BAO)_/;
const inherited = Object.entries(process.env).filter(
  ([name]) => !fromNpmRun.test(name) && !ownAccess.test(name),
);

/** Creates the shell's directories in `folder`. */
export async function openShell(folder: string, npm: NpmMajor): Promise<Shell> {
  const prefix = await mkdtemp(join(folder, 'user-'));
  for (const name of ['bin', 'lib', 'work']) await mkdir(join(prefix, name));
  await symlink(process.execPath, join(prefix, 'bin/node'));
  await symlink(await findNpm(folder, npm), join(prefix, 'bin/npm'));
  const env = {
    ...Object.fromEntries(inherited),
    // Without a configuration, the CLI would use the developer's own cluster.
    KUBECONFIG: '/dev/null',
    PATH: [join(prefix, 'bin'), ...path].join(delimiter),
    npm_config_prefix: prefix,
    npm_config_prefer_offline: 'true',
    npm_config_audit: 'false',
    npm_config_update_notifier: 'false',
  };
  return {
    env,
    installed: join(prefix, 'lib/node_modules/chatelaine'),
    run: (script, cwd = join(prefix, 'work')) => promisify(execFile)('sh', ['-ec', script], { cwd, env }),
  };
}
