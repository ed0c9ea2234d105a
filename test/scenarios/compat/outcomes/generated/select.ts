/* Selects the sequences of a comparison: the fixed ones, and then the generated ones. */
import { formsKnownTo } from './commands.ts';
import { fixedSequences } from './fixed/sequences.ts';
import type { Sequence } from './observe.ts';
import { generateSequences } from './sequences.ts';

interface Selection {
  readonly seed: string;
  /** The number of generated sequences, unless `only` is set. */
  readonly sequences: number;
  /** Names of sequences. `init` stands for every `init-*`. */
  readonly only: readonly string[] | undefined;
}

export function* selectSequences(
  earlierVersion: string,
  { seed, sequences, only }: Selection,
): Generator<Sequence, undefined> {
  const size = only === undefined ? sequences : Math.max(0, ...only.filter(isPosition).map(Number));
  for (const group of [fixedSequences, generateSequences(seed, size, formsKnownTo(earlierVersion))])
    for (const sequence of group) if (only?.some((name) => matches(sequence, name)) ?? true) yield sequence;
}

export function isKnownName(name: string): boolean {
  return isPosition(name) || fixedSequences.some((sequence) => matches(sequence, name));
}

function isPosition(name: string): boolean {
  return /^[1-9]\d*$/.test(name);
}

function matches(sequence: Sequence, name: string): boolean {
  return `${sequence.name}-`.startsWith(`${name}-`);
}
