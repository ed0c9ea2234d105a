/** Reads from custom_metadata which other tool writes a path. */

import type { StoredEntries } from './lists.ts';

/** A PushSecret sets this entry on its paths. */
export function readManager({ custom }: StoredEntries): string | undefined {
  return custom['managed-by'];
}
