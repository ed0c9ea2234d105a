/**
 * Defines the reason for a holder's state: a code with parameters. The files in this directory have one row for each
 * code, with its words.
 */

import { z } from 'zod';
import { capitalise } from '../cards/card.ts';
import type { ChatelaineError } from '../errors.ts';
import { databaseReasons } from './databases.ts';
import { externalSecretReasons } from './external-secrets.ts';
import { leakReasons } from './leaks.ts';
import { loginCheckReasons } from './login-checks.ts';
import { mergeReasons } from './merges.ts';
import { otherHolderReasons } from './other-holders.ts';
import { clauseOf, type Phrase } from './phrase.ts';
import { podReasons } from './pods.ts';
import { referenceReasons } from './references.ts';
import { removalReasons } from './removals.ts';
import { rolloutReasons } from './rollouts.ts';
import { secretUserReasons } from './secret-users.ts';
import { skipReasons } from './skips.ts';
import { phraseIn, type ReasonIn, schemaOfReasons, withParameters } from './table.ts';
import { unsupportedNameReasons } from './unsupported-names.ts';
import { blockerReasons } from './update-blockers.ts';
import { workloadReasons } from './workloads.ts';

const reasons = {
  ...externalSecretReasons,
  ...blockerReasons,
  ...databaseReasons,
  ...workloadReasons,
  ...rolloutReasons,
  ...podReasons,
  ...skipReasons,
  ...otherHolderReasons,
  ...secretUserReasons,
  ...referenceReasons,
  ...leakReasons,
  ...loginCheckReasons,
  ...removalReasons,
  ...mergeReasons,
  ...unsupportedNameReasons,
  /** A request failed. `cluster` is set if the error names one of several clusters. */
  'request-failed': withParameters(
    { error: z.string(), advice: z.string().optional(), cluster: z.string().optional() },
    ({ error, advice, cluster }) => {
      const text = advice === undefined ? error : `${error}. ${advice}`;
      if (cluster === undefined) return text;
      return { text, named: (names) => `The update of ${names} didn’t finish. ${capitalise(text)}` };
    },
  ),
  /** A journal has words without a code that this release knows. */
  'stored-text': withParameters({ text: z.string() }, ({ text }) => text),
};

export type Reason = ReasonIn<typeof reasons>;

/** A reason in a journal. A code that a later release added is dropped, which leaves the state and its text. */
export const StoredReason = schemaOfReasons(reasons).optional().catch(undefined);

export function phraseOf(reason: Reason): Phrase {
  return phraseIn(reasons, reason);
}

/** Returns a clause to show after the holder's name, such as `pod web-1 crashed with exit code 1`. */
export function describeReason(reason: Reason): string {
  return clauseOf(phraseOf(reason));
}

/** Like `describeReason`, for a holder that may have none. */
export function describeReasonOf({ reason }: { readonly reason?: Reason | undefined }): string | undefined {
  return reason && describeReason(reason);
}

export function errorReason({ problem, next, cluster }: ChatelaineError): Reason {
  return { code: 'request-failed', error: problem, advice: next, cluster };
}
