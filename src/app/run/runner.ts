/** Runs some work with a command runner that only lives for that long. */

import { startTerminal } from '../../app.ts';
import type { OperationSurface } from '../../core/ports/surface.ts';
import { openProgress, type Progress } from '../../interfaces/terminal/progress.ts';
import { startOptions, terminal, wasCtrlC } from '../../process.ts';
import type { TerminalRunner } from '../assemble.ts';
import type { CliMode } from '../read-only/read-only.ts';

/** How long a command waits for the next objects while the caches fill. A large cluster may need longer in all. */
export const maxSilenceMs = 15_000;

/** The signal closes the runner, which hands a running operation over to the bot if there is one. */
export async function withRunner<Result>(
  { adapt, adaptSurface: _adaptSurface, ...setup }: CliMode,
  surface: OperationSurface,
  signal: AbortSignal,
  work: (runner: TerminalRunner, progress: Progress) => Promise<Result>,
): Promise<Result> {
  const runner = await startTerminal({ ...startOptions(), wasCtrlC, ...setup }, surface);
  const close = (): void => queueMicrotask(() => void runner.close());
  signal.addEventListener('abort', close);
  try {
    // Continue even if the caches didn't fill: each command reports an unreachable cluster itself, and `vault status`
    // works without the cluster.
    const loading = runner.ready(signal, maxSilenceMs);
    const progress = openProgress(terminal.writeError, process.stderr.isTTY);
    await progress.whileLoading(loading.catch(() => undefined));
    return await work({ ...runner, dispatcher: adapt?.(runner) ?? runner.dispatcher }, progress);
  } finally {
    signal.removeEventListener('abort', close);
    await runner.close();
  }
}
