import { expect, test } from 'vitest';
import { commandFromLine } from '../../../../src/core/cards/bot-command.ts';
import { type Card, plainText } from '../../../../src/core/cards/card.ts';
import { systemClock } from '../../../../src/core/clock.ts';
import type { CardChange } from '../../../../src/core/ports/surface.ts';
import { duplicateCard, timelineCard } from '../../../../src/features/alerts/cards.ts';
import { IncidentPublisher } from '../../../../src/features/alerts/publisher.ts';
import { type Incidents, markPublished, newIncident } from '../../../../src/workflows/health/incident.ts';

const since = Date.parse('2026-11-24T02:14:00.000Z');
const signal = new AbortController().signal;

function openPublisher(place = { surface: 'test' }, complete?) {
  const edits: { readonly message: string; readonly card: Card; readonly change: CardChange }[] = [];
  const world = {
    state: { last: 1, incidents: [newIncident(1, since)] } as Incidents,
    isActive: true,
    posts: 0,
  };
  const whilePosting = { run: () => undefined as void };
  const publisher = new IncidentPublisher<Incidents>(
    {
      record: { name: 'incidents' },
      place,
      clock: systemClock,
      cards: {
        complete,
        incident: ({ incidents }) => ({ state: 'warning', title: `it has ${incidents[0]?.changes} turns` }),
        entry: (entry, _, at) => timelineCard(entry, at),
        duplicate: (incident) =>
          duplicateCard(incident, { label: 'Status', command: commandFromLine('vault status') }),
      },
      surface: {
        async show() {
          world.posts += 1;
          whilePosting.run();
          return { message: 'mine' };
        },
        async update(shown, card, change) {
          edits.push({ message: shown['message'] ?? '', card, change });
        },
        reply: async () => undefined,
      },
    },
    {
      get: () => world.state,
      update: (by) => {
        world.state = by(world.state);
      },
      isActive: () => world.isActive,
    },
  );
  return { edits, world, whilePosting, publisher };
}

test('if another pod posted first, our message refers to that pod’s message', async () => {
  const { edits, world, whilePosting, publisher } = openPublisher();
  whilePosting.run = () => {
    world.state = markPublished(world.state, 1, { message: 'theirs' }, since);
  };
  await publisher.publish(signal);
  expect(world.state.incidents[0]?.messageRef).toEqual({ message: 'theirs' });
  const [duplicate] = edits.filter(({ message }) => message === 'mine');
  expect(plainText(duplicate?.card.title ?? '')).toContain('Duplicate alert');
});

test('a pending edit is dropped when another pod leads, and retried when this pod leads again', async () => {
  const { edits, world, publisher } = openPublisher();
  await publisher.publish(signal);
  const [incident] = world.state.incidents;
  world.state = { ...world.state, incidents: incident === undefined ? [] : [{ ...incident, changes: 1 }] };
  await publisher.publish(signal);
  await publisher.publish(signal);
  expect(edits).toHaveLength(1);
  expect(edits[0]?.change.isStillWanted?.()).toBe(true);
  world.isActive = false;
  expect(edits[0]?.change.isStillWanted?.()).toBe(false);
  world.isActive = true;
  await publisher.publish(signal);
  expect(edits).toHaveLength(2);
  expect(world.posts).toBe(1);
});

test('a post whose response was lost is brought up to date after the retry', async () => {
  const { edits, world, whilePosting, publisher } = openPublisher();
  whilePosting.run = () => {
    if (world.posts === 1) throw new Error('no response');
  };
  await expect(publisher.publish(signal)).rejects.toThrow('no response');
  await publisher.publish(signal);
  expect(edits).toHaveLength(1);
});

test.each([
  ['a change is left to finish', (card) => ({ ...card, lines: ['Finish the change.'] }), 1],
  ['nothing is left to do', () => undefined, 0],
])('without a channel, an incident after which %s', async (_, complete, posts) => {
  const { world, publisher } = openPublisher({ surface: 'none' }, complete);
  await publisher.publish(signal);
  expect(world.posts).toBe(0);
  world.state = { last: 1, incidents: [{ ...newIncident(1, since), endedAt: new Date().toISOString() }] };
  await publisher.publish(signal);
  expect(world).toMatchObject({ posts, state: { incidents: [] } });
});
