/**
 * The worker's entry point: `node worker.js restore|issuer|login`. It is bundled apart from the bot, because it reads values. The
 * CLI loads this file on demand to restore a version with the user's own token.
 */

import { writeFileSync } from 'node:fs';
import { setFlagsFromString } from 'node:v8';
import { runWorker } from './worker/run.ts';

export { restoreVersion } from './worker/restore.ts';

if (import.meta.main) {
  // Node would print an unexpected error, which may contain a value.
  process.on('uncaughtException', () => process.exit(1));
  // As the first process in its container, Node would otherwise ignore this signal.
  process.on('SIGTERM', () => process.exit(143));
  // Optimising the HTTP parser, which is WebAssembly, takes longer than a Job's few requests.
  setFlagsFromString('--no-wasm-dynamic-tiering');
  setFlagsFromString('--no-wasm-tier-up');
  const print = (line: string): void => void process.stdout.write(`${line}\n`);
  const report = (text: string): void => writeFileSync('/dev/termination-log', text);
  // The CLI loads this file with `require`, which doesn't allow a top-level await.
  void runWorker({ args: process.argv.slice(2), env: process.env, print, report }).then(
    (code) => (process.exitCode = code),
  );
}
