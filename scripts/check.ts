/**
 * Runs the checks that every commit must pass, in parallel. Prints the output of failed checks only, and exits with 1
 * if any fails.
 */

import { spawn } from 'node:child_process';

const checks: Record<string, readonly string[]> = {
  // Tests aren't type-checked. test/tsconfig.json only gives their types to editors and to the linter.
  types: ['tsc', '--project', 'tsconfig.source.json'],
  lint: ['oxlint'],
  format: ['biome', 'ci', '.', '--colors=off'],
  'unused code': ['knip'],
};

interface Outcome {
  readonly name: string;
  readonly ok: boolean;
  readonly output: string;
  readonly seconds: number;
}

function run(name: string, [command = '', ...args]: readonly string[]): Promise<Outcome> {
  const started = performance.now();
  return new Promise((resolve) => {
    const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'] });
    const chunks: Buffer[] = [];
    child.stdout.on('data', (chunk: Buffer) => chunks.push(chunk));
    child.stderr.on('data', (chunk: Buffer) => chunks.push(chunk));
    const finish = (ok: boolean, extra = ''): void =>
      resolve({
        name,
        ok,
        output: Buffer.concat(chunks).toString() + extra,
        seconds: (performance.now() - started) / 1000,
      });
    child.on('error', (error) => finish(false, `could not start ${command}: ${error.message}`));
    child.on('close', (code) => finish(code === 0));
  });
}

const outcomes = await Promise.all(Object.entries(checks).map(([name, command]) => run(name, command)));
for (const { name, ok, output, seconds } of outcomes) {
  console.log(`${ok ? '✓' : '✗'} ${name} ${seconds.toFixed(1)} s`);
  if (!ok) console.log(output);
}
process.exitCode = outcomes.every((outcome) => outcome.ok) ? 0 : 1;
