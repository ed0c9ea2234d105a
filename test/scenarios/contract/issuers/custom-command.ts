/** Runs the chart's script for a custom issuer as a local process, and connects the worker's module to it. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { systemClock } from '../../../../src/core/clock.ts';
import type { IssuerContext } from '../../../../src/worker/issuers/issuer.ts';
import { openIssuer } from '../../../../src/worker/issuers/types/custom.ts';

const script = join(import.meta.dirname, '../../../../manifests/chart/files/serve-issuer.sh');

/** The command runs in the shared directory. */
export async function serveCommand(command: readonly string[], variables: object = {}, fields: object = {}) {
  const directory = await mkdtemp(join(tmpdir(), 'chatelaine-calls-'));
  const env = { PATH: process.env['PATH'], HOME: directory, ...variables };
  const start = () => {
    const child = spawn('sh', [script, directory, ...command], { env, cwd: directory, stdio: 'ignore' });
    const exited = once(child, 'exit');
    onTestFinished(async () => void (child.kill() && (await exited)));
    return exited;
  };
  // Vitest runs these hooks in reverse order.
  onTestFinished(() => rm(directory, { recursive: true }));
  const deadline = new AbortController();
  const entry = { identity: 'app', idKey: 'id', ...fields };
  const context = {
    settings: { callDirectory: directory },
    entry,
    clock: systemClock,
    signal: deadline.signal,
  };
  return { issuer: openIssuer(context as IssuerContext), directory, deadline, exited: start(), start };
}
