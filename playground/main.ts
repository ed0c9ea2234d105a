/**
 * The entry point of `chatelaine playground`, which runs the real bot against mocks of Slack, Vault, Kubernetes and the
 * Git host. It serves a web page, or prints a text conversation with --say. With --real, only Slack is mocked.
 */

import { createWriteStream } from 'node:fs';
import { type Bot, startBot } from '../src/app.ts';
import { systemClock } from '../src/core/clock.ts';
import { createLog } from '../src/core/log.ts';
import { commandHelp } from '../src/interfaces/terminal/help-text.ts';
import { stopSignal } from '../src/interfaces/terminal/stop-signal.ts';
import { playgroundSpec } from '../src/interfaces/terminal/terminal-commands.ts';
import { loadConfiguration } from '../src/setup/config/load.ts';
import { version } from '../src/version.ts';
import { aloneOnHost, signingKeys } from './configuration.ts';
import type { Received } from './http-stand-in.ts';
import { type PlaygroundOptions, readOptions } from './options.ts';
import { startPage } from './page/server.ts';
import { openRealScene } from './real/scene.ts';
import { startServers } from './real/servers.ts';
import type { Scene } from './scene.ts';
import { channels, people } from './slack/seed.ts';
import { openStandInScene } from './stand-in-scene.ts';
import { actByLine, type Conversation, converse, findPerson } from './text-client.ts';
import { waitFor } from './wait-for.ts';

function printStatus(line: string): void {
  process.stderr.write(`${line}\n`);
}

interface Transcript {
  readonly record?: (received: Received) => void;
  close(): Promise<void>;
}

function openTranscript(path: string | undefined): Transcript {
  if (path === undefined) return { close: () => Promise.resolve() };
  const file = createWriteStream(path, { flags: 'w' });
  return {
    record: (received) =>
      void file.write(`${JSON.stringify({ at: new Date().toISOString(), ...received })}\n`),
    close: () => new Promise((resolve) => file.end(resolve)),
  };
}

async function startBotIn({ config, env }: Scene): Promise<Bot> {
  const loaded = loadConfiguration(config, { env });
  const log = createLog(loaded.configuration.log.level, version, {
    write: (line) => void process.stderr.write(line),
  });
  const bot = await startBot({ loaded, clock: systemClock, log, version });
  try {
    await waitFor(() => bot.problems().length === 0, 'the bot to be ready', 20_000);
  } catch (error) {
    await bot.close();
    throw error;
  }
  return bot;
}

/** Runs the playground and returns its exit code. Always shuts everything down. */
async function runPlayground(options: PlaygroundOptions): Promise<number> {
  const transcript = openTranscript(options.transcript);
  const { record } = transcript;
  const git = options.alone ? aloneOnHost : {};
  const scene = options.real
    ? await openRealScene(await startServers(printStatus), { record, tell: printStatus, git })
    : await openStandInScene({ clusters: options.clusters, deployer: options.deployer, record, git });
  try {
    const bot = await startBotIn(scene);
    try {
      if (options.lines.length > 0) return (await runLines(scene, options)) ? 0 : 1;
      await servePage(scene, options.port);
      return 0;
    } finally {
      await bot.close();
    }
  } finally {
    await scene.close();
    await transcript.close();
  }
}

async function main(): Promise<number> {
  const options = readOptions(process.argv.slice(2));
  if (!options.help) return runPlayground(options);
  process.stdout.write(commandHelp(playgroundSpec));
  return 0;
}

const roles: Readonly<Record<string, string>> = {
  [people.requester]: 'can rotate and create secrets in media and home',
  [people.admin]: 'admin',
  [people.viewer]: 'read-only',
  [people.guest]: 'guest, no access',
  [people.stranger]: 'from another workspace, no access',
};

const examples = ['/secret rotate media/jellyfin api-key', '/secret new', '/vault status', '/secret list'];

/**
 * The secrets whose ExternalSecret is broken on purpose in the seed data, so that playground users get to see an
 * alert.
 */
const staged = ['home/mealie'];

/** Serves the page until the process is interrupted. Throws if the port is in use. */
async function servePage(scene: Scene, port: number): Promise<void> {
  const { slack, git, panels, switches } = scene;
  const page = await startPage({
    port,
    slack,
    git,
    panels,
    switches,
    user: people.requester,
    roles,
    examples,
    staged,
  }).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'EADDRINUSE') throw error;
    throw new Error(
      `port ${port} is already in use. Choose another with --port, or use --port 0 for any free port.`,
    );
  });
  const cli =
    scene.kubeconfig === undefined
      ? ''
      : `Optional: to use the CLI or a script with its bot, run this in another shell:
  export CHATELAINE_CONFIG=${scene.config} TERMINAL_KEYS=${signingKeys.TERMINAL_KEYS}
To point the CLI at its simulated cluster, without the bot, set KUBECONFIG=${scene.kubeconfig} (kubectl can't use it)\n`;
  process.stdout.write(`The playground is at ${page.url}\n${cli}Press Ctrl-C to stop it.\n`);
  await stopSignal();
  await page.close();
}

/**
 * Runs the --say and --git arguments in order. Returns false if any of them failed. An informational reply from the
 * bot is not a failure.
 */
async function runLines({ slack, git }: Scene, { lines, as }: PlaygroundOptions): Promise<boolean> {
  const { id: user } = findPerson(slack.seed, as);
  const write = (text: string): void => void process.stdout.write(`${text}\n`);
  const conversation: Conversation = { slack, user, channel: channels.platform, write, staged };
  let succeeded = true;
  for (const each of lines) {
    const run =
      each.kind === 'say' ? converse(conversation, each.text) : actByLine(git, conversation, each.line);
    if (!(await run)) succeeded = false;
  }
  return succeeded;
}

try {
  process.exitCode = await main();
} catch (error) {
  printStatus(`playground: ${error instanceof Error ? error.message : 'failed to start'}`);
  process.exitCode = 2;
}
process.exit();
