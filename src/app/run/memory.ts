/** Tunes V8's garbage collection for a pod with a small memory limit. */

import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { skipWasmOptimisation } from '../../process.ts';

/**
 * Ten thousand ExternalSecrets arrive as about 20 MB of JSON. By default, V8 responds to such a burst by growing its
 * heap, and keeps that memory. The benchmark's README has what each setting saves and costs.
 *
 * Call this after the libraries are loaded. Setting the flags earlier would slow startup.
 */
export function saveMemory(): void {
  // `--max-semi-space-size` would have no effect, because V8 only reads it when it starts.
  setFlagsFromString('--semi-space-growth-factor=1');
  setFlagsFromString('--heap-growing-percent=30');
  skipWasmOptimisation();
  // One full collection takes back what loading added to the young generation.
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as (options: object) => void)({ type: 'major', flavor: 'last-resort' });
}

/** With `kubectl exec`, the CLI and the MCP server share the bot's memory limit. */
export function tuneForCommands(): void {
  if (process.env['KUBERNETES_SERVICE_HOST'] === undefined) skipWasmOptimisation();
  else saveMemory();
}
