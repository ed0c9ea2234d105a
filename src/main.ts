/**
 * The main program. `chatelaine` starts the bot, `chatelaine secret list` runs one command, and `chatelaine mcp`
 * serves the commands to coding agents. All of them read the same configuration file.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { commands } from '../commands/index.ts';
import { trustSystemCas } from './adapters/clients/tls.ts';
import { runCompletion } from './app/complete.ts';
import { restoreWithOwnLogin } from './app/connect/own-login.ts';
import { slackNames } from './app/connect/slack-names.ts';
import { type Environment, withoutAgent } from './app/connect/vault-cli.ts';
import { doctorArguments, runDoctor } from './app/doctor/doctor.ts';
import { recordChecks } from './app/doctor/record-checks.ts';
import { findInstallation, fromFeatures } from './app/features.ts';
import { revokeFirst, stoppedEarly } from './app/own-login/cards.ts';
import type { RunWrite } from './app/own-login/copy.ts';
import { offerOwnLogin } from './app/own-login/offer.ts';
import { openOwnLoginMode } from './app/own-login/own-login.ts';
import { suggestionFormatter } from './app/own-login/suggestions.ts';
import { assertRequestNeedsNoBot, isForOwnLogin } from './app/own-login/supported.ts';
import { needsInstallation } from './app/read-only/answers.ts';
import { type CliMode, openReadOnlyMode } from './app/read-only/read-only.ts';
import { readValueFile } from './app/value-file.ts';
import { type Bot, startBot, startTerminal } from './app.ts';
import type { ValueFiles } from './changes/entry/terminal.ts';
import { waitUntil } from './core/async/poll.ts';
import { plainText } from './core/cards/card.ts';
import { renderBotCommands } from './core/cards/commands.ts';
import { errorCard } from './core/cards/error-card.ts';
import { say, suggest } from './core/cards/message.ts';
import { systemClock } from './core/clock.ts';
import { ChatelaineError, describeUnknown, isKnownError } from './core/errors.ts';
import { createLog, type Log, silentLog } from './core/log.ts';
import type { TerminalSession } from './features/feature.ts';
import { applyNamespaceFlag } from './interfaces/dispatcher/arguments/namespace-flag.ts';
import { print, runCli } from './interfaces/terminal/cli.ts';
import {
  type CliOptions,
  clusterFlags,
  hasNoConfiguration,
  isLookingForHelp,
  readCommandLine,
} from './interfaces/terminal/command-line.ts';
import { completionScript } from './interfaces/terminal/completion/script.ts';
import { exitCodeFlagProblem } from './interfaces/terminal/exit-code-flag.ts';
import { answerWithoutConfiguration, findHelp, previewRequest } from './interfaces/terminal/help.ts';
import { lookUpManual } from './interfaces/terminal/manual.ts';
import { serveMcp } from './interfaces/terminal/mcp/mcp.ts';
import { configuredCluster, type UsedCluster } from './interfaces/terminal/own-context.ts';
import { readOwnLoginFlags } from './interfaces/terminal/own-login.ts';
import { openProcessOutput } from './interfaces/terminal/process-output.ts';
import { openProgress } from './interfaces/terminal/progress.ts';
import { openQuestions, type Questions } from './interfaces/terminal/questions.ts';
import { QuietInput } from './interfaces/terminal/quiet-input.ts';
import { worksReadOnly } from './interfaces/terminal/read-only-commands.ts';
import type { TerminalStyle } from './interfaces/terminal/render-card.ts';
import { exitCodes, reportError } from './interfaces/terminal/result.ts';
import { createShellFormatter } from './interfaces/terminal/shell-commands.ts';
import { stopSignal } from './interfaces/terminal/stop-signal.ts';
import { terminalCommands } from './interfaces/terminal/terminal-commands.ts';
import { createTerminalSurface } from './interfaces/terminal/terminal-surface.ts';
import { serveHealth } from './interfaces/web/monitoring.ts';
import { type LoadedConfiguration, loadConfiguration } from './setup/config/load.ts';
import { version } from './version.ts';

/** How long a single command waits for the caches to fill. */
const readyTimeoutMs = 15_000;

const formatCommand = createShellFormatter(commands);
// This file is one level below the package's root, in the source and in the bundle.
const ownFolder = join(import.meta.dirname, '..');
const terminal = openProcessOutput(process.env, formatCommand, ownFolder);
const { write } = terminal;
let quietInput: QuietInput | undefined;

/** Runs a command that exists only in a terminal. `options.words` holds its arguments. Returns the exit code. */
type Handler = (options: CliOptions) => number | Promise<number>;

const handlers: ReadonlyMap<string, Handler> = new Map<string, Handler>([
  ['--version', (options) => printVersion({ ...options, output: 'text', words: [] })],
  ['version', printVersion],
  ['completion', printCompletion],
  ['__complete', printNames],
  ['docs', printManual],
  ['mcp', serveAgent],
  ['playground', refusePlayground],
  ['write', writeValues],
  ...Object.entries(fromFeatures(({ terminalCommands }) => terminalCommands)).map(
    ([name, run]): [string, Handler] => [name, async (options) => run(sessionOf(name, options))],
  ),
]);

async function main(): Promise<number> {
  const argv = process.argv.slice(2);
  const wantsHelp = isLookingForHelp(argv, process.env, process.stdout.isTTY);
  const parsed = readCommandLine(wantsHelp ? ['--help'] : argv, process.env);
  if (parsed.kind === 'wrong') return printUsageError(parsed.why);
  const help = helpPage(parsed.options);
  if (help !== undefined) {
    write(help);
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

async function run(options: CliOptions): Promise<number> {
  const problem = options.failIfUnhealthy ? exitCodeFlagProblem(commands, options.words) : undefined;
  if (problem !== undefined) return printUsageError(problem);
  const [first, ...rest] = options.words;
  const usesKubeconfig = first === 'write' || (isBotCommand(options.words) && hasNoConfiguration(options));
  if (clusterFlags(options).length > 0 && !usesKubeconfig)
    return printUsageError(
      '--kubeconfig and --context only work with secret and vault commands, and without a configuration file. In the file, set kubernetes.kubeconfig and kubernetes.context',
    );
  if (first === undefined) return serve(loadBotConfiguration(options.config));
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

async function dispatch(options: CliOptions): Promise<number> {
  const { config, output, words } = options;
  // The doctor checks its own arguments, because `doctor` without `vault` isn't one of the bot's commands.
  const doctorArgs = doctorArguments(words);
  if (doctorArgs !== undefined) return doctor({ ...options, words: doctorArgs });
  const answer = answerWithoutConfiguration(commands, words);
  if (answer !== undefined) {
    print({ ...terminal, output }, answer);
    return answer.state === 'info' ? exitCodes.done : exitCodes.usage;
  }
  const chosen = offerOwnLogin(options, { commands, hasPerson: isInTerminal(), folder: userFolder() });
  if (reportsLeakWithoutBot(options)) {
    silenceBeforeQuestions(chosen);
    print({ ...terminal, output }, revokeFirst);
  }
  try {
    skipWasmOptimisation();
    const signal = abortOnStop(chosen.ownLogin === undefined ? interrupted : stoppedEarly);
    const setup = hasNoConfiguration(chosen) ? await useOwnAccess(chosen, signal) : useConfiguration(config);
    silenceBeforeQuestions(chosen);
    return await runCommand(setup, chosen, signal);
  } catch (error) {
    // Print the error as JSON for the calling script, then rethrow it so that it is also written to standard error.
    if (output === 'json' && isKnownError(error))
      print({ ...terminal, output }, reportError(errorCard(error), error.code));
    throw error;
  }
}

function reportsLeakWithoutBot(options: CliOptions): boolean {
  const { name, rawArgs } = previewRequest(commands, options.words);
  const isReport = name === 'secret leaked' && isForOwnLogin(name, rawArgs);
  return isReport && options.output === 'text' && hasNoConfiguration(options);
}

/** Even with `--yes`, a change may ask for a value. Any other command leaves what is typed ahead to the shell. */
function silenceBeforeQuestions(options: CliOptions): void {
  const { name, rawArgs, isDryRun } = previewRequest(commands, options.words);
  const isChange = !isDryRun && isForOwnLogin(name, rawArgs);
  if (isChange && options.ownLogin && hasNoConfiguration(options) && isInTerminal())
    quietTerminal()?.silence();
}

/** A script that captures the result still has the terminal as its input. */
function isInTerminal(): boolean {
  return process.stdin.isTTY && process.stdout.isTTY && process.stderr.isTTY;
}

/** Returns undefined if standard input isn't a terminal. Like a terminal, it signals the whole process group. */
function quietTerminal(): QuietInput | undefined {
  if (process.stdin.isTTY)
    quietInput ??= new QuietInput(process.stdin, terminal.writeError, (signal) => process.kill(0, signal));
  return quietInput;
}

function useConfiguration(file: string): CliMode {
  const loaded = loadConfiguration(file, { terminal: true });
  return { loaded, ownLogin: restoreWithOwnLogin(loaded, process.env) };
}

function useOwnAccess(options: CliOptions, signal: AbortSignal): Promise<CliMode> {
  const { cluster, words, ownLogin, output } = options;
  const { name: command, isDryRun, hasAnswers, rawArgs } = previewRequest(commands, words);
  const isReadOnly = !hasAnswers && worksReadOnly(command, isDryRun);
  const isOffered = isForOwnLogin(command, rawArgs);
  if (!isReadOnly && ownLogin === undefined)
    throw needsInstallation(command, findInstallation(userFolder()), isOffered);
  if (!isReadOnly) assertRequestNeedsNoBot(command, rawArgs);
  const common = { clock: systemClock, log: terminalLog(), version, signal };
  const access = { ...common, env: process.env, folder: userFolder(), cluster, command };
  if (ownLogin === undefined || !isOffered)
    return openReadOnlyMode(access, {
      hasOwnLogin: ownLogin !== undefined,
      isBrief: styleFor(options).isBrief,
    });
  // The copy must reach the same Vault as the rest of this mode, which ignores an agent.
  const runWrite: RunWrite = (line, stop) =>
    loadAndWrite(cluster, line, AbortSignal.any([signal, stop]), withoutAgent(process.env));
  return openOwnLoginMode({
    ...access,
    ...ownLogin,
    output,
    questions: questionsFor(options, signal),
    runWrite,
    readValueFile: readFileOrInput,
  });
}

/** Asks on standard error, because standard output is only for the result. */
function questionsFor(options: CliOptions, signal: AbortSignal): Questions {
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

const readFileOrInput: ValueFiles['read'] = (file, call) => readValueFile(file, process.stdin, call);

function styleFor(options: CliOptions): TerminalStyle {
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

/** npm runs a script in the package's directory, and passes the user's directory as INIT_CWD. */
function userFolder(): string {
  return process.env['INIT_CWD'] ?? process.cwd();
}

function printVersion({ output, words }: CliOptions): number {
  if (words.length > 0) return printUsageError('version takes no arguments', 'version');
  write(output === 'json' ? `${JSON.stringify({ version })}\n` : `chatelaine ${version}\n`);
  return exitCodes.done;
}

function printCompletion({ words }: CliOptions): number {
  const script = completionScript(commands, words.join(' '));
  if (script === undefined) return printUsageError('specify one shell: bash, zsh or fish', 'completion');
  write(script);
  return exitCodes.done;
}

async function printNames(options: CliOptions): Promise<number> {
  write(await runCompletion({ clock: systemClock, log: terminalLog(), version }, options));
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
  return loadAndWrite(cluster, words, abortOnStop(interrupted));
}

async function loadAndWrite(
  cluster: CliOptions['cluster'],
  words: readonly string[],
  signal: AbortSignal,
  env: Environment = process.env,
): Promise<number> {
  const { runWrite } = await import('./write.ts');
  const input = quietTerminal() ?? process.stdin;
  const writeError = (text: string): void => {
    if (isInTerminal()) quietTerminal()?.silence();
    terminal.writeError(text);
  };
  const common = { ...terminal, writeError, clock: systemClock, version, signal };
  return runWrite({ ...common, env, input, cluster, folder: userFolder() }, words);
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
    abortOnStop: (reason = interrupted) => abortOnStop(reason),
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

/**
 * Loads the configuration for running the bot. If there are no arguments and no configuration file, it first points
 * to `--help`, because someone who types just `chatelaine` is often looking for the help.
 */
function loadBotConfiguration(config: string): LoadedConfiguration {
  if (process.argv.length === 2 && !existsSync(config))
    terminal.writeError(
      'Without a command, chatelaine runs the bot. For a list of commands, run: chatelaine --help\n',
    );
  return loadConfiguration(config);
}

/** Runs the bot until a signal stops it. */
async function serve(loaded: LoadedConfiguration): Promise<number> {
  saveMemory();
  const { log: logging, web } = loaded.configuration;
  const log = createLog(logging.level, version);
  const stopped = stopSignal();
  const bot = await startBot({ loaded, clock: systemClock, log, version });
  const health = web === undefined ? undefined : await serveHealth(web.port, () => bot.isReady());
  log.info({}, 'started');
  void logReadiness(bot, log);
  await stopped;
  log.info({}, 'stopping');
  await bot.close();
  await health?.close();
  log.info({}, 'stopped');
  return exitCodes.done;
}

/**
 * How long after startup to wait before logging that the bot isn't ready. The caches are still filling at first,
 * which isn't worth a warning.
 */
const startTimeoutMs = 10_000;

/** Logs each change in the bot's problems, which /readyz doesn't report. */
async function logReadiness(bot: Bot, log: Log): Promise<void> {
  const context = { clock: systemClock, call: { signal: new AbortController().signal } };
  await waitUntil(context, { intervalMs: 50, timeoutMs: startTimeoutMs }, () => bot.problems().length === 0);
  for (let reported: string | undefined; ; await systemClock.sleep(5_000)) {
    const problems = bot.problems().join('; ');
    if (problems === reported) continue;
    reported = problems;
    if (problems === '') log.info({}, 'ready');
    else log.warn({ reason: problems }, bot.isReady() ? 'degraded' : 'not ready');
  }
}

/**
 * Runs `chatelaine doctor`. It passes on the configuration's path instead of loading the file, so that the doctor can
 * report the file's errors as findings.
 */
function doctor({ config, output, words }: CliOptions): Promise<number> {
  const options = { config, clock: systemClock, log: terminalLog(), version };
  return runDoctor(options, { ...terminal, output, signal: abortOnStop(interrupted) }, words);
}

function terminalLog(): Log {
  const level = process.env['CHATELAINE_LOG'];
  if (level === undefined) return silentLog;
  // The log goes to standard error, because a script may be parsing standard output.
  return createLog(level, version, { write: (line) => void process.stderr.write(line) });
}

function usedCluster({ own, loaded }: CliMode, { cluster }: CliOptions): UsedCluster {
  if (own === undefined) return configuredCluster(loaded.configuration.kubernetes);
  return { ...cluster, context: own.connection.config.getCurrentContext() };
}

async function runCommand(
  { adapt, adaptSurface = (surface) => surface, ...setup }: CliMode,
  options: CliOptions,
  signal: AbortSignal,
): Promise<number> {
  const { output, failIfUnhealthy, words } = options;
  const { loaded } = setup;
  const style = { ...styleFor(options), cluster: usedCluster(setup, options) };
  const steps = output === 'json' ? { write: () => undefined } : terminal;
  const runner = await startTerminal(
    { clock: systemClock, log: terminalLog(), version, readValueFile: readFileOrInput, ...setup },
    adaptSurface(
      createTerminalSurface({
        ...steps,
        style,
        redraws: process.stdout.isTTY,
        listsSteps: options.ownLogin !== undefined,
      }),
    ),
  );
  // Interrupting the command doesn't stop its operation: closing the runner hands the operation over to the bot.
  signal.addEventListener('abort', () => queueMicrotask(() => void runner.close()));
  try {
    // Continue even if the caches didn't fill: each command reports an unreachable cluster itself, and `vault status`
    // works without the cluster.
    const loading = runner.ready(AbortSignal.any([signal, AbortSignal.timeout(readyTimeoutMs)]));
    const progress = openProgress(terminal.writeError, process.stderr.isTTY);
    await progress.whileLoading(loading.catch(() => undefined));
    return await runCli(
      {
        ...terminal,
        style,
        dispatcher: adapt?.(runner) ?? runner.dispatcher,
        progress,
        output,
        signal,
        failIfUnhealthy,
        findName: slackNames(loaded, terminalLog()),
      },
      words,
    );
  } finally {
    await runner.close();
  }
}

/** Returns a signal that is aborted when the user presses Ctrl-C, or the process is told to stop. */
function abortOnStop(reason: () => ChatelaineError): AbortSignal {
  const stop = new AbortController();
  void stopSignal().then(() => stop.abort(reason()));
  return stop.signal;
}

function interrupted(): ChatelaineError {
  return new ChatelaineError({
    code: 'stopping',
    activity: 'running the command',
    problem: 'the command was interrupted',
    state: 'If a change had started, a bot pod will finish it. A request for a value may still be open.',
    next: say`Run ${suggest('secret status')} to check the result.`,
  });
}

/**
 * Sets V8 flags that halve the bot's memory use and cost a little speed, which is acceptable because the bot mostly
 * waits for I/O. Ten thousand ExternalSecrets arrive as about 20 MB of JSON. By default, V8 responds to such a burst
 * by growing its young generation, and keeps that memory.
 *
 * Call this after the libraries are loaded. Setting the flags earlier would slow startup by a third.
 */
function saveMemory(): void {
  setFlagsFromString('--optimize-for-size');
  setFlagsFromString('--max-semi-space-size=2');
  skipWasmOptimisation();
}

/** Optimising undici's HTTP parser, which is WebAssembly, would take 15 MB and a tenth of the startup time. */
function skipWasmOptimisation(): void {
  setFlagsFromString('--no-wasm-dynamic-tiering');
  setFlagsFromString('--no-wasm-tier-up');
}

function printUsageError(text: string, command?: string): number {
  const help = ['chatelaine', command, '--help'].filter(Boolean).join(' ');
  return printError(`${text}\nFor usage, run: ${help}`, exitCodes.usage);
}

function printError(text: string, code: number): number {
  terminal.writeError(`chatelaine: ${text}\n`);
  return code;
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
  // Force an exit only if a library's open sockets keep the process running. Calling `exit` at once can hang forever in
  // Node 24: it waits for V8's compiler threads, which wait for this thread to collect garbage (nodejs/node#54918).
  setTimeout(() => process.exit(), 250).unref();
}

// The bundle is a script, so it can't use top-level await.
void runMain();
