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

/**
 * Returns the `given` files, else those in KUBECONFIG, else the usual one, written as in KUBECONFIG. Undefined if there
 * are none. As in kubectl, a mistyped KUBECONFIG doesn't lead to the default cluster.
 */
export function findKubeconfig(shell: UserShell, given: string | undefined): string | undefined {
  const { env } = shell;
  const named = given ?? (env['KUBECONFIG'] || undefined);
  if (named !== undefined)
    return named
      .split(delimiter)
      .flatMap((file) => (file === '' ? [] : resolveUserPath(shell, file)))
      .join(delimiter);
  const usual = join(env['HOME'] ?? homedir(), '.kube', 'config');
  return existsSync(usual) ? usual : undefined;
}
