/** Finds the kubeconfig of the person at the terminal. */

import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';

interface UserShell {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The user's directory, which can differ from this process's. */
  readonly folder: string;
}

/** Also expands `~`, because the path may come from a file that no shell has processed. */
export function resolveUserPath({ folder, env }: UserShell, file: string): string {
  return resolve(folder, file.replace(/^~(?=\/)/, env['HOME'] ?? homedir()));
}

/** Returns the `given` files, or else the usual ones that exist, written as in KUBECONFIG. Undefined if there are none. */
export function findKubeconfig(shell: UserShell, given: string | undefined): string | undefined {
  const { env } = shell;
  const resolveAll = (list: string): readonly string[] =>
    list.split(delimiter).flatMap((file) => (file === '' ? [] : resolveUserPath(shell, file)));
  if (given !== undefined) return resolveAll(given).join(delimiter);
  const named = resolveAll(env['KUBECONFIG'] ?? '').filter((file) => existsSync(file));
  if (named.length > 0) return named.join(delimiter);
  const usual = join(env['HOME'] ?? homedir(), '.kube', 'config');
  return existsSync(usual) ? usual : undefined;
}
