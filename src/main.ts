/**
 * Chooses what to run. `chatelaine` starts the bot, `chatelaine secret list` runs one command, and `chatelaine mcp`
 * serves the commands to coding agents. All of them read the same configuration file.
 */

import { commands } from '../commands/index.ts';
import { doctorArguments } from './app/doctor/doctor.ts';
import { serve } from './app/run/bot.ts';
import { dispatch } from './app/run/command.ts';
import { handlers } from './app/run/terminal-only.ts';
import { plainText } from './core/cards/card.ts';
import { renderBotCommands } from './core/cards/commands.ts';
import { describeUnknown, isKnownError } from './core/errors.ts';
import { applyNamespaceFlag } from './interfaces/dispatcher/arguments/namespace-flag.ts';
import {
  type CliOptions,
  clusterFlags,
  hasNoConfiguration,
  isLookingForHelp,
  readCommandLine,
} from './interfaces/terminal/command-line.ts';
import { exitCodeFlagProblem } from './interfaces/terminal/exit-code-flag.ts';
import { findHelp } from './interfaces/terminal/help.ts';
import { readOwnLoginFlags } from './interfaces/terminal/own-login.ts';
import { exitCodes } from './interfaces/terminal/result.ts';
import { terminalCommands } from './interfaces/terminal/terminal-commands.ts';
import { formatCommand, printError, printUsageError, terminal } from './process.ts';

async function main(): Promise<number> {
  const argv = process.argv.slice(2);
  const wantsHelp = isLookingForHelp(argv, process.env, process.stdout.isTTY);
  const parsed = readCommandLine(wantsHelp ? ['--help'] : argv, process.env);
  if (parsed.kind === 'wrong') return printUsageError(parsed.why);
  const help = helpPage(parsed.options);
  if (help !== undefined) {
    terminal.write(help);
    return exitCodes.done;
  }
  const own = isBotCommand(parsed.options.words) ? readOwnLoginFlags(parsed.options, process.env) : {};
  const options = { ...parsed.options, ...own };
  const applied = applyNamespaceFlag(commands, options.words);
  return 'problem' in applied ? printUsageError(applied.problem) : run({ ...options, ...applied });
}

function isBotCommand(words: CliOptions['words']): boolean {
  return (words[0] === 'secret' || words[0] === 'vault') && doctorArguments(words) === undefined;
}

function usesKubeconfig(options: CliOptions): boolean {
  const [first] = options.words;
  return first === 'write' || first === 'try' || (isBotCommand(options.words) && hasNoConfiguration(options));
}

async function run(options: CliOptions): Promise<number> {
  const problem = options.failIfUnhealthy ? exitCodeFlagProblem(commands, options.words) : undefined;
  if (problem !== undefined) return printUsageError(problem);
  const [first, ...rest] = options.words;
  if (clusterFlags(options).length > 0 && !usesKubeconfig(options))
    return printUsageError(
      '--kubeconfig and --context only work with try, write, and the secret and vault commands without a configuration file. In the file, set kubernetes.kubeconfig and kubernetes.context',
    );
  if (first === undefined) return serve(options.config);
  return handlers.get(first)?.({ ...options, words: rest }) ?? dispatch(options);
}

/**
 * Returns the plain-text help page that the arguments ask for, if any. With `--output json`, only terminal-only
 * commands get such a page. The help for the bot's commands is then printed later, as a JSON document like any other
 * answer.
 */
function helpPage({ output, words }: CliOptions): string | undefined {
  const isTerminalOnly = terminalCommands.some(({ name }) => name === words[0] && name !== 'doctor');
  return output === 'text' || isTerminalOnly ? findHelp(commands, words) : undefined;
}

// Print only the type of an uncaught error. Node would print its message and all its properties, which may contain a
// token or a request body.
for (const event of ['unhandledRejection', 'uncaughtException'] as const) {
  process.on(event, (reason: unknown) => {
    process.exitCode = printError(`internal error: ${describeUnknown(reason)}`, exitCodes.failed);
    process.exit();
  });
}

async function runMain(): Promise<void> {
  try {
    process.exitCode = await main();
  } catch (error) {
    process.exitCode = isKnownError(error)
      ? printError(
          plainText(renderBotCommands(`${error.message}\n${error.state} ${error.next}`, formatCommand)),
          exitCodes.failed,
        )
      : printError(`internal error: ${describeUnknown(error)}`, exitCodes.failed);
  }
  // Force an exit only if a library's open sockets keep the process running. Calling `exit` at once can hang forever,
  // because Node waits for V8's compiler threads, which wait for this thread to collect garbage (nodejs/node#54918).
  setTimeout(() => process.exit(), 250).unref();
}

void runMain();
