/** Runs the commands of docs/runbooks/restore.md. */

import { execFile } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import type { RaftVault, Replica } from './servers/raft-vault.ts';

interface Restore {
  readonly lost: RaftVault;
  /** The empty nodes to restore into. */
  readonly nodes: readonly [Replica, Replica, Replica];
  readonly snapshot: string;
  /** The working directory. */
  readonly folder: string;
  /** What the admin enters at the prompt of `login`. */
  readonly password?: string;
}

export function readRestoreRunbook(): Promise<string> {
  return readFile(join(import.meta.dirname, '../../docs/runbooks/restore.md'), 'utf8');
}

/** The usual path. A variant's commands are in a table, or in a block without a language. */
export function shellBlocksOf(text: string): readonly string[] {
  return [...text.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, block = '']) => block);
}

/** Returns the section whose heading starts like this. */
export function sectionOf(page: string, heading: string): string {
  return page.split(/^## /m).find((each) => each.startsWith(heading)) ?? expect.fail(`no section ${heading}`);
}

/** Runs the page's shell blocks that need only Vault, in order, and returns their output. */
export async function followRestoreRunbook(
  { lost, nodes, snapshot, folder, password }: Restore,
  page: string,
): Promise<string> {
  const script = shellBlocksOf(page)
    .filter((block) => !/kubectl|recover-values/.test(block))
    .join('\n');
  const env = {
    PATH: process.env['PATH'] ?? '',
    HOME: folder,
    CLI: await writeCliWrapper(lost, folder, password),
    VAULT_0: nodes[0].address,
    VAULT_1: nodes[1].address,
    VAULT_2: nodes[2].address,
    JOIN_URL: nodes[0].address,
    SNAPSHOT: snapshot,
    ADMIN_TOKEN: lost.rootToken,
  };
  return (await promisify(execFile)('sh', ['-euc', script], { env, cwd: folder })).stdout;
}

/**
 * Wraps the real CLI to play the admin and the key holders. `operator unseal` gets the key in throwaway.json while that file exists,
 * and the lost cluster's keys afterwards.
 */
async function writeCliWrapper(lost: RaftVault, folder: string, password = ''): Promise<string> {
  const [keys, wrapper] = [join(folder, 'unseal-keys'), join(folder, 'cli')];
  await writeFile(keys, `${lost.shares.slice(0, lost.threshold).join('\n')}\n`, { mode: 0o600 });
  const program = `#!/bin/sh
real=${lost.program}
[ "$1" != login ] || exec "$real" "$@" password=${password}
[ "$1 $2" = "operator unseal" ] || exec "$real" "$@"
if [ -f throwaway.json ]; then
  tr -d ' \\n' < throwaway.json | sed 's/.*"unseal_keys_b64":\\["\\([^"]*\\)".*/\\1\\n/'
else
  cat ${keys}
fi | while read -r key; do
  until printf %s "$key" | "$real" write "$3" sys/unseal key=- > /dev/null; do sleep 1; done
done
`;
  await writeFile(wrapper, program, { mode: 0o755 });
  return wrapper;
}
