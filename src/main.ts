/**
 * The entry point. `chatelaine` starts the bot, `chatelaine secret list` runs one command, and `chatelaine mcp`
 * serves the commands to coding agents. All of them read the same configuration file.
 */

import { setFlagsFromString } from 'node:v8';
import { commands } from '../commands/index.ts';
import type { Bot } from './app.ts';
import { startBot, startTerminal } from './app.ts';
import type { LoadedConfiguration } from './config/load.ts';
import { loadConfiguration } from './config/load.ts';
import { systemClock } from './core/clock.ts';
import { errorCard } from './core/error-card.ts';
import { ChatelaineError, describeUnknown, isKnownError } from './core/errors.ts';
import type { Log } from './core/log.ts';
import { createLog, silentLog } from './core/log.ts';
import { say, suggest } from './core/message.ts';
import { waitUntil } from './core/poll.ts';
import { doctorArguments, runDoctor } from './doctor.ts';
import { runInit } from './install.ts';
import { migrateUsage, migrationInterrupted, runMigrate } from './migrate.ts';
import { exitCodes, print, runCli } from './terminal/cli.ts';
import { readCommandLine } from './terminal/command-line.ts';
import { answerWithoutConfiguration } from './terminal/help.ts';
import { serveMcp } from './terminal/mcp.ts';
import type { TerminalStyle } from './terminal/render-card.ts';
import { reportError } from './terminal/result.ts';
import type { Output } from './terminal/terminal-surface.ts';
import { createTerminalSurface } from './terminal/terminal-surface.ts';
import { version } from './version.ts';
import { serveHealth } from './web/monitoring.ts';

/** How long a single command waits for the caches to fill. */
const readyTimeoutMs = 15_000;

async function main(): Promise<number> {
  const parsed = readCommandLine(process.argv.slice(2), process.env);
  if (parsed.kind === 'wrong') return printError(parsed.why, exitCodes.usage);
  const { config, output, words } = parsed.options;
  if (words[0] === '--version') {
    process.stdout.write(`chatelaine ${version}\n`);
    return exitCodes.done;
  }
  if (words[0] === 'init') return install(words.slice(1));
  if (words[0] === 'mcp') return serveAgent(config, words.slice(1));
  if (words[0] === 'migrate') return migrateRecords(config, output, words.slice(1));
  return dispatch(config, output, words);
}

async function dispatch(config: string, output: 'text' | 'json', words: readonly string[]): Promise<number> {
  const doctorArgs = doctorArguments(words);
  const answer = answerWithoutConfiguration(commands, words);
  // `doctor` without `vault` only exists in a terminal.
  if (answer !== undefined && (answer.state === 'info' || doctorArgs === undefined)) {
    print({ output, style: terminalStyle(), write }, answer);
    return answer.state === 'info' ? exitCodes.done : exitCodes.usage;
  }
  if (doctorArgs !== undefined) return doctor(config, output, doctorArgs);
  return runConfigured(config, output, words);
}

async function runConfigured(
  config: string,
  output: 'text' | 'json',
  words: readonly string[],
): Promise<number> {
  if (words.length === 0) return serve(loadConfiguration(config));
  try {
    return await runCommand(loadConfiguration(config, { terminal: true }), output, words);
  } catch (error) {
    // A script gets a JSON document, and the error still goes to standard error.
    if (output === 'json' && isKnownError(error))
      print({ output, style: terminalStyle(), write }, reportError(errorCard(error), error.code));
    throw error;
  }
}

/** Runs `chatelaine init`, which needs no configuration because it creates one. */
function install(words: readonly string[]): Promise<number> {
  const stop = new AbortController();
  void stopSignal().then(() => stop.abort(interrupted()));
  const { env, stdin: input } = process;
  // npm runs a script in the package's directory, and passes the user's directory as INIT_CWD.
  const folder = env['INIT_CWD'] ?? process.cwd();
  const common = { clock: systemClock, log: terminalLog(), version, signal: stop.signal };
  const script = process.argv[1] ?? '';
  return runInit({ ...common, env, input, write, folder, script, slackApiUrl: env['SLACK_API_URL'] }, words);
}

async function migrateRecords(
  config: string,
  output: 'text' | 'json',
  words: readonly string[],
): Promise<number> {
  if (words.includes('--help') || words.includes('help')) {
    write(migrateUsage);
    return exitCodes.done;
  }
  if (output === 'json' || words.some((word) => word !== '--dry-run'))
    return printError(`migrate accepts only --config and --dry-run\n\n${migrateUsage}`, exitCodes.usage);
  const stop = new AbortController();
  void stopSignal().then(() => stop.abort(migrationInterrupted()));
  const loaded = loadConfiguration(config, { terminal: true });
  const terminal = { input: process.stdin, write, signal: stop.signal, isDryRun: words.length > 0 };
  return runMigrate({ loaded, clock: systemClock, log: terminalLog(), version }, terminal);
}

/** Runs until the agent closes standard input. Standard output is for the protocol alone. */
async function serveAgent(config: string, words: readonly string[]): Promise<number> {
  if (words.length > 0)
    return printError('mcp takes no words: docs/agents.md says how it is used', exitCodes.usage);
  const loaded = loadConfiguration(config, { terminal: true });
  const server = serveMcp({
    commands,
    input: process.stdin,
    write,
    clock: systemClock,
    version,
    async connect(surface) {
      const options = { loaded, clock: systemClock, log: terminalLog(), version };
      const runner = await startTerminal(options, surface, 'agent');
      await runner.ready(AbortSignal.timeout(readyTimeoutMs)).catch(() => undefined);
      return runner;
    },
  });
  await Promise.race([server.ended, stopSignal()]);
  await server.close();
  return exitCodes.done;
}

/** Runs the bot until a signal stops it. */
async function serve(loaded: LoadedConfiguration): Promise<number> {
  saveMemory();
  const { log: logging, web } = loaded.configuration;
  const log = createLog(logging.level, version);
  const stopped = stopSignal();
  const bot = await startBot({ loaded, clock: systemClock, log, version });
  const health =
    web === undefined ? undefined : await serveHealth(web.port, () => bot.problems().length === 0);
  log.info({}, 'started');
  void logReadiness(bot, log);
  await stopped;
  log.info({}, 'stopping');
  await bot.close();
  await health?.close();
  log.info({}, 'stopped');
  return exitCodes.done;
}

/** The caches fill one after another at startup, so problems that end within this time aren't logged. */
const startTimeoutMs = 10_000;

/** Logs when the bot becomes ready, and why it isn't. /readyz doesn't give reasons. */
async function logReadiness(bot: Bot, log: Log): Promise<void> {
  const context = { clock: systemClock, call: { signal: new AbortController().signal } };
  await waitUntil(context, { intervalMs: 50, timeoutMs: startTimeoutMs }, () => bot.problems().length === 0);
  for (let reported: string | undefined; ; await systemClock.sleep(5_000)) {
    const problems = bot.problems().join('; ');
    if (problems === reported) continue;
    reported = problems;
    if (problems === '') log.info({}, 'ready');
    else log.warn({ reason: problems }, 'not ready');
  }
}

/** Loads no configuration first, because the doctor also reports what is wrong with it. */
function doctor(config: string, output: 'text' | 'json', words: readonly string[]): Promise<number> {
  const stop = new AbortController();
  void stopSignal().then(() => stop.abort(interrupted()));
  const options = { config, clock: systemClock, log: terminalLog(), version };
  return runDoctor(options, { style: terminalStyle(), output, signal: stop.signal, write }, words);
}

function terminalStyle(): TerminalStyle {
  return { colours: useColours(), width: process.stdout.columns ?? 120 };
}

function write(text: string): void {
  process.stdout.write(text);
}

function terminalLog(): Log {
  const level = process.env['CHATELAINE_LOG'];
  if (level === undefined) return silentLog;
  // Standard output is for the card, which a program may read with --output json.
  return createLog(level, version, { write: (line) => void process.stderr.write(line) });
}

async function runCommand(
  loaded: LoadedConfiguration,
  output: 'text' | 'json',
  words: readonly string[],
): Promise<number> {
  const style = terminalStyle();
  const terminalOutput: Output = {
    style,
    redraws: process.stdout.isTTY,
    write: output === 'json' ? () => undefined : write,
  };
  const runner = await startTerminal(
    { loaded, clock: systemClock, log: terminalLog(), version },
    createTerminalSurface(terminalOutput),
  );
  const stop = new AbortController();
  // Interrupting the command doesn't stop its operation: closing the runner hands the operation over to the bot.
  void stopSignal().then(() => {
    stop.abort(interrupted());
    return runner.close();
  });
  try {
    const readySignal = AbortSignal.any([stop.signal, AbortSignal.timeout(readyTimeoutMs)]);
    // Commands that need the cluster report when it doesn't answer; /vault status works without it.
    await runner.ready(readySignal).catch(() => undefined);
    return await runCli({ dispatcher: runner.dispatcher, style, output, signal: stop.signal, write }, words);
  } finally {
    await runner.close();
  }
}

function interrupted(): ChatelaineError {
  return new ChatelaineError({
    code: 'stopping',
    doing: 'running the command',
    wrong: 'it was interrupted',
    state: 'What it began is saved, and a replica of the bot carries on.',
    next: say`${suggest('/secret status')} shows where things stand.`,
  });
}

/**
 * Ten thousand ExternalSecrets arrive as about 20 MB of JSON. By default, V8 responds to such a burst by growing its
 * young generation, and keeps that memory. The bot mostly waits for I/O, so it trades a little speed for half the
 * memory. Setting these flags before the libraries are loaded would slow startup by a third.
 */
function saveMemory(): void {
  setFlagsFromString('--optimize-for-size');
  setFlagsFromString('--max-semi-space-size=2');
}

/** See https://no-color.org. */
function useColours(): boolean {
  return process.stdout.isTTY && (process.env['NO_COLOR'] ?? '') === '';
}

function stopSignal(): Promise<void> {
  return new Promise((resolve) => {
    process.once('SIGTERM', () => resolve());
    process.once('SIGINT', () => resolve());
  });
}

function printError(text: string, code: number): number {
  process.stderr.write(`chatelaine: ${text}\n`);
  return code;
}

// Print only the type of an uncaught error. Node would print its message and all its properties, which may contain a
// token or a request body.
for (const event of ['unhandledRejection', 'uncaughtException'] as const) {
  process.on(event, (reason: unknown) => {
    process.exitCode = printError(
      `a fault of Chatelaine itself: ${describeUnknown(reason)}`,
      exitCodes.failed,
    );
    process.exit();
  });
}

try {
  process.exitCode = await main();
} catch (error) {
  process.exitCode = isKnownError(error)
    ? printError(`${error.message}\n${error.state} ${error.next}`, exitCodes.failed)
    : printError(`a fault of Chatelaine itself: ${describeUnknown(error)}`, exitCodes.failed);
}
// Force an exit only if a library's open sockets keep the process running. Calling `exit` at once can hang forever in
// Node 24: it waits for V8's compiler threads, which wait for this thread to collect garbage (nodejs/node#54918).
setTimeout(() => process.exit(), 250).unref();
