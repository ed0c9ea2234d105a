/** The record formats of journals and value requests. */

import type { ViewName } from '../ports/fleet.ts';

/** Records that name a view need format 2, because an older release would run them against its only Vault. */
export const viewFormats = {
  newest: 2,
  of: ({ view }: { readonly view?: ViewName | undefined }): number => (view === undefined ? 1 : 2),
} as const;
