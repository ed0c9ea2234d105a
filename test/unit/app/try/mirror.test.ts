/** What Slack shows of a change that runs in the terminal. */

import { expect, test, vi } from 'vitest';
import { DirectMessages } from '../../../../src/app/try/direct-messages.ts';
import { Mirror } from '../../../../src/app/try/mirror.ts';
import { botCommand } from '../../../../src/core/cards/bot-command.ts';
import type { Card } from '../../../../src/core/cards/card.ts';
import type { OperationSurface } from '../../../../src/core/ports/surface.ts';
import { manualClock } from '../../interfaces/slack/manual-clock.ts';

const progress: Card = { state: 'working', title: 'Rotating' };
const result: Card = { state: 'success', title: 'Rotated' };
const interrupted: Card = { state: 'warning', title: 'Interrupted' };

const call = { signal: new AbortController().signal, requestId: 'test' };

const adapt = (card: Card): Card => ({ ...card, lines: ['Adapted for Slack'] });

function setUp(messages?: DirectMessages) {
  /** The current content of each message. */
  const inSlack: Card[] = [];
  function post(card: Card) {
    const index = inSlack.push(card) - 1;
    return (next: Card): void => void inSlack.splice(index, 1, next);
  }
  const inTerminal: Card[] = [];
  const mirror = new Mirror(messages ?? { post }, adapt);
  const surface = mirror.around({
    async show(_place, card) {
      inTerminal.push(card);
      return {};
    },
    update: async (_message, card) => void inTerminal.push(card),
    reply: vi.fn<OperationSurface['reply']>(),
    remove: vi.fn<OperationSurface['remove']>(),
  });
  /** Starts an operation, and returns a function that shows its result. */
  async function start() {
    const message = await surface.show({ surface: 'terminal' }, progress, call);
    return (card: Card) => surface.update(message, card, { final: true }, call);
  }
  return { inSlack, inTerminal, mirror, start };
}

test('the terminal doesn’t wait for Slack', async () => {
  const clock = manualClock();
  const hang = () => new Promise<never>(() => undefined);
  const { inTerminal, start } = setUp(
    new DirectMessages({
      surface: { show: hang, update: hang },
      person: { id: 'U1', name: 'alice', surface: 'slack' },
      clock,
      onLost: () => undefined,
    }),
  );
  await Promise.race([start().then((end) => end(result)), clock.advance(0)]);
  expect(inTerminal).toEqual([progress, result]);
});

test('the progress of an interrupted operation is replaced once', async () => {
  const { inSlack, mirror, start } = setUp();
  await start();
  expect(inSlack).toEqual([adapt(progress)]);
  mirror.finish(interrupted);
  mirror.finish(result);
  expect(inSlack).toEqual([interrupted, result].map(adapt));
});

test('the result of a finished operation isn’t replaced', async () => {
  const { inSlack, mirror, start } = setUp();
  const end = await start();
  await end(result);
  mirror.finish(interrupted);
  expect(inSlack).toEqual([result, interrupted].map(adapt));
});

test('a second operation gets its own message, and the first loses its buttons', async () => {
  const { inSlack, start } = setUp();
  const endFirst = await start();
  await endFirst({ ...result, actions: [{ label: 'List secrets', command: botCommand('secret list') }] });
  const endSecond = await start();
  await endSecond(interrupted);
  expect(inSlack).toEqual([{ ...result, actions: [] }, interrupted].map(adapt));
});
