/** Renders Block Kit blocks. */

import { confirmed } from './confirm.js';
import { h } from './dom.js';
import { linkTo } from './links.js';
import { mrkdwn, plain } from './mrkdwn.js';
import { selectOf } from './select.js';

/**
 * Draws blocks, and calls `act(element, block, value)` for each user action. `act` resolves when the app has
 * acknowledged the action, and rejects otherwise.
 */
export function drawBlocks(blocks, act, place) {
  return blocks.map((block) => drawBlock(block, act, place));
}

export function textOf(text) {
  if (text === undefined) return [];
  return text.type === 'mrkdwn' ? mrkdwn(text.text) : plain(text.text);
}

function drawBlock(block, act, place) {
  switch (block.type) {
    case 'header':
      return h('h3', { class: 'block header' }, ...textOf(block.text));
    case 'section':
      return drawSection(block);
    case 'context':
      return h(
        'div',
        { class: 'block context' },
        ...block.elements.map((each) => h('span', {}, ...textOf(each))),
      );
    case 'rich_text':
      return h('div', { class: 'block' }, h('pre', {}, block.elements[0].elements[0].text));
    case 'divider':
      return h('hr', { class: 'block' });
    case 'actions':
      return h(
        'div',
        { class: 'block actions' },
        ...block.elements.map((each) => drawElement(each, block, act, place)),
      );
    default:
      return h('div', { class: 'block context' }, `(unsupported block type: ${block.type})`);
  }
}

function drawSection(block) {
  return h(
    'div',
    { class: 'block section' },
    h(
      'div',
      { class: 'text' },
      block.text && h('div', {}, ...textOf(block.text)),
      block.fields &&
        h('div', { class: 'fields' }, ...block.fields.map((field) => h('div', {}, ...textOf(field)))),
    ),
  );
}

function drawElement(element, block, act, place) {
  if (element.type === 'button') return drawButton(element, block, act);
  return selectOf(element, { block, place, changed: (value) => act(element, block, value) });
}

/** Draws a URL button as a link, so that a pull request can open in the side panel. */
function drawLink(element, block, act) {
  const attributes = { class: `slack-button ${element.style ?? ''}`, 'data-action': element.action_id };
  const link = linkTo(element.url, attributes, element.text.text);
  // Slack also sends the click to the app, but doesn't show the user the result.
  link.addEventListener('click', () => void act(element, block).catch(() => undefined));
  return link;
}

function drawButton(element, block, act) {
  if (element.url) return drawLink(element, block, act);
  const button = h(
    'button',
    {
      type: 'button',
      class: `slack-button ${element.style ?? ''}`,
      'aria-label': element.accessibility_label,
      'data-action': element.action_id,
    },
    element.text.text,
  );
  button.addEventListener('click', async () => {
    if (element.confirm && !(await confirmed(element.confirm))) return;
    button.classList.add('busy');
    button.disabled = true;
    try {
      await act(element, block);
      button.classList.remove('failed');
    } catch {
      button.classList.add('failed');
      button.title = 'The app didn’t respond.';
    } finally {
      button.classList.remove('busy');
      button.disabled = false;
    }
  });
  return button;
}
