/** Builds the release that the test upgrades from. */
import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildBundle } from '../../../load/bench/build-bundle.ts';

const repositoryRoot = join(import.meta.dirname, '../../../..');

/** Builds a commit with the libraries of this checkout, and returns the path of its `chatelaine.js`. */
export function buildCommit(commit: string): string {
  const checkout = mkdtempSync(join(tmpdir(), 'chatelaine-previous-'));
  try {
    const input = execFileSync('git', ['archive', commit, 'package.json', 'src', 'commands', 'scripts'], {
      cwd: repositoryRoot,
      maxBuffer: 2 ** 30,
    });
    execFileSync('tar', ['-x', '-C', checkout], { input });
    symlinkSync(join(repositoryRoot, 'node_modules'), join(checkout, 'node_modules'));
    // The bundler's settings name the libraries' own dependencies, so they must match the libraries.
    copyFileSync(join(repositoryRoot, 'scripts/bundle.ts'), join(checkout, 'scripts/bundle.ts'));
    return buildBundle(checkout);
  } finally {
    rmSync(checkout, { recursive: true });
  }
}
