import { expect } from 'vitest';
import { namesOf, showEntry, stateOf } from '../../../playground/text-client.ts';
import type { BotWorld } from '../../support/bot-world.ts';
import { type Answered, ask, cardsOf, pressAndSee } from './ask.ts';

/** Waits until a message is as wanted, and returns it. */
export function follow(world: BotWorld, { entry }: Answered, wanted: RegExp): Promise<Answered> {
  const find = () => {
    const now = cardsOf(world).find(({ ts }) => ts === entry.ts) ?? entry;
    const text = showEntry(now, namesOf(world.slack));
    return wanted.test(text) && { entry: now, state: stateOf(now.text), text };
  };
  return world.slack.until(find, String(wanted), 60_000).catch((error: Error) => {
    const now = cardsOf(world).find(({ ts }) => ts === entry.ts) ?? entry;
    throw new Error(`${error.message}\n${showEntry(now, namesOf(world.slack))}`);
  });
}

export const ended = /^\W*(?:✅|🟠|🔴)/u;

export function numberOf({ text }: Answered): number {
  return Number(/pull request #(\d+)/.exec(text)?.[1] ?? expect.fail(text));
}

/** Robin approves Ada's pull request by merging it. */
export async function merge(world: BotWorld, request: Answered, until = ended): Promise<Answered> {
  world.gitHost.as('robin').review(numberOf(request), 'approve');
  await world.gitHost.as('robin').merge(numberOf(request), 'squash');
  return follow(world, request, until);
}

/** Runs a command as Ada, merges its pull request, and expects a green result. */
export async function goLive(world: BotWorld, request: string | Answered): Promise<Answered> {
  const opened = typeof request === 'string' ? await ask(world, request, { about: 'Asked by' }) : request;
  const result = await merge(world, opened);
  expect(result.state, result.text).toBe('success');
  return result;
}

export function acceptOffer(world: BotWorld, offer: Answered): Promise<Answered> {
  return pressAndSee(world, offer.entry, 'Open pull request', { about: 'waiting for approval' });
}
