import { randomUUID } from 'node:crypto';
import { userInfo } from 'node:os';
import type { Answer, Card, Field, Step, Table } from '../core/card.ts';
import { plainText, stateMark, stepMark } from '../core/card.ts';
import { ChatelaineError } from '../core/errors.ts';
import type { Actor } from '../core/names.ts';
import type { CommandResult } from '../core/result.ts';
import { describeDuration } from '../core/time.ts';
import type { Command, Dispatcher } from '../dispatcher/command.ts';
import { parseCommand } from '../dispatcher/parse.ts';
import type { OperationSurface } from '../ports/surface.ts';
import type { Report } from './result.ts';
import { reportAnswer, reportUsage } from './result.ts';

export interface CliContext {
  readonly dispatcher: Dispatcher;
  readonly style: TerminalStyle;
  readonly output: 'text' | 'json';
  readonly signal: AbortSignal;
  readonly write: (text: string) => void;
}

/** 0: done, or answered. 1: not done. 2: wrong arguments. 3: partly done, or not proven. */
export const exitCodes = { done: 0, failed: 1, usage: 2, partial: 3 } as const;

/** Runs one command as the shell's user, prints its card, and returns the exit code. */
export async function runCli(context: CliContext, words: readonly string[]): Promise<number> {
  const { dispatcher, signal } = context;
  const actor = localActor('terminal');
  const reading = dispatcher.parse(words, actor, () => true);
  if (reading.kind !== 'ready') {
    print(context, reportUsage(reading.card, reading.code));
    return reading.card.state === 'info' ? exitCodes.done : exitCodes.usage;
  }
  const { command, given } = reading;
  const answer = await dispatcher.run({
    command,
    given,
    actor,
    replyTo: { surface: 'terminal' },
    deliveryId: randomUUID(),
    signal,
  });
  return finish(context, command, answer);
}

/** Whoever has the configuration and its credentials can do this anyway. The name is for the record. */
export function localActor(id: 'terminal' | 'agent'): Actor {
  const user = safeUserName();
  return { id, name: id === 'agent' ? `agent of ${user}` : user, surface: 'terminal' };
}

function safeUserName(): string {
  try {
    return userInfo().username;
  } catch {
    return 'terminal';
  }
}

export function print(
  { output, style, write }: Pick<CliContext, 'output' | 'style' | 'write'>,
  card: Card | Report,
): void {
  write(output === 'json' ? `${JSON.stringify(card, undefined, 2)}\n` : renderCard(card, style));
}

const exitCodeByOutcome: Readonly<Record<CommandResult['outcome'], number>> = {
  done: exitCodes.done,
  warning: exitCodes.done,
  answered: exitCodes.done,
  waiting: exitCodes.done,
  partial: exitCodes.partial,
  'not-started': exitCodes.failed,
  'in-progress': exitCodes.failed,
  failed: exitCodes.failed,
  invalid: exitCodes.usage,
};

/** An operation has already shown its card. With JSON output, only the last card is printed. */
function finish(context: CliContext, command: Command, answer: Answer): number {
  const report = reportAnswer(command, answer);
  if (context.output === 'json') print(context, { ...report, ...answer.jsonParts?.() });
  else if (answer.card !== undefined) print(context, report);
  // A query also fails if its answer is an outage, such as a sealed Vault.
  return report.state === 'failure' ? exitCodes.failed : exitCodeByOutcome[report.result.outcome];
}

export type CliReading =
  | { readonly kind: 'run'; readonly options: CliOptions }
  | { readonly kind: 'wrong'; readonly why: string };

export interface CliOptions {
  readonly config: string;
  readonly output: 'text' | 'json';
  readonly words: readonly string[];
}

/** Separates `--config FILE` and `--output text|json` from the command's words. No words start the bot. */
export function readCommandLine(
  argv: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): CliReading {
  // Everything after `--` belongs to the command, whatever it looks like.
  const end = argv.includes('--') ? argv.indexOf('--') : argv.length;
  const { words, flags, flagWithoutValue } = parseFlags(argv.slice(0, end));
  if (flagWithoutValue !== undefined) return { kind: 'wrong', why: `${flagWithoutValue} needs a value` };
  const output = flags.get('--output') ?? 'text';
  if (output !== 'text' && output !== 'json') return { kind: 'wrong', why: '--output is text or json' };
  const config = flags.get('--config') ?? env['CHATELAINE_CONFIG'] ?? 'chatelaine.yaml';
  return { kind: 'run', options: { config, output, words: [...words, ...argv.slice(end)] } };
}

interface ParsedFlags {
  readonly words: readonly string[];
  readonly flags: ReadonlyMap<string, string>;
  readonly flagWithoutValue?: string;
}

function parseFlags(argv: readonly string[]): ParsedFlags {
  const words: string[] = [];
  const flags = new Map<string, string>();
  const remaining = [...argv];
  for (let word = remaining.shift(); word !== undefined; word = remaining.shift()) {
    const [name, inline] = splitFlag(word);
    if (name !== '--config' && name !== '--output') {
      words.push(word);
      continue;
    }
    const value = inline ?? remaining.shift();
    if (value === undefined) return { words, flags, flagWithoutValue: name };
    flags.set(name, value);
  }
  return { words, flags };
}

function splitFlag(word: string): readonly [string, string | undefined] {
  const at = word.indexOf('=');
  return at < 0 ? [word, undefined] : [word.slice(0, at), word.slice(at + 1)];
}

/** Answers help and unknown commands, which need no configuration. Undefined for everything else. */
export function answerWithoutConfiguration(
  commands: readonly Command[],
  words: readonly string[],
): Report | undefined {
  if (words.length === 0) return undefined;
  const find = (): never => {
    throw new ChatelaineError({
      code: 'no-such-secret',
      doing: 'looking for a secret',
      wrong: 'nothing was connected',
      state: 'Nothing changed.',
      next: 'Ask with a configuration.',
    });
  };
  const secretsFor = () => ({ find, all: () => [], consumersOf: () => [] });
  const reading = parseCommand({ commands, secretsFor }, words, localActor('terminal'));
  if (reading.kind !== 'answer') return undefined;
  const isOverview = words.length === 1 && /^(?:--)?help$/.test(words[0] ?? '');
  if (!isOverview) return reportUsage(reading.card, reading.code);
  return reportUsage({ ...reading.card, fields: [...(reading.card.fields ?? []), ...ownCommands] });
}

/** What there is in a terminal alone. */
const ownCommands: readonly Field[] = [
  { label: 'init', value: 'Look at your cluster, and write the files that have Flux install Chatelaine' },
  { label: 'init vault', value: 'Let Vault know the bot' },
  { label: 'doctor', value: 'The same as /vault doctor, also before the bot starts' },
  { label: 'migrate', value: 'Review and sign the records of an older release' },
  { label: 'mcp', value: 'Serve the commands to a coding agent, as tools' },
];

export interface Output {
  readonly style: TerminalStyle;
  /** Whether earlier output can be overwritten. */
  readonly redraws: boolean;
  write(text: string): void;
}

export interface TerminalStyle {
  readonly colours: boolean;
  /** In columns. */
  readonly width: number;
}

/**
 * Shows an operation's card. If the terminal can redraw, the card is updated in place; otherwise its title is
 * printed first, and the whole card at the end.
 */
export function createTerminalSurface(output: Output): OperationSurface {
  let drawnRows = 0;
  let lastText = '';
  const draw = (card: Card): void => {
    const text = renderCard(card, output.style);
    if (text === lastText) return;
    lastText = text;
    // Moves the cursor up over the drawn lines, and clears from there.
    if (drawnRows > 0) output.write(`\u001b[${drawnRows}A\u001b[J`);
    output.write(text);
    drawnRows = countRows(text, output.style.width);
  };
  return {
    async show(_place, card) {
      if (output.redraws) draw(card);
      else if (card.state === 'working')
        output.write(renderCard({ state: card.state, title: card.title }, output.style));
      else output.write(renderCard(card, output.style));
      return { surface: 'terminal' };
    },
    async update(_shown, card, { final: isLast }) {
      if (output.redraws) draw(card);
      else if (isLast) output.write(renderCard(card, output.style));
    },
    // Nothing to remove: no other process shows the operations of a terminal.
    remove: () => Promise.resolve(),
    // Whoever asked in a terminal sees the card itself.
    reply: () => Promise.resolve(),
  };
}

/** A card as text, ending in a line break. Colours only repeat what the mark and the words say. */
export function renderCard(card: Card, style: TerminalStyle): string {
  const lines = [
    ...(card.lines ?? []).map((line) => plainText(line)),
    ...fieldLines(card),
    ...(card.table === undefined ? [] : tableLines(card.table, style.width - 2)),
    ...stepLines(card.steps ?? [], style.width - 2),
    ...(card.details ?? []).map((line) => plainText(line)),
    ...(card.links ?? []).map(({ label, url }) => `${label}: ${url}`),
    ...(card.actions ?? []).map(({ label, command }) => `${label}: /${command}`),
    ...(card.requestId === undefined ? [] : [`Request ${card.requestId}`]),
  ];
  return [titleLine(card, style), ...lines.map((line) => `  ${sanitise(line)}`), ''].join('\n');
}

function fieldLines({ fields = [] }: Card): readonly string[] {
  const width = Math.max(0, ...fields.map(({ label }) => label.length));
  return fields.map(({ label, value }) => `${label.padEnd(width)}   ${plainText(value)}`);
}

function tableLines({ columns, rows }: Table, width: number): readonly string[] {
  const all = [columns, ...rows];
  const widths = columns.map((_, column) => Math.max(...all.map((row) => (row[column] ?? '').length)));
  return all.map((row) => {
    const line = row
      .map((cell, column) => cell.padEnd(widths[column] ?? 0))
      .join('  ')
      .trimEnd();
    return line.length > width ? `${line.slice(0, width - 1)}…` : line;
  });
}

function stepLines(steps: readonly Step[], width: number): readonly string[] {
  return steps.map((step) => {
    const text = `${stepMark(step.state)} ${plainText(step.text)}`;
    if (step.tookMs === undefined) return text;
    const took = describeDuration(step.tookMs).padStart(8);
    return `${text.padEnd(Math.min(64, width - took.length - 1))} ${took}`;
  });
}

const colourCodes = { working: 36, waiting: 36, success: 32, warning: 33, failure: 31, info: 0 } as const;

/** The only escape sequences in the output are ours, around text that is already sanitised. */
function titleLine(card: Card, { colours }: TerminalStyle): string {
  const title = sanitise(`${stateMark(card.state)} ${plainText(card.title)}`);
  const askedBy = card.askedBy === undefined ? '' : sanitise(`   asked by @${card.askedBy.name}`);
  const code = colourCodes[card.state];
  return colours && code !== 0 ? `\u001b[${code}m${title}\u001b[0m${askedBy}` : `${title}${askedBy}`;
}

/**
 * Threat: text from the cluster, from Vault or from the person asking could move the cursor, recolour earlier
 * output, forge further lines or reverse the reading direction. Every such character becomes a dot.
 */
export function sanitise(line: string): string {
  return line.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}]/gu, '·');
}

/** The number of rows that a text takes up, as the terminal wraps long lines. */
function countRows(text: string, width: number): number {
  // oxlint-disable-next-line no-control-regex -- the colours of a title, which take no room
  const lines = text.replace(/\u001b\[\d+m/g, '').split('\n');
  return lines.slice(0, -1).reduce((rows, line) => rows + Math.max(1, Math.ceil(line.length / width)), 0);
}
