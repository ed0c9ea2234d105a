/** Checks whether this machine can run real pods. */

import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { isInstalled } from '../conda.ts';
import { onPath, targetNamed } from '../locate.ts';
import { runtimeFolder } from './runtime.ts';

/** The options of `unshare` that create the sandbox. */
export const namespaces = ['--mount', '--net', '--pid', '--uts', '--ipc', '--fork', '--mount-proc'];

/** Returns the reason why this machine can't run real pods, or false. */
export async function whyNoPods(): Promise<string | false> {
  if (process.platform !== 'linux') return 'real pods need Linux';
  if (process.getuid?.() !== 0) return 'real pods need root';
  const installers = existsSync(runtimeFolder()) ? [] : ['apt-get', 'dpkg-deb'];
  for (const program of ['unshare', 'setpriv', 'mount', 'ip', 'tar', 'ldd', ...installers]) {
    if (!(await onPath(program))) return `real pods need \`${program}\`, which is not on the PATH`;
  }
  if (!isInstalled(targetNamed('kubernetes')) && !(await onPath('micromamba'))) {
    return 'real pods need micromamba, because the kubelet comes from conda-forge';
  }
  // Root in an unprivileged container can't do this.
  const bridge = ['ip', 'link', 'add', 'probe', 'type', 'bridge'];
  const { status, stderr } = spawnSync('unshare', [...namespaces, ...bridge], { encoding: 'utf8' });
  return status !== 0 && `real pods need permission to create namespaces and a bridge: ${stderr.trim()}`;
}
