/** Runs the commands that exist only in a terminal, such as `docs`, `mcp` and `write`. */

import { commands } from '../../../commands/index.ts';
import { trustSystemCas } from '../../adapters/clients/tls.ts';
import { startTerminal } from '../../app.ts';
import { systemClock } from '../../core/clock.ts';
import type { TerminalSession } from '../../features/feature.ts';
import type { CliOptions } from '../../interfaces/terminal/command-line.ts';
import { completionScript } from '../../interfaces/terminal/completion/script.ts';
import { lookUpManual } from '../../interfaces/terminal/manual.ts';
import { serveMcp } from '../../interfaces/terminal/mcp/mcp.ts';
import { exitCodes } from '../../interfaces/terminal/result.ts';
import { stopSignal } from '../../interfaces/terminal/stop-signal.ts';
import {
  abortOnStop,
  isInTerminal,
  ownFolder,
  printError,
  printUsageError,
  quietTerminal,
  skipWasmOptimisation,
  startOptions,
  terminal,
  terminalLog,
  userFolder,
} from '../../process.ts';
import { loadConfiguration } from '../../setup/config/load.ts';
import { version } from '../../version.ts';
import { runCompletion } from '../complete.ts';
import { recordChecks } from '../doctor/record-checks.ts';
import { fromFeatures } from '../features.ts';
import { runTrial } from '../try/try.ts';
import { tuneForCommands } from './memory.ts';
import { maxSilenceMs } from './runner.ts';

/** Runs a command that exists only in a terminal. `options.words` holds its arguments. Returns the exit code. */
type Handler = (options: CliOptions) => number | Promise<number>;

export const handlers: ReadonlyMap<string, Handler> = new Map<string, Handler>([
  ['--version', (options) => printVersion({ ...options, output: 'text', words: [] })],
  ['version', printVersion],
  ['completion', printCompletion],
  ['__complete', printNames],
  ['docs', printManual],
  ['mcp', serveAgent],
  ['playground', refusePlayground],
  ['try', (options) => runTrial(options, process.env)],
  ['write', writeValues],
  ...Object.entries(fromFeatures(({ terminalCommands }) => terminalCommands)).map(
    ([name, run]): [string, Handler] => [name, async (options) => run(sessionOf(name, options))],
  ),
]);

function printVersion({ output, words }: CliOptions): number {
  if (words.length > 0) return printUsageError('version takes no arguments', 'version');
  terminal.write(output === 'json' ? `${JSON.stringify({ version })}\n` : `chatelaine ${version}\n`);
  return exitCodes.done;
}

function printCompletion({ words }: CliOptions): number {
  const script = completionScript(commands, words.join(' '));
  if (script === undefined) return printUsageError('specify one shell: bash, zsh or fish', 'completion');
  terminal.write(script);
  return exitCodes.done;
}

async function printNames(options: CliOptions): Promise<number> {
  terminal.write(await runCompletion(startOptions(), options));
  return exitCodes.done;
}

function printManual({ words }: CliOptions): number {
  if (words.length > (words[0] === 'secret' || words[0] === 'vault' ? 2 : 1))
    return printUsageError('specify one page, file or command', 'docs');
  const text = lookUpManual(ownFolder, commands, words);
  if (text === undefined)
    return printError('there is no such page or file. For a list, run: chatelaine docs', exitCodes.failed);
  // Unlike `write`, this adds no footnote for each file that the text mentions.
  process.stdout.write(text);
  return exitCodes.done;
}

/** Ignores any configuration, because it only uses the person's own logins. */
async function writeValues({ output, cluster, words }: CliOptions): Promise<number> {
  if (output !== 'text') return printUsageError('write has only text output', 'write');
  trustSystemCas();
  skipWasmOptimisation();
  return loadAndWrite(cluster, words, abortOnStop());
}

export async function loadAndWrite(
  cluster: CliOptions['cluster'],
  words: readonly string[],
  signal: AbortSignal,
  mayWrite?: () => Promise<boolean>,
): Promise<number> {
  const { runWrite } = await import('../../write.ts');
  const input = quietTerminal() ?? process.stdin;
  const silence = (): void => {
    if (isInTerminal()) quietTerminal()?.silence();
  };
  const common = { ...terminal, silence, clock: systemClock, version, signal, mayWrite };
  return runWrite({ ...common, env: process.env, input, cluster, folder: userFolder() }, words);
}

/**
 * Reports why `chatelaine playground` can't run. launcher.ts normally starts the playground, so this is reached only
 * if the build has no playground, or if `playground` wasn't the first argument.
 */
function refusePlayground(): number {
  if (process.argv[2] !== 'playground')
    return printUsageError('playground must be the first argument', 'playground');
  const advice = 'Install the npm package, or run `npm run playground` in a clone of the repository.';
  return printError(`this build does not include the playground. ${advice}`, exitCodes.failed);
}

function sessionOf(command: string, options: CliOptions): TerminalSession {
  const { env, stdin: input, stdout, argv } = process;
  return {
    ...options,
    terminal,
    input,
    env,
    isInteractive: input.isTTY && stdout.isTTY,
    folder: userFolder(),
    script: argv[1] ?? '',
    ownFolder,
    version,
    clock: systemClock,
    get log() {
      return terminalLog();
    },
    recordChecks: recordChecks(undefined),
    abortOnStop,
    usageError: (problem) => printUsageError(problem, command),
  };
}

/**
 * Runs the MCP server for a coding agent, until the agent closes standard input. Only MCP messages may go to standard
 * output.
 */
async function serveAgent({ config, words }: CliOptions): Promise<number> {
  if (words.length > 0) return printUsageError('mcp takes no arguments', 'mcp');
  const loaded = loadConfiguration(config, { terminal: true });
  tuneForCommands();
  const stopping = new AbortController();
  const server = serveMcp({
    commands,
    input: process.stdin,
    write: terminal.write,
    clock: systemClock,
    version,
    async connect(surface) {
      const runner = await startTerminal({ loaded, ...startOptions() }, surface, 'agent');
      await runner.ready(stopping.signal, maxSilenceMs).catch(() => undefined);
      return runner;
    },
  });
  await Promise.race([server.ended, stopSignal()]);
  stopping.abort();
  await server.close();
  return exitCodes.done;
}
