import { describe, expect, test } from 'vitest';
import { type Card, plainText } from '../../../../../src/core/cards/card.ts';
import { silentLog } from '../../../../../src/core/log.ts';
import { SlackError } from '../../../../../src/interfaces/slack/api/errors.ts';
import { EditQueue } from '../../../../../src/interfaces/slack/messages/edit-queue.ts';
import { createEditRateLimit } from '../../../../../src/interfaces/slack/messages/edit-rate-limit.ts';
import { type ManualClock, manualClock } from '../manual-clock.ts';

interface Sent {
  readonly key: string;
  readonly title: string;
  readonly at: number;
}

function card(title: string): Card {
  return { state: 'working', title };
}

function start(answer: (key: string, title: string) => Promise<void> = async () => undefined): {
  queue: EditQueue;
  clock: ManualClock;
  sent: Sent[];
} {
  const clock = manualClock();
  const sent: Sent[] = [];
  const queue = new EditQueue({
    budget: createEditRateLimit(40, () => clock.monotonic()),
    clock,
    log: silentLog,
    async send(key, each) {
      const title = plainText(each.title);
      await answer(key, title);
      sent.push({ key, title, at: clock.monotonic() });
    },
  });
  return { queue, clock, sent };
}

describe('the edit queue', () => {
  test('keeps 30 cards within 50 edits in any minute, with every final state and the newest of the others', async () => {
    const { queue, clock, sent } = start();
    const ended: number[] = [];
    for (let second = 0; second < 60; second += 1) {
      for (let index = 0; index < 30; index += 1) queue.update(`card ${index}`, card(`${second}`));
      await clock.advance(1_000);
    }
    for (let index = 0; index < 30; index += 1) {
      void queue.finish(`card ${index}`, card('last')).then(() => ended.push(index));
    }
    await clock.advance(60_000);
    expect(ended.length).toBe(30);
    for (let index = 0; index < 30; index += 1) {
      expect(sent.findLast(({ key }) => key === `card ${index}`)?.title).toBe('last');
    }
    for (const { at } of sent) {
      expect(sent.filter((each) => each.at >= at && each.at < at + 60_000).length).toBeLessThanOrEqual(50);
    }
    // Final states went first, and as fast as the rate limit allows.
    const lasts = sent.filter(({ title }) => title === 'last');
    expect((lasts.at(-1)?.at ?? 0) - (lasts[0]?.at ?? 0)).toBeLessThanOrEqual(46_000);
    // No older state follows a newer one, and every card had its turn.
    const first = sent.filter(({ title }) => title !== 'last');
    expect(new Set(first.map(({ key }) => key)).size).toBe(30);
    for (let index = 0; index < 30; index += 1) {
      const mine = first.filter(({ key }) => key === `card ${index}`).map(({ title }) => Number(title));
      expect(mine).toEqual(mine.toSorted((a, b) => a - b));
    }
  });

  test('sends an early result at once, while progress waits for the rate limit', async () => {
    const { queue, clock, sent } = start();
    for (let index = 0; index < 10; index += 1) queue.update(`card ${index}`, card('progress'));
    await clock.advance(300);
    const before = sent.length;
    expect(before).toBeLessThan(10);
    queue.update('card 9', card('green'), { isUrgent: true });
    await clock.advance(1);
    expect(sent.slice(before).map(({ title }) => title)).toEqual(['green']);
    // Unlike a final state, it can still be replaced.
    queue.update('card 9', card('red'), { isUrgent: true });
    await clock.advance(1);
    expect(sent.at(-1)?.title).toBe('red');
  });

  test('drops cancelled edits, and rejects a cancelled final state', async () => {
    let down = true;
    const { queue, clock, sent } = start(async () => {
      if (down) throw new SlackError('unanswered', 'no_answer');
    });
    let wanted = true;
    queue.update('between', card('stale'), { isStillWanted: () => wanted });
    const ended = queue.finish('last', card('stale'), { isStillWanted: () => wanted }).then(
      () => 'taken',
      (error: SlackError) => error.code,
    );
    await clock.advance(60_000);
    [down, wanted] = [false, false];
    queue.update('other', card('of another'));
    await clock.advance(60_000);
    expect(await ended).toBe('not_wanted');
    expect(sent.map(({ title }) => title)).toEqual(['of another']);
    // The card is not finished: later work continues on it.
    queue.update('last', card('it goes on'));
    await clock.advance(60_000);
    expect(sent.at(-1)?.title).toBe('it goes on');
    await queue.drained();
  });

  test.each([
    ['accepts', async () => undefined],
    ['doesn’t answer', () => Promise.reject(new SlackError('unanswered', 'no_answer'))],
  ])('reports an edit that was outdated by the time that Slack %s', async (_what, answer) => {
    let wanted = true;
    const { queue, clock } = start(async () => {
      wanted = false;
      await answer();
    });
    let outdated = 0;
    queue.update('card', card('stale'), {
      isStillWanted: () => wanted,
      onOutdated: () => void (outdated += 1),
    });
    await clock.advance(60_000);
    expect(outdated).toBe(1);
  });

  test('rejects a final state that is cancelled before it is queued', async () => {
    const { queue } = start();
    const ended = queue.finish('last', card('stale'), { isStillWanted: () => false });
    await expect(ended).rejects.toMatchObject({ code: 'not_wanted' });
  });

  test('has room for a final state among many others', async () => {
    const { queue, clock, sent } = start();
    for (let index = 0; index < 100; index += 1) queue.update(`card ${index}`, card('working'));
    await clock.advance(10);
    const before = sent.length;
    const done = queue.finish('another', card('last'));
    await clock.advance(10);
    await done;
    expect(sent.slice(before).map(({ key }) => key)).toEqual(['another']);
  });

  test('ignores states after the final one, and sends the final one again on request', async () => {
    const { queue, clock, sent } = start();
    const first = queue.finish('card', card('last'));
    queue.update('card', card('late'));
    await clock.advance(10);
    await first;
    queue.update('card', card('later'));
    const second = queue.finish('card', card('last'));
    await clock.advance(10_000);
    await second;
    expect(sent.map(({ title }) => title)).toEqual(['last', 'last']);
  });

  test('merges states that follow each other quickly, and sends a final state at once', async () => {
    const { queue, clock, sent } = start();
    for (let step = 1; step <= 5; step += 1) {
      queue.update('card', card(`${step}`));
      await clock.advance(20);
    }
    expect(sent).toEqual([]);
    await clock.advance(200);
    expect(sent.map(({ title }) => title)).toEqual(['5']);
    queue.update('card', card('6'));
    void queue.finish('card', card('last'));
    await clock.advance(0);
    expect(sent.map(({ title }) => title)).toEqual(['5', 'last']);
  });

  test('never has two edits of one card in flight', async () => {
    let release = (): void => undefined;
    let under = 0;
    let most = 0;
    const { queue, clock, sent } = start(async () => {
      under += 1;
      most = Math.max(most, under);
      await new Promise<void>((resolve) => {
        release = resolve;
      });
      under -= 1;
    });
    queue.update('card', card('1'));
    await clock.advance(300);
    queue.update('card', card('2'));
    queue.update('card', card('3'));
    await clock.advance(60_000);
    release();
    await clock.advance(60_000);
    release();
    await clock.advance(10);
    expect(most).toBe(1);
    expect(sent.map(({ title }) => title)).toEqual(['1', '3']);
  });

  test('waits for the delay in a 429 response, and slows down afterwards', async () => {
    let limited = 3;
    const { queue, clock, sent } = start(async () => {
      if (limited <= 0) return;
      limited -= 1;
      throw new SlackError('limited', 'ratelimited', 20_000);
    });
    const done = queue.finish('card', card('last'));
    await clock.advance(59_000);
    expect(sent).toEqual([]);
    await clock.advance(2_000);
    await done;
    for (let index = 0; index < 100; index += 1) queue.update(`card ${index}`, card('x'));
    await clock.advance(60_000);
    expect(sent.length).toBeLessThan(40);
  });

  test('keeps the newest state of each card while Slack is down, and delivers it afterwards', async () => {
    let down = true;
    let tries = 0;
    const { queue, clock, sent } = start(async () => {
      tries += 1;
      if (down) throw new SlackError('unanswered', 'http_503');
    });
    queue.update('a', card('1'));
    const done = queue.finish('b', card('last of b'));
    for (let minute = 0; minute < 60; minute += 1) {
      queue.update('a', card(`${minute}`));
      await clock.advance(60_000);
    }
    expect(sent).toEqual([]);
    // Six times a minute, and not all at once.
    expect(tries).toBeLessThan(400);
    down = false;
    await clock.advance(60_000);
    await done;
    await queue.drained();
    expect(sent.map(({ title }) => title).toSorted()).toEqual(['59', 'last of b']);
  });

  test('rejects the caller’s promise when Slack refuses an edit', async () => {
    const { queue, clock } = start(async () => {
      throw new SlackError('refused', 'message_not_found');
    });
    const done = queue.finish('card', card('last'));
    const told = expect(done).rejects.toMatchObject({ code: 'message_not_found' });
    await clock.advance(10);
    await told;
    expect(queue.size).toBe(0);
  });
});
