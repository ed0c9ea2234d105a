/** Renders a card as Slack Block Kit. */

import type {
  ActionsBlock,
  Button,
  ContextBlock,
  HeaderBlock,
  HomeView,
  KnownBlock,
  ModalView,
  SectionBlock,
} from '@slack/types';
import {
  type Action,
  type Card,
  type CardState,
  type Field,
  type Link,
  plainText,
  type Step,
  stepMark,
  type Text,
} from '../../../core/cards/card.ts';
import { packagedFilesNote } from '../../../core/cards/packaged-files.ts';
import { packCommand, packText, unpackText } from './button-value.ts';
import {
  ellipsis,
  fence,
  renderCodeLine,
  renderLine,
  renderPlain,
  renderText,
  toOneLine,
  tooLongForSlack,
  wrapPieces,
} from './mrkdwn.ts';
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

const maxLengths = {
  line: 600,
  header: 150,
  fields: 2_800,
  steps: 2_800,
  lines: 2_400,
  section: 2_900,
};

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

/** Returns a section of mrkdwn text. `verbatim` keeps Slack from turning words into links or channel mentions. */
function section(text: string): SectionBlock {
  return { type: 'section', text: { type: 'mrkdwn', text, verbatim: true }, ...expandIfLong(text) };
}

/**
 * Asks Slack to show a long section in full. Slack would otherwise fold it behind "See more", which could hide a
 * warning. The threshold is low, because the height at which Slack folds depends on the screen.
 */
function expandIfLong(text: string): Pick<SectionBlock, 'expand'> {
  return text.length > 150 || text.split('\n').length > 3 ? { expand: true } : {};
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

function context(text: Text): ContextBlock {
  return { type: 'context', elements: [{ type: 'mrkdwn', text: renderText(text, 150), verbatim: true }] };
}

function sectionOf(text: string): SectionBlock[] {
  return text === '' ? [] : [section(text)];
}

/** A longer line is wrapped, and a longer step or detail is truncated. */
const maxLineLength = 700;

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

/** The lines that fit, and the number of those that don't: "… 12 more". Empty lines are left out. */
export function linesUpTo(all: readonly string[], maxLength: number): string {
  return fitLines(all, maxLength).shown;
}

/** Code blocks get their room first. Each is shown whole or not at all, because someone might run a part. */
function fitLines(
  all: readonly string[],
  maxLength: number,
): { readonly shown: string; readonly rest: readonly string[] } {
  const lines = all.filter((line) => line !== '');
  const whole = lines.join('\n');
  if (whole.length <= maxLength) return { shown: whole, rest: [] };
  let room = maxLength - `${ellipsis} ${lines.length} more`.length;
  const take = ({ length }: string): boolean => {
    if (length >= room) return false;
    room -= length + 1;
    return true;
  };
  const hasRoom = lines.map((line) => line.startsWith(fence) && take(line));
  const [shown, rest]: [string[], string[]] = [[], []];
  for (const [index, line] of lines.entries()) {
    const text = hasRoom[index] || line.length < maxLengths.section ? line : tooLongForSlack;
    (hasRoom[index] || (rest.length === 0 && take(text)) ? shown : rest).push(text);
  }
  return {
    shown: [...shown, ...(rest.length === 0 ? [] : [`${ellipsis} ${rest.length} more`])].join('\n'),
    rest,
  };
}

const maxPagesLength = 40_000;

/** Slack's limit for one block. */
const maxPages = 25;

/** Each button shows a further page of a card's lines, as Details does. Text that compresses badly gets shorter pages. */
function pageButtons(rest: readonly string[]): ActionsBlock[] {
  if (rest.length === 0) return [];
  const elements = splitLines(linesUpTo(rest, maxPagesLength), maxLengths.section)
    .flatMap(
      (page) =>
        packText(page) ??
        splitLines(page, 1_400).flatMap((part) => packText(part) ?? packText(tooLongForSlack) ?? []),
    )
    .slice(0, maxPages)
    .map((value, index) => detailsButton(value, `Show page ${index + 2}`, `${detailsAction}:${index}`));
  return [{ type: 'actions', elements }];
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

const maxButtons = 10;

function buttonBlocks({ actions = [], links = [] }: Card, details: string | undefined): KnownBlock[] {
  const valid = actions.flatMap((action) => {
    const value = packCommand(action.command.line);
    return value?.trim() ? { action, value } : [];
  });
  const buttons = [
    ...valid.map(({ action, value }, index) => button(action, value, index)),
    ...links.flatMap(linkButton),
  ];
  const shown = buttons.slice(0, maxButtons);
  const left = actions.length + links.length - shown.length;
  const elements = [...shown, ...(details === undefined ? [] : [detailsButton(details)])];
  return [
    ...(elements.length === 0 ? [] : [{ type: 'actions', elements } satisfies ActionsBlock]),
    ...(left === 0 ? [] : [context(`${ellipsis} ${left} more not shown`)]),
  ];
}

/** Prefix of the action ids of a card's buttons. */
export const runActionPrefix = 'run:';

/** Prefix of the action ids of buttons that open a command's form instead. */
export const formActionPrefix = 'form:';

/** Prefix of the action ids of buttons that confirm a preview. Earlier releases take it for `runActionPrefix`. */
export const confirmActionPrefix = `${runActionPrefix}confirm:`;

function button({ label, style, confirms, opensForm = false }: Action, value: string, index: number): Button {
  const prefix = confirms ? confirmActionPrefix : runActionPrefix;
  const text = renderPlain(label, 75);
  return {
    type: 'button',
    action_id: `${opensForm ? formActionPrefix : prefix}${index}`,
    text: { type: 'plain_text', text: text === '' ? ellipsis : text, emoji: false },
    value,
    style: confirms ? 'danger' : style,
  };
}

/** Prefix of the action ids of links, which Slack reports when they are pressed. */
export const linkActionPrefix = 'link:';

/** Accepts only HTTP and HTTPS links. Threat: a URL that runs a script (`javascript:`). */
function linkButton({ label, url, linkId }: Link, index: number): Button[] {
  const parsed = URL.canParse(url) ? new URL(url) : undefined;
  if (parsed === undefined || !['http:', 'https:'].includes(parsed.protocol) || parsed.href.length > 3_000)
    return [];
  const text = renderPlain(label, 75);
  return [
    {
      type: 'button',
      action_id: `${linkActionPrefix}${index}`,
      text: { type: 'plain_text', text: text === '' ? parsed.hostname.slice(0, 75) : text, emoji: false },
      url: parsed.href,
      ...(linkId === undefined ? {} : { value: linkId }),
    },
  ];
}

/** The action id of the button that shows a card's details. */
export const detailsAction = 'details';

function detailsButton(value: string, text = 'Details', id = detailsAction): Button {
  return {
    type: 'button',
    action_id: id,
    text: { type: 'plain_text', text, emoji: false },
    value,
  };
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
    ...renderCard(card).blocks,
  ]);
  return { type: 'home', blocks: [...blocks.slice(0, maxViewBlocks - 1), context(['As of ', { time: at }])] };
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

/** Renders a card's lines, split into several sections if needed, because Slack limits the length of each. */
function lineBlocks(
  { lines = [] }: Card,
  room: number,
): { readonly blocks: KnownBlock[]; readonly rest: readonly string[] } {
  if (lines.every((line) => typeof line === 'string')) {
    const { shown, rest } = fitLines(lines.flatMap(plainLines), room);
    const blocks = splitLines(shown, maxLengths.section).flatMap(plainSectionOf);
    return { blocks, rest: rest.flatMap((line) => renderLine(line, maxLineLength)) };
  }
  const { shown, rest } = fitLines(
    lines.flatMap((line) => renderLine(line, maxLineLength)),
    room,
  );
  const parts = splitLines(shown, maxLengths.section);
  return {
    blocks: parts.flatMap((part) =>
      part.length > maxLengths.section ? longCodeBlock(part) : sectionOf(part),
    ),
    rest,
  };
}

/** The indentation of a tree is kept. */
function plainLines(text: string): readonly string[] {
  return wrapPieces(
    [/^ {3}(?=\S)/.exec(text)?.[0] ?? '', ...Array.from(toOneLine(text).trim())],
    maxLineLength,
  );
}

/** Rich text has no markup, and isn't limited to a section's length, so a command can be copied in one piece. */
function longCodeBlock(fenced: string): KnownBlock[] {
  const text = fenced
    .slice(fence.length, -fence.length)
    .replaceAll('&lt;', '<')
    .replaceAll('&gt;', '>')
    .replaceAll('&amp;', '&');
  return [
    { type: 'rich_text', elements: [{ type: 'rich_text_preformatted', elements: [{ type: 'text', text }] }] },
  ];
}

function splitLines(text: string, maxLength: number): readonly string[] {
  const parts: string[] = [];
  for (const line of text.split('\n')) {
    const last = parts.at(-1);
    if (last === undefined || last.length + line.length >= maxLength) parts.push(line);
    else parts[parts.length - 1] = `${last}\n${line}`;
  }
  return parts;
}

function plainSectionOf(text: string): SectionBlock[] {
  return text === '' ? [] : [plainSection(text)];
}

function plainSection(text: string): SectionBlock {
  return { type: 'section', text: { type: 'plain_text', text, emoji: false }, ...expandIfLong(text) };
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
