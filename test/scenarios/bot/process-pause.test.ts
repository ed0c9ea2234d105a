import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Received } from '../../../playground/http-stand-in.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { pauseProcess } from '../../support/pause-process.ts';
import { ask } from './ask.ts';

type Matches = (request: Received) => boolean;

const listsPods: Matches = ({ method, url }) => method === 'GET' && url.includes('/media/pods');
const savesRequest: Matches = ({ method, url, body }) =>
  method === 'POST' && url.includes('/leases') && body.includes('"op-');

let world: BotWorld;
let pausesAt: Matches | undefined;

beforeAll(async () => {
  world = await startBotWorld({
    record(request) {
      if (!pausesAt?.(request)) return;
      pausesAt = undefined;
      pauseProcess(2_200);
    },
    configuration: { operations: { leaseSeconds: 120 } },
  });
});

afterAll(() => world.close());

async function outlineOf(line: string): Promise<object> {
  const { state, text } = await ask(world, `/secret ${line}`);
  return { state, lines: text.split('\n').length };
}

test.each([
  ['list media', listsPods],
  ['todo media', listsPods],
  ['rotate media/jellyfin api-key', savesRequest],
])('%s answers as usual if the test process pauses during a request', async (line, during) => {
  // The first answer may differ, because it fills the caches.
  await outlineOf(line);
  const usual = await outlineOf(line);
  pausesAt = during;
  expect(await outlineOf(line)).toEqual(usual);
  expect(pausesAt).toBeUndefined();
});
