/*
 * The command lines of the newest release that now end differently on purpose. Users must gain from each break, and the
 * changelog must have its upgrade step. Empty the list after freezing a release.
 */
import type { OutcomeSample } from '../support/releases.ts';

/** The exit code, outcome and writes that the line has now. */
export interface IntendedBreak extends OutcomeSample {
  /** What users gain. */
  readonly gain: string;
}

/** By command line. */
export const intendedBreaks: Readonly<Record<string, IntendedBreak>> = {
  'secret leaked network/external-dns --confirm': {
    exitCode: 1,
    outcome: 'failed',
    writes: [],
    gain: 'A vendor’s token isn’t replaced with a random value.',
  },
  'secret rotate network/external-dns api-token --kind digits': {
    exitCode: 1,
    outcome: 'not-started',
    writes: [],
    gain: 'A script is asked before it replaces a vendor’s token.',
  },
  'secret new media/bazarr api-key backup01 Stripe2 202403 --kind hex --length 32': {
    exitCode: 2,
    outcome: 'invalid',
    writes: [],
    gain: 'A word that may be a password isn’t pushed as a key’s name.',
  },
};
