/** Replaces the randomness of the whole process, so that a move in a given state always generates the same values. */

import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';

let seed = 0;
let draws = 0;

export function setSeed(value: number): void {
  [seed, draws] = [value, 0];
}

function randomBytes(outputLength: number): Buffer {
  draws += 1;
  return crypto.createHash('shake128', { outputLength }).update(`${seed} ${draws}`).digest();
}

export function simulateRandomness(): void {
  // The product uses it only for the jitter of retries.
  Math.random = () => 0.5;
  Object.assign(crypto, {
    randomBytes,
    randomInt: (below: number) => randomBytes(4).readUInt32BE() % below,
    randomUUID: () =>
      randomBytes(16)
        .toString('hex')
        .replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-'),
  });
  syncBuiltinESMExports();
}
