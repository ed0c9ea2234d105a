/* Why this checkout differs from earlier releases. Keep each pattern as narrow as its reason, or it hides the next break. */
import type { Reason } from './explain.ts';

export const reasons: readonly Reason[] = [];
