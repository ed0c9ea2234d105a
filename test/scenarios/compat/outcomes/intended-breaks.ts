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
export const intendedBreaks: Readonly<Record<string, IntendedBreak>> = {};
