/** Fits a card's lines into the room that Slack allows. */

import type { KnownBlock } from '@slack/types';
import type { Card } from '../../../core/cards/card.ts';
import { maxLengths, maxLineLength, plainSectionOf, sectionOf } from './blocks.ts';
import { ellipsis, fence, renderLine, toOneLine, tooLongForSlack, wrapPieces } from './mrkdwn.ts';

/** The lines that fit, and the number of those that don't: "… 12 more". Empty lines are left out. */
export function linesUpTo(all: readonly string[], maxLength: number): string {
  return fitLines(all, maxLength).shown;
}

/** Code blocks get their room first. Each is shown whole or not at all, because someone might run a part. */
export function fitLines(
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

/** Renders a card's lines, split into several sections if needed, because Slack limits the length of each. */
export function lineBlocks(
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

export function splitLines(text: string, maxLength: number): readonly string[] {
  const parts: string[] = [];
  for (const line of text.split('\n')) {
    const last = parts.at(-1);
    if (last === undefined || last.length + line.length >= maxLength) parts.push(line);
    else parts[parts.length - 1] = `${last}\n${line}`;
  }
  return parts;
}
