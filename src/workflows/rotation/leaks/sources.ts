/** Describes a path from which a leaked value was copied. */

import type { KeyName } from '../../../core/names/names.ts';
import type { LeakedPath } from '../batch/state.ts';

export interface Leak extends LeakedPath {
  /** Absent if every key has leaked. */
  readonly keys?: readonly KeyName[] | undefined;
}

export interface LeakedSource extends Leak {
  readonly keys: readonly KeyName[];
  /** With its mount. Undefined if the actor may not see it. */
  readonly name: string | undefined;
  /** Whether the namespace of the copy was the last to sync it. Otherwise no channel may learn its name. */
  readonly isOwn: boolean;
  readonly mayReport: boolean;
}
