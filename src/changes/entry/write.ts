/** What `set` and first values tell the one-time page and the terminal about the write of entered values. */

import type { Card } from '../../core/cards/card.ts';
import type { StartContext } from '../../engine/start.ts';

/** A planned write. Its values reach the operation through `PendingValues`. */
export interface EntryWrite {
  /** `api-key in media/jellyfin` */
  readonly subject: string;
  readonly target: string;
  /** The page's title after the write. By default, it names the version. */
  readonly writtenTitle?: string;
  /** Runs the operation. `warnings` are shown before those of its plan. */
  start(context: StartContext, warnings: readonly string[]): Promise<Card | undefined>;
}
