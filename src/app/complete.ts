/** Runs `chatelaine __complete -- WORD...`, which the shells call when the user presses Tab. */

import { homedir } from 'node:os';
import { startTerminal } from '../app.ts';
import { untilAborted } from '../core/async/promises.ts';
import { timeoutSignal } from '../core/async/timer.ts';
import { type CliOptions, readCommandLine } from '../interfaces/terminal/command-line.ts';
import { completeNames } from '../interfaces/terminal/completion/names.ts';
import { createTerminalSurface } from '../interfaces/terminal/terminal-surface.ts';
import { loadConfiguration } from '../setup/config/load.ts';
import type { StartOptions } from './connect/adapters.ts';

/** The shell is blocked meanwhile. */
const timeoutMs = 10_000;

/** Returns one name per line. Throws if the configuration or the cluster can't be read, which the scripts hide. */
export async function runCompletion(
  options: Omit<StartOptions, 'loaded'>,
  { config, words }: CliOptions,
): Promise<string> {
  const typed = readCommandLine(words.slice(1), { CHATELAINE_CONFIG: config });
  if (typed.kind === 'wrong') return '';
  // The shell hasn't expanded the words yet.
  const loaded = loadConfiguration(typed.options.config.replace(/^~(?=\/)/, homedir), { terminal: true });
  const silent = createTerminalSurface({
    style: { colours: false, width: 80 },
    redraws: false,
    write: () => undefined,
  });
  const signal = timeoutSignal(timeoutMs);
  const runner = await untilAborted(startTerminal({ ...options, loaded }, silent), signal);
  try {
    await runner.ready(signal);
    const names = await completeNames(runner.dispatcher, typed.options.words, {
      signal,
      requestId: 'completion',
    });
    return names.map((name) => `${name}\n`).join('');
  } finally {
    await runner.close();
  }
}
