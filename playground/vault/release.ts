/** The releases that the mock Vault can imitate, and the rules in which they differ. */

import type { VaultProduct } from '../../src/core/cards/shell-command.ts';

export interface Release {
  readonly product: VaultProduct;
  readonly version: string;
}

export const defaultRelease: Release = { product: 'openbao', version: '2.7.3' };

function isOpenBaoSince({ product, version }: Release, first: string): boolean {
  return product === 'openbao' && version.localeCompare(first, 'en', { numeric: true }) >= 0;
}

/** Whether a path's `max_versions` wins over a larger one of its mount. */
export function prefersPathLimit(release: Release): boolean {
  return isOpenBaoSince(release, '2.7.3');
}

/** Whether renewing a Kubernetes login reviews its JWT again. */
export function reviewsRenewals(release: Release): boolean {
  return isOpenBaoSince(release, release.version.startsWith('2.6.') ? '2.6.4' : '2.7.1');
}

/** Whether `sys/leader` leaves out `is_self` on a standby. */
export function omitsIsSelf(release: Release): boolean {
  return isOpenBaoSince(release, '2.6') && !isOpenBaoSince(release, '2.7');
}
