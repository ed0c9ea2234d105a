import { expect, test } from 'vitest';
import { createTurnQueue } from '../../src/slack/turn-queue.ts';

test('work starts in order, one piece in each turn of the event loop, also after a pause', async () => {
  const waitForTurn = createTurnQueue();
  for (let round = 0; round < 2; round += 1) {
    const seen: string[] = [];
    let turns = 0;
    const count = (): void => {
      turns += 1;
      if (turns < 10) setImmediate(count);
    };
    setImmediate(count);
    await Promise.all(
      ['a', 'b', 'c'].map(async (name) => {
        await waitForTurn();
        seen.push(`${name}${turns}`);
      }),
    );
    expect(seen).toEqual(['a1', 'b2', 'c3']);
  }
});
