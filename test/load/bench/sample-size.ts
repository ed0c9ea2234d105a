/** Chooses how many samples a benchmark takes. */

/** `BENCH_QUICK=1` checks that a benchmark runs to its end, with too few samples for a reliable figure. */
export function isQuick(): boolean {
  return process.env['BENCH_QUICK'] === '1';
}

export function sampleSize(full: number, quick: number): number {
  return isQuick() ? quick : full;
}
