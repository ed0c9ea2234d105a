/** Lets a person tick the rows of a numbered list. It only prints lines, so it works in a terminal of any size. */

import { fitLines, screen } from '../screen.ts';
import type { Checked, Prompt } from './prompt.ts';

export interface Row {
  /** Explains the effect of ticking the row. Rows with the same heading are listed together. */
  readonly heading: string;
  readonly label: string;
  readonly notes?: readonly string[];
  /** Only shown on request. */
  readonly evidence?: string;
  readonly startsTicked?: boolean;
  readonly isEditable?: boolean;
  /** A row that must be ticked too. */
  readonly needs?: Row | undefined;
}

export interface Ticks<Item> {
  readonly ticked: ReadonlySet<Item>;
  /** The ticked items that the person wants to be asked about. */
  readonly edited: ReadonlySet<Item>;
}

interface Checklist {
  readonly rows: readonly Row[];
  readonly ticked: Set<Row>;
  readonly edited: Set<Row>;
}

export function startChecklist(rows: readonly Row[]): Checklist {
  return { rows, ticked: new Set(rows.filter(({ startsTicked }) => startsTicked)), edited: new Set() };
}

/** Returns the rows that are ticked when the person enters an empty line, or yes. */
export async function askChecklist(prompt: Prompt, all: readonly Row[]): Promise<Ticks<Row>> {
  const rows = [...Map.groupBy(all, ({ heading }) => heading).values()].flat();
  const list = startChecklist(rows);
  prompt.say(...describeRows(list, rows, []));
  for (;;) {
    const edits = await prompt.ask({
      name: 'review',
      ask: `Review the list: ${list.ticked.size} of ${rows.length} ticked. Press Enter to continue.`,
      hint: 'Type numbers to tick (1 3 5-9), -3 to untick, ?3 for evidence, ? for the list.',
      read: (typed) => (/^(?:y|yes)?$/i.test(typed) ? checkNeeds(list) : parseEdits(typed, rows)),
    });
    if (edits.length === 0) return list;
    for (const { action, row } of edits) {
      if (action === 'tick' || action === 'edit') list.ticked.add(row);
      if (action === 'edit') list.edited.add(row);
      if (action === 'untick') {
        list.ticked.delete(row);
        list.edited.delete(row);
      }
    }
    const named = rows.filter((each) => edits.some(({ row }) => row === each));
    const explained = edits.filter(({ action }) => action === 'explain').map(({ row }) => row);
    prompt.say(...describeRows(list, named, explained));
  }
}

interface Edit {
  readonly action: 'tick' | 'untick' | 'edit' | 'explain' | 'show';
  readonly row: Row;
}

const actionsByPrefix: Readonly<Record<string, Edit['action']>> = {
  '-': 'untick',
  e: 'edit',
  '?': 'explain',
};

/** One wrong word rejects the whole line, which is never quoted, because it may be a pasted token. */
function parseEdits(typed: string, rows: readonly Row[]): Checked<readonly Edit[]> {
  if (typed === '?') return { answer: rows.map((row) => ({ action: 'show', row })) };
  const edits = splitWords(typed).map((word) => {
    const [, prefix = '', from, to = from] = /^([-e?]?)([1-9]\d*)(?:-(\d+))?$/.exec(word) ?? [];
    const named = Number(to) <= rows.length ? rows.slice(Number(from) - 1, Number(to)) : [];
    return named.map((row) => ({ action: actionsByPrefix[prefix] ?? 'tick', row }));
  });
  if (edits.flat().some(({ action, row }) => action === 'edit' && !row.isEditable))
    return { problem: 'e only works for a row with a guessed or unknown field' };
  return edits.length === 0 || edits.some((each) => each.length === 0)
    ? { problem: `enter numbers or ranges within 1-${rows.length}, or press Enter to continue` }
    : { answer: edits.flat() };
}

/** A prefix also applies to the numbers that follow it after a comma, so `-1,2` unticks both rows. */
function splitWords(typed: string): readonly string[] {
  return typed.split(/\s+/).flatMap((group) => {
    let prefix = '';
    return (group.match(/[^,]+/g) ?? []).map((word) => {
      if (/^\d/.test(word)) return prefix + word;
      prefix = word.charAt(0);
      return word;
    });
  });
}

function checkNeeds({ rows, ticked }: Checklist): Checked<readonly Edit[]> {
  const unmet = [...ticked].flatMap((row) =>
    row.needs === undefined || ticked.has(row.needs)
      ? []
      : `${rows.indexOf(row) + 1} needs ${rows.indexOf(row.needs) + 1}`,
  );
  return unmet.length === 0
    ? { answer: [] }
    : { problem: `${unmet.join(', ')}. Tick both, or untick the first` };
}

/** A long group repeats its heading, so that each row fits on one screen with it. */
function describeRows(list: Checklist, shown: readonly Row[], explained: readonly Row[]): readonly string[] {
  const blocks: string[][] = [];
  for (const [at, row] of shown.entries()) {
    const lines = describeRow(list, row, explained.includes(row));
    const block = row.heading === shown[at - 1]?.heading ? blocks.at(-1) : undefined;
    if (block !== undefined && block.length + lines.length <= screen.rows) block.push(...lines);
    else blocks.push(['', ...fitLines(row.heading), ...lines]);
  }
  return blocks.flat();
}

function describeRow({ rows, ticked, edited }: Checklist, row: Row, isExplained: boolean): readonly string[] {
  const { label, notes = [], needs, evidence } = row;
  const mark = edited.has(row) ? 'e' : 'x';
  const start = `${String(rows.indexOf(row) + 1).padStart(3)} [${ticked.has(row) ? mark : ' '}] `;
  const need = needs === undefined || ticked.has(needs) ? '' : ` (needs ${rows.indexOf(needs) + 1})`;
  const more = isExplained && evidence !== undefined ? [...notes, evidence] : notes;
  return [
    ...fitLines(label + need, start),
    ...more.flatMap((each) => fitLines(each, ' '.repeat(start.length))),
  ];
}
