/** Says where `sops` looks for its rules. */

import { dirname, join } from 'node:path/posix';

/** The rules files that can apply in a directory of a repository. `sops` uses the first that exists, and no other. */
export function rulesFilesFor(folder: string): readonly string[] {
  const own = join(folder, '.sops.yaml');
  return folder === '' || dirname(folder) === folder ? [own] : [own, ...rulesFilesFor(dirname(folder))];
}
