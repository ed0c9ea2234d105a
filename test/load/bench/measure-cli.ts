/** Compares the startup time of `--help` and `--version` with that of an empty Node script. */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { milliseconds, type Row } from './report.ts';
import { median } from './statistics.ts';

export function timeProcess(args: readonly string[]): number {
  const started = performance.now();
  execFileSync(process.execPath, args, { stdio: 'ignore' });
  return performance.now() - started;
}

export async function measureCli(program: string): Promise<readonly Row[]> {
  const empty = join(dirname(program), 'empty.js');
  writeFileSync(empty, '');
  return Object.entries({ '--help': /\bsecret\b/, '--version': /\d+\.\d+\.\d+/ }).map(([flag, expected]) => {
    assert.match(execFileSync(process.execPath, [program, flag], { encoding: 'utf8' }), expected);
    const pairs = Array.from(
      { length: 21 },
      () => [timeProcess([program, flag]), timeProcess([empty])] as const,
    );
    const time = median(pairs.map(([ours]) => ours));
    const ratio = time / median(pairs.map(([, baseline]) => baseline));
    const measured = `${ratio.toFixed(2)} (${milliseconds(time)})`;
    const figures = flag === '--help' ? { '--help, ratio': ratio } : {};
    return {
      what: `${flag}, as a ratio to an empty script`,
      measured,
      target: '≤ 3',
      met: ratio <= 3,
      figures,
    };
  });
}
