import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { channels, people } from '../../../playground/slack/seed.ts';
import type { BotWorld } from '../../support/bot-world.ts';
import { ask } from './ask.ts';
import { expectCard, startFaultyWorld } from './faulty.ts';

let world: BotWorld;

beforeAll(async () => {
  world = await startFaultyWorld([{ name: 'slack', uses: 'nothing' }]);
});

afterAll(() => world.close());

describe('Slack', () => {
  afterEach(() => {
    const { faults } = world.slack;
    faults.slow = 0;
    faults.rateLimited = 0;
    faults.loseAnswer = 0;
  });

  const line = '/secret rotate media/slack';

  test('slow: acknowledges in time and posts the reply', async () => {
    world.slack.faults.slow = 150;
    await expectCard(world, line, 'success', 'Synced v2 to media/slack.');
  });

  test('rate limited: posts the reply later without delaying the operation', async () => {
    world.slack.faults.retryAfter = 1;
    world.slack.faults.rateLimited = 1;
    await expectCard(world, line, 'success', 'Synced v3 to media/slack.');
    expect(world.vault.read('media/slack')?.version).toBe(3);
  });

  test('lost response to a post: runs the operation once and shows its result', async () => {
    world.slack.faults.loseAnswer = 1;
    await expectCard(world, line, 'success', 'Synced v4 to media/slack.');
    expect(world.vault.read('media/slack')?.version).toBe(4);
  });

  test('dropped sockets: continues the operation and updates the message to the end', async () => {
    world.vault.faults.slow = 60;
    const before = world.slack.history.length;
    const answer = ask(world, line);
    await world.slack.until(
      () => world.slack.history.slice(before).some(({ versions }) => versions[0]?.text.startsWith('🔄')),
      'the first state',
    );
    world.slack.dropSockets();
    const card = await answer;
    world.vault.faults.slow = 0;
    expect(card.text).toContain('Synced v5 to media/slack.');
    await world.slack.until(() => world.slack.connections === 2, 'the connections to be back');
    await expectCard(
      world,
      '/secret status media/slack',
      'success',
      'media/slack has synced the newest version (v5)',
    );
  });

  test('sends a direct message if the bot is not in the channel', async () => {
    const card = await ask(world, line, {
      as: people.requester,
      channel: channels.random,
      about: 'api-key in media/slack',
    });
    expect(card.text).toContain('Synced v6 to media/slack.');
    expect(card.entry.channel).toBe(`D${people.requester.slice(1)}`);
  });
});
