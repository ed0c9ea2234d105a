/** Asks Git which files have changed. */

import { execFileSync } from 'node:child_process';

/** Includes uncommitted and untracked files, and both names of a renamed one. Throws if the revision is unknown. */
export function changedSince(revision: string, cwd: string): readonly string[] {
  const git = (...args: string[]): readonly string[] =>
    execFileSync('git', args, { cwd, encoding: 'utf8', stdio: 'pipe', maxBuffer: 2 ** 26 })
      .split('\0')
      .filter((file) => file !== '');
  try {
    return [
      ...git('diff', '-z', '--name-only', '--no-renames', '--end-of-options', `${revision}^{commit}`, '--'),
      ...git('ls-files', '-z', '--others', '--exclude-standard'),
    ];
  } catch (error) {
    throw new Error(`Can't list the changes since '${revision}'. Name a commit that this clone has.`, {
      cause: error,
    });
  }
}
