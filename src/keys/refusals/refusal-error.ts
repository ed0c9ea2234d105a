/** The error that reports a refusal. */

import { ChatelaineError } from '../../core/errors.ts';
import { guideFor } from './guides.ts';
import type { Refusal } from './refusal.ts';
import { describeRefusal } from './refusal-text.ts';

export class RefusalError extends ChatelaineError {
  readonly refusal: Refusal;

  /** `activity` is the action in progress, such as `rotating media/jellyfin`. */
  constructor(refusal: Refusal, activity: string) {
    super({
      code: 'not-rotatable',
      activity,
      state: 'Nothing was changed.',
      guide: guideFor(refusal.code),
      ...describeRefusal(refusal),
    });
    this.refusal = refusal;
  }
}

/** Throws the first refusal, if there is one. */
export function assertNoRefusal(refusals: Iterable<Refusal | undefined>, activity: string): void {
  for (const refusal of refusals) if (refusal !== undefined) throw new RefusalError(refusal, activity);
}
