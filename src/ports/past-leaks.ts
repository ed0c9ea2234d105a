/** One Vault's record of leaked and revoked values, as the monitor of its data uses it. */

import type { Call } from '../core/async/call.ts';
import type { ChatelaineError } from '../core/errors.ts';
import type { KeyName } from '../core/names/names.ts';

export interface PastLeaks {
  /** Puts what Vault has lost back into its metadata. Safe to repeat. Throws only if the call is interrupted. */
  reopen(call: Call): Promise<ReopenedLeaks>;
  /**
   * A restore that loses no version raises no alert, but can still lose the reports made since `newestWrite`. This reopens
   * those, and remembers the ones that no command has saved, such as a login check's or an earlier release's.
   */
  maintain(newestWrite: number, call: Call): Promise<void>;
}

export interface ReopenedLeaks {
  /** The leaked or revoked values that Vault has. `path` includes the mount. */
  readonly values: readonly { readonly path: string; readonly key: KeyName }[];
  /** Why there may be others. */
  readonly errors: readonly ChatelaineError[];
  readonly droppedUpTo?: string | undefined;
  readonly checkedPaths: number;
}
