/** One Vault's record of leaked and revoked values, as the monitor of its data uses it. */

import type { Call } from '../async/call.ts';
import type { ChatelaineError } from '../errors.ts';
import type { KeyName } from '../names/names.ts';

export interface PastLeaks {
  /**
   * Puts what Vault has lost back into its metadata. It skips the paths in `scan`, and adds the others as it goes. Safe to
   * repeat. Throws only if the call is interrupted.
   */
  reopen(scan: LeakScan, call: Call): Promise<ReopenedLeaks>;
  /** Remembers the reports that no command has saved, such as a login check's. */
  maintain(call: Call): Promise<void>;
}

/** The result for each path that has been checked. */
export type LeakScan = Map<string, Pick<ReopenedLeaks, 'values' | 'errors'>>;

export interface ReopenedLeaks {
  /** The leaked or revoked values that Vault has. `path` includes the mount. */
  readonly values: readonly { readonly path: string; readonly key: KeyName }[];
  /** Why there may be others. */
  readonly errors: readonly ChatelaineError[];
  readonly droppedUpTo?: string | undefined;
}
