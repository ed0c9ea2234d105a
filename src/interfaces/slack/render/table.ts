/** Renders a table as aligned lines in Slack code blocks. */

import type { Table } from '../../../core/cards/card.ts';
import { ellipsis, escape, toOneLine } from './mrkdwn.ts';

/** Length of a code block's fences and of the line about missing rows. */
const frame = '```\n\n```'.length + 24;

/**
 * A table as aligned lines in code blocks, each at most `maxBlock` characters long, and all together at most
 * `maxTotal`. The last line counts the rows that don't fit: "… 12 more".
 */
export function renderTable(table: Table, limits: { maxBlock: number; maxTotal: number }): readonly string[] {
  const rows = [table.columns.map(cleanCell), ...rowsThatMayFit(table, limits.maxTotal)];
  const aligned = (row: readonly string[]): readonly string[] =>
    table.endsWithNote ? row.slice(0, -1) : row;
  const widths = fitColumns(rows.map(aligned), table.minFirstWidth);
  const blocks: string[] = [];
  let current = '';
  let total = 0;
  for (const [index, row] of rows.entries()) {
    // Rows are aligned one at a time, because only a few hundred of possibly thousands fit.
    const line = escape(alignRow(aligned(row), widths) + noteLine(table, row, index));
    if (total + line.length + frame > limits.maxTotal) {
      blocks.push(fence(`${current}${ellipsis} ${table.rows.length + 1 - index} more`));
      return blocks;
    }
    if (current.length + line.length + frame > limits.maxBlock) {
      blocks.push(fence(current.trimEnd()));
      total += '```\n\n```'.length;
      current = '';
    }
    current += `${line}\n`;
    total += line.length + 1;
  }
  const missing = table.rows.length + 1 - rows.length;
  if (missing > 0) current += `${ellipsis} ${missing} more`;
  return [...blocks, fence(table.rows.length === 0 ? `${current}(none)` : current.trimEnd())];
}

/**
 * Returns the first rows, cleaned, and stops once they certainly exceed `maxTotal`. That keeps a table with ten
 * thousand rows cheap to render. Each cell is measured as at most an equal share of the line, because a column is
 * never narrowed below that. A note has at least a line of its own.
 */
function rowsThatMayFit(
  { columns, rows, endsWithNote }: Table,
  maxTotal: number,
): readonly (readonly string[])[] {
  const fitting: (readonly string[])[] = [];
  const share = Math.floor(roomFor(columns.length) / columns.length);
  let length = 0;
  for (const row of rows) {
    const cells = row.map(cleanCell);
    fitting.push(cells);
    for (const [index, cell] of cells.entries())
      length += Math.min(widthOf(cell), endsWithNote && index === cells.length - 1 ? maxWidth : share);
    if (length > maxTotal) break;
  }
  return fitting;
}

/** The heading, at index 0, has no note. */
function noteLine({ endsWithNote }: Table, row: readonly string[], index: number): string {
  const note = endsWithNote && index > 0 ? row.at(-1) : undefined;
  if (!note) return '';
  return wrapNote(note)
    .map((line, at) => `\n${cut(`${gap}${at === 0 ? '└' : ' '} ${line}`, maxWidth)}`)
    .join('');
}

const maxNoteLines = 4;

/** Starts a new line after a semicolon, or in a path after a slash, if the next part doesn't fit. */
function wrapNote(note: string): readonly string[] {
  const width = maxWidth - `${gap}└ `.length;
  const parts = note
    .split(/(?<=; )/)
    .flatMap((part) => (widthOf(part.trim()) > width ? part.split(/(?<=\/)/) : part));
  const lines: string[] = [];
  for (const part of parts) {
    const last = lines.at(-1);
    const isAdded =
      last !== undefined && (lines.length === maxNoteLines || widthOf((last + part).trim()) <= width);
    lines.push(isAdded ? `${lines.pop()}${part}` : part);
  }
  return lines.map((line) => line.trim());
}

function cleanCell(cell: string): string {
  return toOneLine(cell).trim().replaceAll('`', 'ˋ');
}

/** The maximum line width. On a laptop's screen, Slack wraps longer lines in a code block. */
const maxWidth = 76;

const gap = '  ';

const minColumnWidth = 6;

/** Starts from natural widths, and narrows the widest column until a line fits. */
function fitColumns(rows: readonly (readonly string[])[], minFirstWidth = 0): readonly number[] {
  const widths: number[] = [];
  for (const row of rows) {
    for (const [index, cell] of row.entries()) widths[index] = Math.max(widths[index] ?? 0, widthOf(cell));
  }
  const room = roomFor(widths.length);
  for (let over = sum(widths) - room; over > 0; over -= 1) {
    const from = (widths[0] ?? 0) > minFirstWidth ? 0 : 1;
    const widest = Math.max(...widths.slice(from));
    if (widest <= minColumnWidth) break;
    widths[widths.indexOf(widest, from)] = widest - 1;
  }
  return widths;
}

/** The width of a line without the gaps between its columns. */
function roomFor(columns: number): number {
  return Math.max(maxWidth - gap.length * (columns - 1), 0);
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}

function alignRow(row: readonly string[], widths: readonly number[]): string {
  const cells = row.map((cell, index) => pad(cell, widths[index] ?? minColumnWidth));
  return cut(cells.join(gap).trimEnd(), maxWidth);
}

function pad(cell: string, width: number): string {
  return cut(cell, width) + ' '.repeat(Math.max(0, width - widthOf(cell)));
}

/** Counts code points. Most texts have no surrogate pair, and needn't be split for that. */
function widthOf(text: string): number {
  return /[\u{10000}-\u{10ffff}]/u.test(text) ? Array.from(text).length : text.length;
}

function cut(text: string, width: number): string {
  if (widthOf(text) <= width) return text;
  return [...Array.from(text).slice(0, Math.max(0, width - 1)), ellipsis].join('');
}

function fence(content: string): string {
  return `\`\`\`\n${content}\n\`\`\``;
}
