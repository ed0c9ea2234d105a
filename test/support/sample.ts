/** Chooses between a fixed sample and all cases. See test/README.md#the-full-run. */

/** Set by `npm run test:full`. */
export const isFullRun = process.env['FULL_RUN'] === '1';

/** The picked cases, or all of them in a full run. Throws if none is picked, such as after a case was renamed. */
export function sample<T>(all: readonly T[], isPicked: (each: T, index: number) => boolean): readonly T[] {
  const picked = all.filter(isPicked);
  if (picked.length === 0) throw new Error(`the sample has none of the ${all.length} cases`);
  return isFullRun ? all : picked;
}
