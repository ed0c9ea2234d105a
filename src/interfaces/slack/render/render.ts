/** Renders a card as Slack Block Kit. */

import type { ContextBlock, HeaderBlock, HomeView, KnownBlock, ModalView, SectionBlock } from '@slack/types';
import {
  type Card,
  type CardState,
  type Field,
  plainText,
  type Step,
  stepMark,
  type Text,
} from '../../../core/cards/card.ts';
import { packagedFilesNote } from '../../../core/cards/packaged-files.ts';
import { context, maxLengths, maxLineLength, plainSection, section, sectionOf } from './blocks.ts';
import { packText, unpackText } from './button-value.ts';
import { buttonBlocks, pageButtons } from './buttons.ts';
import { fitLines, lineBlocks, linesUpTo, splitLines } from './lines.ts';
import { ellipsis, renderCodeLine, renderLine, renderPlain, renderText, tooLongForSlack } from './mrkdwn.ts';
import { renderTable } from './table.ts';

/** `text` is one line for screen readers and notifications. */
export interface SlackMessage {
  readonly text: string;
  readonly blocks: KnownBlock[];
}

/**
 * Maximum length of all texts together. Slack doesn't document this limit, but answers `msg_blocks_too_long`
 * at about 11,000 characters. A single section may have 3,000, a header 150.
 */
const maxTotalLength = 10_500;

/**
 * Renders a card's title, lines, fields, table and buttons. The rest goes behind the Details button. Lines and fields
 * that exceed Slack's limits continue behind further buttons. Anything else is truncated visibly. Never throws.
 */
export function renderCard(card: Card): SlackMessage {
  const text = statusLine(card);
  const isWorking = card.state === 'working';
  const hidden = isWorking ? undefined : packDetails(card);
  const before = [titleBlock(card)];
  const fields = fitLines(fieldLines(card.fields ?? []), maxLengths.fields);
  const after = [
    ...sectionOf(fields.shown),
    ...(isWorking ? stepBlocks(card) : []),
    ...filesNote([...(card.lines ?? []), ...(card.fields ?? []).map(({ value }) => value)]),
    ...buttonBlocks(card, hidden),
    ...originBlock(card, hidden !== undefined),
  ];
  const room = maxTotalLength - text.length - textLength([...before, ...after]);
  // A table gets all the room that the card's lines leave.
  const { blocks: lines, rest } = lineBlocks(card, card.table === undefined ? room : maxLengths.lines);
  const snippet = snippetBlocks(card, room - textLength(lines));
  const table = tableBlocks(card, room - textLength([...lines, ...snippet]));
  return {
    text,
    blocks: [...before, ...lines, ...snippet, ...table, ...after, ...pageButtons([...rest, ...fields.rest])],
  };
}

/** Summarises a card for notifications and screen readers: its icon, its title, and its lines or current step. */
export function statusLine(card: Card): string {
  const title = withMark(card, renderText(card.title, maxLengths.line));
  const { lines = [currentStep(card)] } = card;
  const rest = lines.slice(0, 2).map((line) => renderText(line, maxLengths.line));
  const text = [title, ...rest].filter((each) => each !== '').reduce(joinSentences, '');
  // Slack rejects empty text.
  return text === '' ? ellipsis : text;
}

function joinSentences(text: string, next: string): string {
  if (text === '') return next;
  return `${text}${/[.?!:]$/.test(text) ? '' : '.'} ${next}`;
}

const marks: Readonly<Record<CardState, string>> = {
  working: '🔄',
  waiting: '⏳',
  success: '✅',
  warning: '🟠',
  failure: '🔴',
  info: '',
};

function withMark(card: Card, title: string): string {
  return card.isQuiet === true ? title : `${marks[card.state]} ${title}`.trim();
}

function currentStep({ steps = [] }: Card): Text {
  const open =
    steps.find(({ state }) => state === 'failed') ?? steps.find(({ state }) => state === 'working');
  return open === undefined ? '' : open.text;
}

function titleBlock(card: Card): HeaderBlock | SectionBlock {
  const title =
    card.isLoud === true ? withMark(card, renderPlain(plainText(card.title), maxLengths.header)) : '';
  if (title !== '' && title.length <= maxLengths.header) {
    return { type: 'header', text: { type: 'plain_text', text: title, emoji: false } };
  }
  const block = section(`*${withMark(card, renderText(card.title, maxLengths.line))}*`);
  // A quiet refusal has no icon, so programs such as the playground recognise it by this ID.
  return card.isQuiet === true && card.state === 'failure' ? { ...block, block_id: 'refusal' } : block;
}

/** Shows the requester. The request ID is shown here only if the card has no details to hold it. */
function originBlock({ askedBy, requestId }: Card, hasDetails: boolean): ContextBlock[] {
  const parts: Text[] = [
    ...(askedBy === undefined ? [] : [['Asked by ', { person: askedBy }]]),
    ...(requestId === undefined || hasDetails ? [] : [`Request ${requestId}`]),
  ];
  return parts.length === 0
    ? []
    : [context(parts.flatMap((part, index) => (index === 0 ? part : [' · ', part].flat())))];
}

function filesNote(texts: readonly Text[]): ContextBlock[] {
  return packagedFilesNote(texts.map(plainText).join('\n')).map(context);
}

/** `*Read by*  media/jellyfin`, one field per line. */
function fieldLines(fields: readonly Field[]): readonly string[] {
  return fields.flatMap(({ label, value, group }, index) => {
    const name = renderText(label, 80);
    const [text = '', ...more] = renderLine(value, maxLineLength);
    if (group === undefined) return [name === '' ? text : `*${name}*  ${text}`, ...more];
    const heading = group === fields[index - 1]?.group ? [] : [`*${renderText(group, 80)}*`];
    return [...heading, `${renderText([{ code: label }], 80)}  ${text}`, ...more];
  });
}

function stepBlocks({ steps = [] }: Card): SectionBlock[] {
  return sectionOf(renderSteps(steps, maxLengths.steps));
}

/**
 * One step per line, with its duration: `✓ Vault wrote v8, was v7   _12 ms_`. If there are too many, finished
 * steps are left out first, because people look for what is open or failed.
 */
export function renderSteps(steps: readonly Step[], maxLength: number): string {
  const lines = steps.map((step) => ({ done: step.state === 'done', line: renderStep(step) }));
  const lengths = lines.map(({ line }) => line.length + 1);
  let length = lengths.reduce((total, each) => total + each, 0);
  if (length <= maxLength) return lines.map(({ line }) => line).join('\n');
  const remaining: string[] = [];
  let folded = 0;
  for (const { done, line } of lines) {
    if (done && length > maxLength - maxLineLength) {
      folded += 1;
      length -= line.length + 1;
    } else {
      remaining.push(line);
    }
  }
  const first = folded === 0 ? [] : [`${stepMark('done')} ${ellipsis} ${folded} more done`];
  return linesUpTo([...first, ...remaining], maxLength);
}

function renderStep({ text, state, tookMs }: Step): string {
  const took = tookMs === undefined ? '' : `   _${formatDuration(tookMs)}_`;
  return `${stepMark(state)} ${renderText(text, maxLineLength)}${took}`;
}

/** `12 ms`, `1.9 s`, `42 s`, `3 min 5 s`. */
export function formatDuration(milliseconds: number): string {
  const ms = Number.isFinite(milliseconds) ? Math.max(0, milliseconds) : 0;
  if (ms < 999.5) return `${Math.round(ms)} ms`;
  if (ms < 9_950) return `${(ms / 1000).toFixed(1).replace('.0', '')} s`;
  const seconds = Math.round(ms / 1000);
  if (seconds < 60) return `${seconds} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return seconds % 60 === 0 ? `${minutes} min` : `${minutes} min ${seconds % 60} s`;
  return `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
}

/** Returns undefined if the only detail would be the request ID. */
function packDetails(card: Card): string | undefined {
  const { steps = [], details = [], requestId } = card;
  if (steps.length === 0 && details.length === 0) return undefined;
  const request = requestId === undefined ? [] : [`Request ${requestId}`];
  for (let room = maxLengths.section; room > 100; room = Math.floor(room * 0.7)) {
    const told = [...details, ...request].map((line) => renderText(line, maxLineLength));
    const rest = linesUpTo(told, steps.length === 0 ? room : Math.floor(room / 2));
    const shown = [renderSteps(steps, room - rest.length - 1), rest].filter((part) => part !== '').join('\n');
    const value = packText(shown);
    if (value !== undefined) return value;
  }
  return undefined;
}

/** Returns the details in a button's value as mrkdwn, or undefined if it contains none. */
export function unpackDetails(value: string): string | undefined {
  return unpackText(value)?.slice(0, maxLengths.section);
}

/** Renders the modal that shows a card's details. */
export function renderDetails(text: string): ModalView {
  return {
    type: 'modal',
    title: { type: 'plain_text', text: 'Details', emoji: false },
    close: { type: 'plain_text', text: 'Close', emoji: false },
    blocks: [section(text), ...filesNote([text])],
  };
}

/** Slack's limit for a view. */
const maxViewBlocks = 100;

/** Renders a user's page in the app's Home tab. `at` is the time of the data. */
export function renderHome(cards: readonly Card[], at: string): HomeView {
  const blocks = cards.flatMap((card, index): KnownBlock[] => [
    ...(index === 0 ? [] : [{ type: 'divider' as const }]),
    // The first block is the title.
    ...renderCard(card).blocks.slice(card.title === '' ? 1 : 0),
  ]);
  return {
    type: 'home',
    blocks: [
      ...blocks.slice(0, maxViewBlocks - 1),
      context([
        'As of ',
        { time: at },
        '. The results of changes that you start here arrive in the Messages tab.',
      ]),
    ],
  };
}

/** The length of all texts in the given blocks. */
export function textLength(value: unknown): number {
  if (Array.isArray(value)) return value.reduce<number>((total, each) => total + textLength(each), 0);
  if (typeof value !== 'object' || value === null) return 0;
  return Object.entries(value).reduce(
    (total, [key, each]) =>
      total + (key === 'text' && typeof each === 'string' ? each.length : textLength(each)),
    0,
  );
}

/** Room for the fences of as many code blocks as a message can have. */
const fencesLength = 80;

/** Shows all of a snippet or none of it, because someone might commit a part. */
function snippetBlocks({ snippet }: Card, room: number): SectionBlock[] {
  if (snippet === undefined) return [];
  const lines = snippet.map(renderCodeLine);
  const text = lines.join('\n');
  if (text.length > room - fencesLength || lines.some((line) => line.length > maxLengths.section))
    return [plainSection(tooLongForSlack)];
  return splitLines(text, maxLengths.section).map((part) => section(`\`\`\`\n${part}\n\`\`\``));
}

function tableBlocks({ table }: Card, room: number): SectionBlock[] {
  if (table === undefined) return [];
  return renderTable(table, { maxBlock: maxLengths.section, maxTotal: room }).map(section);
}

/** A card as plain text, in case Slack refuses its blocks after all. */
export function renderFallback(card: Card): SlackMessage {
  const text = statusLine(card);
  const plain = renderPlain(plainCard(card), maxLengths.section);
  return { text, blocks: [plainSection(plain === '' ? text : plain)] };
}

function plainCard(card: Card): string {
  return [withMark(card, plainText(card.title)), ...(card.lines ?? []).map(plainText)].join(' · ');
}
