/** Renders the messages of the current channel. */

import { drawBlocks } from './blocks.js';
import { byId, clockTime, h } from './dom.js';
import { mrkdwn } from './mrkdwn.js';
import { perform } from './server.js';
import { personName, state } from './state.js';

const log = byId('log');
/** The rendered messages by ts, each with the version that it shows. */
let drawn = new Map();
/** Threads by the ts of their message. They appear below that message, collapsed as in Slack. */
let threads = new Map();
/** Commands as typed, by channel. Slack doesn't display them, but the page shows them to their sender. */
const typed = [];

/** Draws the whole conversation of the current channel. */
export function drawConversation() {
  drawn = new Map();
  threads = new Map();
  if (state.channel === 'home') {
    log.replaceChildren(h('div', { class: 'home' }, ...drawHome(state.home)));
    return;
  }
  const entries = [...(state.conversations.get(state.channel)?.values() ?? [])];
  const mine = typed.filter((line) => line.channel === state.channel && line.user === state.user);
  const rows = [
    ...entries.map((entry) => ({ at: Number(entry.ts), put: () => putEntry(entry) })),
    ...mine.map((line) => ({ at: line.at, put: () => append(drawTyped(line)) })),
  ].sort((a, b) => a.at - b.at);
  log.replaceChildren(drawWelcome());
  for (const { put } of rows) put();
  log.scrollTop = log.scrollHeight;
}

function drawHome(view) {
  if (view === null) return ['Nothing here yet.'];
  return drawBlocks(view.definition.blocks, pressIn({ viewId: view.id }), { viewId: view.id });
}

/** Draws a new entry, or updates one in place. The list doesn't jump while somebody is reading. */
export function updateEntry(ts, entry) {
  const stays = log.scrollHeight - log.scrollTop - log.clientHeight < 60;
  const known = drawn.get(ts);
  if (entry === null) removeEntry(ts);
  else if (known !== undefined) fillEntry(known, entry);
  else putEntry(entry);
  if (stays) log.scrollTop = log.scrollHeight;
  if (entry !== null && entry.author !== state.user) announce(entry);
}

/** Shows the user the command that they typed. */
export function noteTyped(text) {
  const line = { user: state.user, channel: state.channel, text, at: Date.now() / 1000 };
  typed.push(line);
  append(drawTyped(line));
  log.scrollTop = log.scrollHeight;
}

/** Puts an entry into its thread, or otherwise at the end. */
function putEntry(entry) {
  const parent = drawn.get(entry.threadTs);
  const node = drawEntry(entry);
  if (parent === undefined) return append(node);
  const thread = threads.get(entry.threadTs) ?? openThread(parent, entry.threadTs);
  thread.querySelector('.replies').append(node);
  countReplies(thread);
}

function openThread(parent, ts) {
  const thread = h('details', { class: 'thread' }, h('summary', {}), h('div', { class: 'replies' }));
  parent.after(thread);
  threads.set(ts, thread);
  return thread;
}

function countReplies(thread) {
  const replies = thread.querySelectorAll('article');
  thread.hidden = replies.length === 0;
  if (thread.hidden) return;
  const last = replies[replies.length - 1].querySelector('time').textContent;
  const count = replies.length === 1 ? '1 reply' : `${replies.length} replies`;
  thread
    .querySelector('summary')
    .replaceChildren(count, h('span', { class: 'hint' }, ` last reply at ${last}`));
}

function removeEntry(ts) {
  const node = drawn.get(ts);
  const thread = node?.closest('.thread');
  node?.remove();
  threads.get(ts)?.remove();
  drawn.delete(ts);
  if (thread) countReplies(thread);
}

function append(node) {
  log.append(node);
}

/** Screen readers get the top-level text, and only the first state of a message that is in progress. */
let lastAnnounced = '';
function announce(entry) {
  if (entry.text.startsWith('🔄') && entry.version > 1) return;
  if (entry.text === lastAnnounced) return;
  lastAnnounced = entry.text;
  byId('announcer').textContent = `${entry.authorName}: ${entry.text}`;
}

function drawTyped(line) {
  return h(
    'div',
    { class: 'typed' },
    h('span', { class: 'prompt', 'aria-hidden': 'true' }, '›'),
    h('code', {}, line.text),
    h('span', { class: 'hint' }, 'sent to the app, not visible in the channel'),
  );
}

function drawEntry(entry) {
  const node = h('article', { class: 'message', 'data-ts': entry.ts });
  fillEntry(node, entry);
  drawn.set(entry.ts, node);
  return node;
}

function fillEntry(node, entry) {
  if (node.dataset.version === String(entry.version)) return;
  node.dataset.version = String(entry.version);
  const focused = node.contains(document.activeElement) ? document.activeElement.dataset.action : undefined;
  node.className = ['message', entry.ephemeral && 'ephemeral', entry.notice && 'notice']
    .filter(Boolean)
    .join(' ');
  node.setAttribute('aria-label', `${entry.authorName}: ${entry.text}`);
  const at = new Date(Number(entry.ts) * 1000);
  node.replaceChildren(
    avatar(entry),
    h(
      'div',
      { class: 'body' },
      stagedLabel(entry),
      entry.ephemeral && h('div', { class: 'only-you' }, eye(), 'Only visible to you'),
      h(
        'div',
        { class: 'byline' },
        h('strong', {}, entry.authorName),
        entry.fromApp && h('span', { class: 'app-badge' }, 'APP'),
        h('time', { datetime: at.toISOString() }, clockTime(at)),
        entry.version > 1 && h('span', { class: 'edited' }, '(edited)'),
        !entry.ephemeral && drawMenu(entry),
      ),
      ...content(entry),
    ),
  );
  if (focused !== undefined) node.querySelector(`[data-action="${CSS.escape(focused)}"]`)?.focus();
}

function content(entry) {
  if (entry.blocks.length === 0)
    return [h('div', { class: 'block section' }, h('div', { class: 'text' }, ...mrkdwn(entry.text)))];
  const message = { channel: entry.channel, ts: entry.ts };
  return drawBlocks(entry.blocks, pressIn({ message }), { message });
}

function pressIn(place) {
  return async (element, block, value) => {
    const seen = await perform('press', {
      user: state.user,
      ...place,
      actionId: element.action_id,
      blockId: block.block_id,
      value,
    });
    if (seen.kind !== 'acknowledged') throw new Error(seen.kind);
  };
}

/** The menu of a message, with its shortcuts. */
function drawMenu({ channel, ts }) {
  const shortcuts = state.world.shortcuts.filter(({ type }) => type === 'message');
  const menu = h(
    'select',
    { class: 'more', 'aria-label': 'More actions' },
    h('option', { value: '' }, '⋯'),
    ...shortcuts.map(({ callbackId, name }) => h('option', { value: callbackId }, name)),
  );
  menu.addEventListener('change', () => {
    const callbackId = menu.value;
    menu.value = '';
    perform('shortcut', { user: state.user, callbackId, message: { channel, ts } }).catch(() => undefined);
  });
  return menu;
}

function avatar(entry) {
  if (entry.fromApp) return h('img', { class: 'avatar', src: 'key.svg', alt: '' });
  const name = entry.authorName;
  const hue = [...name].reduce((sum, letter) => sum + letter.charCodeAt(0), 0) % 6;
  return h('span', { class: `avatar hue-${hue}`, 'aria-hidden': 'true' }, name.slice(0, 1));
}

function eye() {
  const svg = document.createElementNS('http://www.w3.org/2000/svg', 'svg');
  svg.setAttribute('viewBox', '0 0 16 16');
  svg.setAttribute('aria-hidden', 'true');
  const path = document.createElementNS('http://www.w3.org/2000/svg', 'path');
  path.setAttribute(
    'd',
    'M1 8s2.5-4.5 7-4.5S15 8 15 8s-2.5 4.5-7 4.5S1 8 1 8Zm7 2.2A2.2 2.2 0 1 0 8 5.8a2.2 2.2 0 0 0 0 4.4Z',
  );
  path.setAttribute('fill', 'none');
  path.setAttribute('stroke', 'currentColor');
  svg.append(path);
  return svg;
}

/** Labels the app's messages about a secret that the playground breaks on purpose. */
function stagedLabel(entry) {
  // A message about Vault only names that secret in passing.
  const isAboutVault = /^(\S+ )?Vault /.test(entry.text);
  const content = entry.fromApp && !isAboutVault ? JSON.stringify([entry.text, entry.blocks]) : '';
  const name = state.world.staged.find((each) => content.includes(each));
  return (
    name && h('div', { class: 'staged' }, `Staged example: ${name} is broken on purpose in this playground.`)
  );
}

/** The introduction at the top of each channel. It stays there when messages arrive. */
function drawWelcome() {
  const examples = state.world.examples.slice(0, 3);
  return h(
    'div',
    { class: 'welcome' },
    h('h2', {}, `Welcome to the playground, ${personName(state.user)}`),
    h('p', {}, 'This is the real bot in a simulated Slack workspace. Everything runs on this machine.'),
    examples.length > 0 && h('p', {}, 'Try one of these commands:'),
    h(
      'div',
      { class: 'examples' },
      ...examples.map((text) =>
        h(
          'button',
          { type: 'button', onclick: () => document.dispatchEvent(new CustomEvent('try', { detail: text })) },
          text,
        ),
      ),
    ),
  );
}
