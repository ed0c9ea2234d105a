/** Sets up the messages and questions of this process's terminal. */

import { commands } from '../../../commands/index.ts';
import { systemClock } from '../../core/clock.ts';
import { type CliOptions, hasNoConfiguration } from '../../interfaces/terminal/command-line.ts';
import { openQuestions, type Questions } from '../../interfaces/terminal/questions.ts';
import type { TerminalStyle } from '../../interfaces/terminal/render-card.ts';
import { quietTerminal, terminal } from '../../process.ts';
import { stoppedEarly } from '../own-login/cards.ts';
import { suggestionFormatter } from '../own-login/suggestions.ts';

/** Asks on standard error, because standard output is only for the result. */
export function questionsFor(options: CliOptions, signal: AbortSignal): Questions {
  return openQuestions({
    clock: systemClock,
    signal,
    input: quietTerminal() ?? process.stdin,
    write: terminal.writeError,
    hasPerson: process.stdin.isTTY && process.stderr.isTTY,
    style: styleFor(options),
    interrupted: stoppedEarly,
  });
}

export function styleFor(options: CliOptions): TerminalStyle {
  const isBrief =
    options.output === 'text' && process.stdout.isTTY && process.stderr.isTTY && !options.isVerbose;
  return {
    ...terminal.style,
    formatCommand: suggestionFormatter(
      commands,
      options,
      options.words[1] === 'leaked' && hasNoConfiguration(options),
    ),
    cluster: options.cluster,
    isBrief,
  };
}
