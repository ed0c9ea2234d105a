import type { ErrorCode } from './errors.ts';
import { ChatelaineError, isUserError } from './errors.ts';
import { quotation } from './message.ts';
import type { Actor } from './names.ts';
import type { ResultFacts } from './result.ts';

/**
 * What a person is shown, independent of the surface: Slack renders it as Block Kit, a terminal as text.
 * Plain data, so that another replica can rebuild it from a journal.
 */
export interface Card {
  readonly state: CardState;
  /** What happened to what, in at most ten words: whoever reads nothing else knows whether they must act. */
  readonly title: Text;
  /** Bad news that nobody may overlook, such as a sealed Vault. */
  readonly isLoud?: boolean;
  /** A slip of the person who asked: a line without a sign. */
  readonly isQuiet?: boolean;
  /** What it means, and what is still open: one or two. */
  readonly lines?: readonly Text[];
  readonly fields?: readonly Field[];
  readonly table?: Table;
  /** Shown while it works. Afterwards they are details. */
  readonly steps?: readonly Step[];
  /** What nobody decides by. Where a surface has buttons, it is behind one. */
  readonly details?: readonly Text[];
  /** The likeliest first. */
  readonly actions?: readonly Action[];
  readonly links?: readonly Link[];
  readonly askedBy?: Actor;
  /** Finds the log lines. */
  readonly requestId?: string;
}

/**
 * working: not finished. waiting: for people. success: all confirmed. warning: partly done, or can't be proven.
 * info: an answer.
 */
export type CardState = 'working' | 'waiting' | 'success' | 'warning' | 'failure' | 'info';

/** Text with parts that each surface renders in its own way. Strings are plain text, never markup. */
export type Text = string | readonly Inline[];

export type Inline =
  | string
  | { readonly person: Actor }
  | { readonly time: string }
  | { readonly code: string };

export interface Field {
  readonly label: string;
  readonly value: Text;
}

export interface Step {
  readonly text: Text;
  readonly state: StepState;
  /** How long it took, or has taken so far, in milliseconds. */
  readonly tookMs?: number;
}

/** unsure: it ended, but its result can't be proven. */
export type StepState = 'waiting' | 'working' | 'done' | 'failed' | 'skipped' | 'unsure';

export interface Table {
  readonly columns: readonly string[];
  readonly rows: Rows;
}

export type Rows = Iterable<readonly string[]> & { readonly length: number; readonly toJSON?: () => unknown };

/** Rows that are built only when they are shown: of ten thousand, Slack shows a few hundred. */
export function lazyRows<T>(items: readonly T[], rowOf: (item: T) => readonly string[]): Rows {
  return {
    length: items.length,
    *[Symbol.iterator]() {
      for (const item of items) yield rowOf(item);
    },
    toJSON: () => items.map(rowOf),
  };
}

/** A button. Pressing it is the same as typing the command, with the rights of the person who pressed it. */
export interface Action {
  readonly label: string;
  /** A whole command without its slash: `secret status media/jellyfin`. Never a value. */
  readonly command: string;
  readonly style?: 'primary' | 'danger';
  /** Opens the command's form with all of this filled in, instead of running it. */
  readonly opensForm?: boolean;
}

export interface Link {
  readonly label: string;
  readonly url: string;
}

/** As plain text: people as @name, times as ISO 8601. */
export function plainText(text: Text): string {
  if (typeof text === 'string') return text;
  return text.map(plainInline).join('');
}

const userId = /\b[UW][A-Z0-9]{7,20}\b/;

const isoTime = /\b\d{4}-\d\d-\d\dT\d\d:\d\d(?::\d\d(?:\.\d{1,9})?)?Z/;

const markup = new RegExp(`${quotation.source}|\`([^\`]+)\`|(${isoTime.source})|(${userId.source})`, 'g');

/**
 * The only parser of message text (docs/decisions/0016-structured-messages.md): finds code between backticks, times,
 * and the given Slack user IDs. Quotations stay text.
 */
export function formatWords(words: string, mentions: readonly string[] = []): readonly Inline[] {
  const parts: Inline[] = [];
  let end = 0;
  for (const match of words.matchAll(markup)) {
    const part = inlineOf(match, mentions);
    if (part === undefined) continue;
    parts.push(words.slice(end, match.index), part);
    end = match.index + match[0].length;
  }
  return [...parts, words.slice(end)];
}

function inlineOf([, code, time, id]: RegExpExecArray, mentions: readonly string[]): Inline | undefined {
  if (code !== undefined) return { code };
  if (time !== undefined) return { time };
  return id !== undefined && mentions.includes(id) ? slackPerson(id) : undefined;
}

function slackPerson(id: string): Inline {
  return { person: { id, name: id, surface: 'slack' } };
}

/** Plain text in which only this actor becomes a mention, and only if it is a Slack user ID. */
export function mentionActor(actor: string | undefined, text = actor ?? ''): readonly Inline[] {
  if (actor === undefined || userId.exec(actor)?.[0] !== actor) return [text];
  const at = text.lastIndexOf(actor);
  return at < 0 ? [text] : [text.slice(0, at), slackPerson(actor), text.slice(at + actor.length)];
}

/**
 * The people in advice that was read from a record, which doesn't list its mentions. A word without a digit, such as
 * USERNAME, is not taken for an ID.
 */
export function storedMentions(text: string): readonly string[] {
  return [...text.matchAll(markup)].flatMap(([, , , id = '']) => (/\d/.test(id) ? [id] : []));
}

/** An error, or what a record keeps of one. */
type FaultText = Pick<ChatelaineError, 'wrong' | 'state' | 'next'> & {
  readonly code?: string;
  readonly mentions?: readonly string[];
};

/** Only these errors say whom to ask. */
const codesWithMentions: readonly string[] = ['not-permitted', 'frozen'] satisfies ErrorCode[];

/** What to do about an error. */
export function adviceLine({ code = '', next, mentions }: FaultText): readonly Inline[] {
  return formatWords(next, mentions ?? (codesWithMentions.includes(code) ? storedMentions(next) : []));
}

/** For the thread of a card: mentions whoever asked, since an edit of the card notifies nobody. */
export function replyFor(asker: Actor, { state, title, lines = [], actions, links }: Card): Card {
  const first = lines.slice(0, 1).flatMap((line) => [' ', line].flat());
  return { state, title, lines: [[{ person: asker }, ...first]], actions, links };
}

function plainInline(part: Inline): string {
  if (typeof part === 'string') return part;
  if ('person' in part) return `@${part.person.name}`;
  return 'time' in part ? part.time : part.code;
}

const marks: Record<CardState, string> = {
  working: '●',
  waiting: '○',
  success: '✓',
  warning: '▲',
  failure: '✗',
  info: '·',
};

/** For surfaces without emoji. */
export function stateMark(state: CardState): string {
  return marks[state];
}

const stepMarks: Record<StepState, string> = {
  waiting: '·',
  working: '…',
  done: '✓',
  failed: '✗',
  skipped: '–',
  unsure: '▲',
};

export function stepMark(state: StepState): string {
  return stepMarks[state];
}

/**
 * What the person wanted and did not get (`media/jellyfin was not rotated`), then why, what state things are in, and what
 * to do. A refusal speaks for itself, and so does what went wrong before it was clear what they want.
 */
export function errorCard(error: ChatelaineError, requestId?: string, notDone?: string): Card {
  const { code, wrong, state } = error;
  const title = code === 'not-permitted' ? undefined : notDone;
  return {
    state: 'failure',
    title: title ?? capitalise(wrong),
    isQuiet: isUserError(error),
    lines: title === undefined ? [formatWords(state), adviceLine(error)] : errorLines(error),
    requestId,
  };
}

/** Why it was not done and what state things are in, then what to do. */
export function errorLines(fault: FaultText): readonly Text[] {
  return [formatWords(`${sentence(fault.wrong)} ${fault.state}`), adviceLine(fault)];
}

/** What people see instead of an unexpected error. The request id finds its log lines. */
export function internalError(doing: string): ChatelaineError {
  return new ChatelaineError({
    code: 'internal',
    doing,
    wrong: 'Chatelaine ran into a bug of its own',
    state: 'How far it got is on the card or in the log.',
    next: 'Search the log for the request id: its line names the step.',
    outcomeUnknown: true,
  });
}

/** With a capital letter, unless it begins with a name that has to keep its case: `kv/media/jellyfin`. */
export function capitalise(text: string): string {
  return /^[a-z]+(?:[’'][a-z]+)?(?![\w/.:@’'-])/.test(text)
    ? text.charAt(0).toUpperCase() + text.slice(1)
    : text;
}

/** `the API server is down` as a sentence of its own. */
export function sentence(text: string): string {
  return `${capitalise(text)}${/[.?!]$/.test(text) ? '' : '.'}`;
}

export interface Answer {
  /** For the person who asked, and nobody else. */
  readonly card?: Card;
  /** What the card says if the command was refused before it changed anything. */
  readonly refusal?: ChatelaineError;
  /** The last card of an operation. It was already shown where the operation was requested. */
  readonly operationCard?: Card;
  /** The operation that the card previews. The dispatcher derives `facts` from it. */
  readonly planned?: { readonly kind: string; readonly state: unknown };
  /** For the `result` of JSON output. Not part of the card, because cards are stored, and computed only on demand. */
  readonly facts?: () => ResultFacts;
  /** Replaces these parts of the card in JSON output, which keeps the fields and columns of earlier releases. */
  readonly jsonParts?: () => Pick<Card, 'fields' | 'table' | 'actions'>;
}
