/** The format versions of stored records that can name a cluster and Vault mount, such as one-time links. */

import type { ViewName } from '../core/ports/fleet.ts';

/** A record that names a cluster or mount (`view`) has format 2, because ignoring that field would change another Vault. */
export const viewFormats = {
  newest: 2,
  of: ({ view }: { readonly view?: ViewName | undefined }): number => (view === undefined ? 1 : 2),
} as const;
