/** Defines what a policy for several secrets can do to each key. */

import type { KeyAnswer } from '../../../src/keys/answer/answer.ts';
import type { KeyRow } from '../../../src/keys/catalog/catalog.ts';
import type { Obstacle } from './obstacles.ts';
import type { ScopePath, ScopeRole } from './scope.ts';

const skips = ['not-secret', 'encryption-key', 'paused'] as const;

export type Decision =
  | (typeof skips)[number]
  | 'remove'
  | 'stop-automatic'
  | 'reminder'
  | 'not-permitted'
  | 'unclassified'
  | 'manual'
  | 'automatic';

export interface PlannedKey {
  readonly item: ScopePath | ScopeRole;
  readonly row: KeyRow;
  readonly decision: Decision;
  /** Set for a key that will be rotated automatically, unless a role or an issuer gives it its values. */
  readonly answer?: KeyAnswer | undefined;
  /** Set if the key is scheduled, but the schedule will skip it for now. */
  readonly obstacle?: Obstacle | undefined;
}

export function isChange({ decision }: PlannedKey): boolean {
  return !skips.some((each) => each === decision);
}
