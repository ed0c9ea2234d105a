/** Builds Slack's text blocks, and has their limits. */

import type { ContextBlock, SectionBlock } from '@slack/types';
import type { Text } from '../../../core/cards/card.ts';
import { renderText } from './mrkdwn.ts';

export const maxLengths = {
  line: 600,
  header: 150,
  fields: 2_800,
  steps: 2_800,
  lines: 2_400,
  section: 2_900,
};

/** Returns a section of mrkdwn text. `verbatim` keeps Slack from turning words into links or channel mentions. */
export function section(text: string): SectionBlock {
  return { type: 'section', text: { type: 'mrkdwn', text, verbatim: true }, ...expandIfLong(text) };
}

/**
 * Asks Slack to show a long section in full. Slack would otherwise fold it behind "See more", which could hide a
 * warning. The threshold is low, because the height at which Slack folds depends on the screen.
 */
function expandIfLong(text: string): Pick<SectionBlock, 'expand'> {
  return text.length > 150 || text.split('\n').length > 3 ? { expand: true } : {};
}

export function context(text: Text): ContextBlock {
  return {
    type: 'context',
    elements: [{ type: 'mrkdwn', text: renderText(text, maxLengths.line), verbatim: true }],
  };
}

export function sectionOf(text: string): SectionBlock[] {
  return text === '' ? [] : [section(text)];
}

/** A longer line is wrapped, and a longer step or detail is truncated. */
export const maxLineLength = 700;

export function plainSectionOf(text: string): SectionBlock[] {
  return text === '' ? [] : [plainSection(text)];
}

export function plainSection(text: string): SectionBlock {
  return { type: 'section', text: { type: 'plain_text', text, emoji: false }, ...expandIfLong(text) };
}
