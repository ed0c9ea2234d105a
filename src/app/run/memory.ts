/** Tunes V8's garbage collection for a pod with a small memory limit. */

import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { skipWasmOptimisation } from '../../process.ts';

/**
 * Ten thousand ExternalSecrets arrive as about 20 MB of JSON. By default, V8 responds to such a burst by growing its
 * heap, and keeps that memory.
 *
 * Call this after the libraries are loaded. Setting the flags earlier would slow startup.
 */
export function saveMemory(): void {
  setFlagsFromString('--semi-space-growth-factor=1');
  setFlagsFromString('--heap-growing-percent=30');
  // Node 24's V8 doesn't collect the young generation during a full collection, and lets it grow by up to 40 MB
  // instead. Another major version may not know this flag, and would print an error.
  if (process.versions.v8.startsWith('13.')) setFlagsFromString('--no-separate-gc-phases');
  skipWasmOptimisation();
  // One full collection takes back the 30 MB that loading added to the young generation.
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as (options: object) => void)({ type: 'major', flavor: 'last-resort' });
}

const maxYoungBytes = 16 * 1024 * 1024;

/**
 * Lets the young generation grow a little during bulk work, which otherwise spends much of its time collecting. V8 shrinks
 * it again when the bot is idle. `--max-semi-space-size` would do this, but V8 only reads it when it starts.
 */
export function allowBursts(): void {
  let factor = 1;
  new PerformanceObserver(() => {
    const young = getHeapSpaceStatistics().find((each) => each.space_name === 'new_space');
    const wanted = young !== undefined && young.space_size < maxYoungBytes ? 2 : 1;
    if (wanted !== factor) setFlagsFromString(`--semi-space-growth-factor=${wanted}`);
    factor = wanted;
  }).observe({ entryTypes: ['gc'] });
}

/** With `kubectl exec`, the CLI and the MCP server share the bot's memory limit. */
export function tuneForCommands(): void {
  if (process.env['KUBERNETES_SERVICE_HOST'] === undefined) skipWasmOptimisation();
  else saveMemory();
}
