/** Renders a card as terminal text. */

import {
  type Card,
  type Inline,
  plainText,
  type Step,
  stateMark,
  stepMark,
  type Table,
} from '../../core/cards/card.ts';
import { mapTexts, renderBotCommandsInCard } from '../../core/cards/commands.ts';
import { sanitise } from '../../core/sanitize.ts';
import { describeDuration } from '../../core/time.ts';
import { type UsedCluster, withOwnContext } from './own-context.ts';
import { withOwnProgram } from './own-program.ts';
import type { ShellFormatter } from './shell-commands.ts';

export interface TerminalStyle {
  readonly colours: boolean;
  /** The terminal's width in columns. */
  readonly width: number;
  /** Converts suggested commands for a shell. Without it, they are shown as slash commands. */
  readonly formatCommand?: ShellFormatter;
  /** The words that start this CLI, for a printed line of `chatelaine write`. */
  readonly program?: string;
  /** For a printed command of kubectl or Helm. */
  readonly cluster?: UsedCluster;
  /** Shows times in the local time zone, instead of as ISO 8601. */
  readonly hasLocalTimes?: boolean;
  /** Leaves out what Slack has under Details. For a person who didn't ask for `--verbose`. */
  readonly isBrief?: boolean;
}

/** Renders a card as text that ends in a line break. Colours only repeat what the icon and the words say. */
export function renderCard(original: Card, style: TerminalStyle): string {
  const card = adaptCard(style.isBrief === true ? briefCard(original) : original, style);
  const lines = [
    ...(card.lines ?? []).map((line) => plainText(line)),
    ...snippetLines(card),
    ...fieldLines(card),
    ...(card.table === undefined ? [] : tableLines(card.table, style.width - 2)),
    ...stepLines(card.steps ?? [], style.width - 2),
    ...(card.details ?? []).map((line) => plainText(line)),
    ...(card.links ?? []).map(({ label, url }) => `${label}: ${url}`),
    ...actionLines(card, style),
    ...(card.requestId === undefined ? [] : [`Request ${card.requestId}`]),
  ];
  return [titleLine(card, style), ...lines.map((line) => `  ${sanitise(line)}`), ''].join('\n');
}

/** A failure keeps its details. So do an operation that partly failed, and a preview, where they may be the plan. */
function briefCard({ askedBy: _askedBy, ...card }: Card): Card {
  const { details: _details, requestId: _id, steps = [], ...brief } = card;
  const isFinished = steps.length > 0 && steps.every(({ state }) => state === 'done');
  const isWarned = card.state === 'warning' && card.steps !== undefined;
  const hasFailed = card.state === 'failure' || (isWarned && !isFinished);
  if (hasFailed || card.actions?.some(({ confirms }) => confirms)) return card;
  const isShown = ({ state }: Step): boolean => !(isWarned || card.state === 'success') || state !== 'done';
  return { ...brief, steps: steps.filter(isShown) };
}

function adaptCard(given: Card, { formatCommand, program, cluster, hasLocalTimes }: TerminalStyle): Card {
  const original = withOwnProgram(withOwnContext(given, cluster), program);
  const card = formatCommand === undefined ? original : renderBotCommandsInCard(original, formatCommand);
  return hasLocalTimes === true ? mapTexts(card, (text) => [text].flat().map(withLocalTime)) : card;
}

/** Formats a time like `2026-12-01 15:04:05 UTC+01:00`. */
function withLocalTime(part: Inline): Inline {
  if (typeof part === 'string' || !('time' in part)) return part;
  const time = new Date(part.time);
  const offsetMs = -time.getTimezoneOffset() * 60_000;
  if (Number.isNaN(time.getTime())) return part;
  const local = new Date(time.getTime() + offsetMs).toISOString().slice(0, 19).replace('T', ' ');
  const offset = `${offsetMs < 0 ? '-' : '+'}${new Date(Math.abs(offsetMs)).toISOString().slice(11, 16)}`;
  return `${local} UTC${offsetMs === 0 ? '' : offset}`;
}

function actionLines({ actions = [] }: Card, { formatCommand }: TerminalStyle): readonly string[] {
  return actions.map((action) => {
    const { command } = action.inTerminal ?? action.command;
    return `${action.label}: ${formatCommand?.(command) ?? command}`;
  });
}

function snippetLines({ snippet }: Card): readonly string[] {
  return snippet === undefined ? [] : ['', ...snippet, ''];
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

/** The colour codes added here are the only escape sequences in a card. The text inside them is already sanitised. */
function titleLine(card: Card, { colours }: TerminalStyle): string {
  const title = sanitise(`${stateMark(card.state)} ${plainText(card.title)}`);
  const askedBy = card.askedBy === undefined ? '' : sanitise(`   asked by @${card.askedBy.name}`);
  const code = colourCodes[card.state];
  return colours && code !== 0 ? `\u001b[${code}m${title}\u001b[0m${askedBy}` : `${title}${askedBy}`;
}
