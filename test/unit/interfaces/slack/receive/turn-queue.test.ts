import { expect, onTestFinished, test, vi } from 'vitest';
import { createTurnQueue } from '../../../../../src/interfaces/slack/receive/turn-queue.ts';

test('work starts in order, one piece in each turn of the event loop, also after a pause', async () => {
  const waitForTurn = createTurnQueue();
  for (let round = 0; round < 2; round += 1) {
    const seen: string[] = [];
    let turns = 0;
    const count = (): void => {
      turns += 1;
      if (seen.length < 3) setImmediate(count);
    };
    setImmediate(count);
    let firstTurn: number | undefined;
    await Promise.all(
      ['a', 'b', 'c'].map(async (name) => {
        await waitForTurn();
        firstTurn ??= turns;
        seen.push(`${name}${turns - firstTurn + 1}`);
      }),
    );
    expect(seen).toEqual(['a1', 'b2', 'c3']);
  }
});

test('work waits until a burst of requests has ended, but not forever', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const waitForTurn = createTurnQueue();
  const start = vi.fn();
  const sendFor = async (milliseconds: number): Promise<void> => {
    for (let passed = 0; passed < milliseconds; passed += 1) {
      void waitForTurn().then(start);
      await vi.advanceTimersByTimeAsync(1);
    }
  };
  void waitForTurn().then(start);
  await sendFor(20);
  expect(start).not.toHaveBeenCalled();
  await sendFor(80);
  expect(start).toHaveBeenCalled();
});
