/** Renders the year's channel as one page, with the bot's Slack blocks and the playground's styles. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import { weeklySlot } from '../../../../src/core/weekly-slot.ts';
import { renderCard } from '../../../../src/interfaces/slack/render/render.ts';
import { admin } from '../../../support/harness.ts';
import { events } from './calendar.ts';
import { isInChannel, type Message } from './channel.ts';

const assets = join(import.meta.dirname, '../../../../playground/page/assets');

const layout = `
html, body { display: block; height: auto; overflow: auto; }
body { max-width: 46rem; margin: auto; padding: 0 1rem; overflow-wrap: anywhere; }
h2 { margin-top: 2rem; border-bottom: 1px solid #8886; }
article { margin: 1rem 0; }
article.aside { padding-left: 0.75rem; border-left: 3px solid #8886; }`;

const script = `
import { drawBlocks } from './blocks.js';
import { h } from './dom.js';
import { state } from './state.js';
state.world = { people: [${JSON.stringify(admin)}], channels: [] };
const entry = ({ note, blocks = [], isAside }) =>
  h('article', { class: isAside ? 'aside' : '' }, h('p', { class: 'hint' }, note), ...drawBlocks(blocks, async () => {}));
for (const { id, title, entries } of JSON.parse(document.getElementById('weeks').textContent))
  document.body.append(h('section', { id }, h('h2', {}, title), ...entries.map(entry)));`;

const weekOf = ({ at }: { at: number }) => weeklySlot(at, { day: 'monday', hour: 0, zone: 'UTC' });

const timeOf = (at: number) => new Date(at).toUTCString().slice(0, 22);

export function renderPage(title: string, messages: readonly Message[], end: number): string {
  const happened = events
    .filter(({ from }) => from <= end)
    .map(({ from: at, title: what }) => ({ at, note: `${timeOf(at)} · ${what}` }));
  const entries = [...happened, ...messages.flatMap(entriesOf)].toSorted((a, b) => a.at - b.at);
  const counts = Map.groupBy(messages.filter(isInChannel), weekOf);
  const [busiest] = [...counts].toSorted(([, a], [, b]) => b.length - a.length)[0] ?? [];
  const weeks = [...Map.groupBy(entries, weekOf)].map(([week, own]) => ({
    id: week === busiest ? 'busiest' : week,
    title: `Week of ${week}: ${counts.get(week)?.length ?? 0} in the channel`,
    entries: own,
  }));
  const styles = ['frame.css', 'messages.css'].map((name) => readFileSync(join(assets, name), 'utf8'));
  const [bundle] = buildSync({
    stdin: { contents: script, resolveDir: assets },
    bundle: true,
    write: false,
  }).outputFiles;
  return `<!doctype html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="playground-token" content=""><title>${title}</title><style>${styles.join('')}${layout}</style>
<h1>${title}</h1><p><a href="#busiest">Go to the busiest week</a></p>
<script type="application/json" id="weeks">${JSON.stringify(weeks).replaceAll('<', '\\u003c')}</script>
<script>${bundle!.text}</script></html>`;
}

/** An alert is edited into its all-clear, so the page shows both. */
function entriesOf(message: Message) {
  const { at, first, card, answers, isPrivate, parent } = message;
  const note = [
    timeOf(at),
    answers && `/${answers}`,
    isPrivate && 'only visible to you',
    parent && 'in the thread',
  ]
    .filter(Boolean)
    .join(' · ');
  const cards = first.state === 'working' || first.state === card.state ? [card] : [first, card];
  return cards.map((each, index) => ({
    at,
    note: index === 0 ? note : 'Later edited to:',
    isAside: index > 0 || !isInChannel(message),
    blocks: renderCard(each).blocks,
  }));
}
