/** Finds the configured login checks of a path. */

import type { Ports } from '../../engine/operation.ts';
import type { LoginCheck } from '../../ports/login-checks.ts';
import type { StoredEntries } from '../metadata/lists.ts';
import { readLocations } from '../metadata/locations.ts';

/** Returns the checks that use one of these keys, or all of the path's if no keys are given. */
export function loginChecksAt(
  { worker }: Pick<Ports, 'worker'>,
  path: string | undefined,
  keys?: readonly string[],
): readonly LoginCheck[] {
  const isChanged = (key: string | undefined): boolean =>
    keys?.some((each) => key === each || key?.startsWith(`${each}.`)) ?? true;
  return (worker?.logins?.checks ?? []).filter(
    (check) => check.path === path && (isChanged(check.key) || isChanged(check.idKey)),
  );
}

export function serverOf({ url }: LoginCheck): string {
  return URL.parse(url)?.host || url;
}

/** Whether a vendor issues the key's values, and accepts an old one until a person revokes it. */
export function isIssuedByVendor(check: LoginCheck, metadata: StoredEntries): boolean {
  return check.isExternal || readLocations(metadata, [check.key]).get(check.key) === 'external';
}
