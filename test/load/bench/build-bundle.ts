import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Builds a checkout as its Dockerfile does, into a temporary directory that is removed when this process ends. */
export function buildBundle(checkout = join(import.meta.dirname, '../../..')): string {
  const folder = mkdtempSync(join(tmpdir(), 'chatelaine-bench-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  // The images of some earlier releases have a code cache.
  const scripts = ['scripts/build.ts', 'scripts/write-code-cache.ts'].filter((script) =>
    existsSync(join(checkout, script)),
  );
  for (const script of scripts)
    execFileSync(process.execPath, [script, folder], {
      cwd: checkout,
      stdio: ['ignore', 'ignore', 'inherit'],
    });
  return join(folder, 'chatelaine.js');
}
