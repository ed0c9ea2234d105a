import { seededRandom } from '../../support/seeded-random.ts';

/** A seeded random number generator. */
export interface Dice {
  /** From `low` (inclusive) to `high` (exclusive). */
  between(low: number, high: number): number;
  pick<T>(from: readonly T[]): T;
  /** Returns an independent generator for another purpose. */
  for(purpose: string): Dice;
}

export function createDice(seed: string): Dice {
  const random = seededRandom(seed);
  const next = (): number => Buffer.from(random(4)).readUInt32BE() / 2 ** 32;
  return {
    between: (low, high) => low + next() * (high - low),
    pick(from) {
      const picked = from[Math.floor(next() * from.length)];
      if (picked === undefined) throw new Error('there is nothing to pick from');
      return picked;
    },
    for: (purpose) => createDice(`${seed} ${purpose}`),
  };
}
