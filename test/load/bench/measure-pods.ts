/** Runs the benchmarks on real pods in the sandbox of their cluster. */

import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { whyNoPods } from '../../real/servers/pods/requirements.ts';
import { runWithPods } from '../../real/servers/pods/sandbox.ts';
import type { Row } from './report.ts';

export async function measurePods(
  group: 'rotation' | 'rollback' | 'issuer' | 'logins' | 'replace' | 'first-values',
): Promise<readonly Row[]> {
  const reason = await whyNoPods();
  if (reason) throw new Error(reason);
  const folder = await mkdtemp(join(tmpdir(), 'chatelaine-bench-'));
  try {
    const rows = join(folder, 'rows.json');
    const code = await runWithPods([
      process.execPath,
      join(import.meta.dirname, 'pods', 'main.ts'),
      rows,
      group,
    ]);
    if (code !== 0) throw new Error(`the benchmark on real pods ended with exit code ${code}`);
    return JSON.parse(await readFile(rows, 'utf8'));
  } finally {
    await rm(folder, { recursive: true });
  }
}
