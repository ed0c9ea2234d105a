/** Runs the CLI and the MCP server in this process, so that they share its clock. Each command starts its own. */

import { readFileSync } from 'node:fs';
import { PassThrough } from 'node:stream';
import { stringify } from 'yaml';
import { commands } from '../../../../commands/index.ts';
import { startTerminal } from '../../../../src/app.ts';
import { silentLog } from '../../../../src/core/log.ts';
import type { OperationSurface } from '../../../../src/core/ports/surface.ts';
import { runCli } from '../../../../src/interfaces/terminal/cli.ts';
import { readCommandLine } from '../../../../src/interfaces/terminal/command-line.ts';
import { serveMcp } from '../../../../src/interfaces/terminal/mcp/mcp.ts';
import { readOwnLoginFlags } from '../../../../src/interfaces/terminal/own-login.ts';
import { createTerminalSurface } from '../../../../src/interfaces/terminal/terminal-surface.ts';
import { readConfiguration } from '../../../../src/setup/config/load.ts';
import { timeoutSignal } from '../../../support/fast-clock.ts';
import { clock } from './time.ts';

export interface TerminalSetup {
  readonly configuration: object;
  readonly env: Readonly<Record<string, string>>;
}

export interface Answer {
  readonly origin: string;
  readonly text: string;
  /** The JSON for scripts and agents. */
  readonly result?: {
    readonly outcome: string;
    readonly plan?: { readonly id: string; readonly findings?: readonly string[] };
  };
}

const file = 'chatelaine.yaml';

async function connect(
  { configuration, env }: TerminalSetup,
  surface: OperationSurface,
  signer: 'terminal' | 'agent',
) {
  const readFile = (path: string): string => readFileSync(path, 'utf8');
  const loaded = readConfiguration(stringify(configuration), file, {
    env,
    readFile,
    terminal: true,
  });
  const runner = await startTerminal({ loaded, clock, log: silentLog, version: 'test' }, surface, signer);
  await runner.ready(timeoutSignal(60_000));
  return runner;
}

export async function runScript(setup: TerminalSetup, line: string): Promise<Answer> {
  const argv = `secret ${line} --config ${file} --output json`.split(' ');
  const { options } = readCommandLine(argv, {});
  const { words, output } = { ...options, ...readOwnLoginFlags(options, {}) };
  const style = { colours: false, width: 200 };
  const runner = await connect(
    setup,
    createTerminalSurface({ style, redraws: false, write() {} }),
    'terminal',
  );
  const printed: string[] = [];
  const write = (text: string): void => void printed.push(text);
  const { signal } = new AbortController();
  try {
    const code = await runCli({ dispatcher: runner.dispatcher, style, output, signal, write }, words);
    const { title, lines, result } = JSON.parse(printed.join(''));
    const text = `${JSON.stringify({ title, lines })}\n(exit code ${code})`;
    return { origin: `chatelaine secret ${line}`, text, result };
  } finally {
    await runner.close();
  }
}

/** Returns once the operation has ended, even if the tool has answered that it is in progress. */
export async function callTool(setup: TerminalSetup, name: string, args: object): Promise<Answer> {
  const input = new PassThrough();
  const answered = Promise.withResolvers<{ content: { text: string }[]; structuredContent: Answer }>();
  const server = serveMcp({
    commands,
    input,
    version: 'test',
    clock: { ...clock, sleep: (milliseconds, signal) => clock.sleep(milliseconds * 10, signal) },
    connect: (surface) => connect(setup, surface, 'agent'),
    write(text) {
      const { id, result, error } = JSON.parse(text);
      if (error !== undefined) answered.reject(new Error(error.message));
      else if (id === 2) answered.resolve(result);
    },
  });
  const hello = {
    protocolVersion: '2025-06-18',
    capabilities: {},
    clientInfo: { name: 'test', version: '1' },
  };
  for (const message of [
    { id: 1, method: 'initialize', params: hello },
    { method: 'notifications/initialized' },
    { id: 2, method: 'tools/call', params: { name, arguments: args } },
  ])
    input.write(`${JSON.stringify({ jsonrpc: '2.0', ...message })}\n`);
  try {
    const { content, structuredContent } = await answered.promise;
    return {
      origin: `${name} ${JSON.stringify(args)}`,
      text: content[0].text,
      result: structuredContent.result,
    };
  } finally {
    input.end();
    await server.close();
  }
}
