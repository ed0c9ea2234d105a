/** Finds the keys that are declared safe to rotate, although the table of apps and vendors knows better. */

import { z } from 'zod';
import { KeyName, type VaultPath } from '../../core/names/names.ts';
import type { Ports } from '../../engine/operation.ts';
import type { KeyIdentity } from '../../products/identify.ts';
import type { StoredEntries } from '../metadata/lists.ts';
import { isConfirmedRotatable } from '../metadata/locations.ts';
import { identifyKeys } from './identity.ts';
import { loginChecksAt } from './login-checks.ts';
import { findFirstStartKeys } from './names-in-use.ts';

export const KeyCaution = z.strictObject({
  key: KeyName,
  kind: z.enum(['data', 'issued', 'first-start']),
  app: z.string().optional(),
});

export type KeyCaution = z.infer<typeof KeyCaution>;

/** Scripts may rotate these keys, so none is refused. `keys` already have a value. */
export function findCautions(
  ports: Pick<Ports, 'secretSync' | 'workloads' | 'worker'>,
  { path, metadata }: { readonly path: VaultPath; readonly metadata: StoredEntries },
  keys: readonly KeyName[],
): readonly KeyCaution[] {
  return [...identifyKeys(ports, path, keys)].flatMap(([key, identity]) => {
    if (identity === undefined || identity.isGuess || isConfirmedRotatable(metadata, key)) return [];
    if (identity.kind === 'data') return { key, kind: identity.kind };
    // A login shows whether the new value works.
    if (loginChecksAt(ports, path, [key]).length > 0) return [];
    // The result already doubts such a password.
    const isDoubted = identity.kind === 'first-start' && findFirstStartKeys(ports, path, [key]).length > 0;
    return isDoubted ? [] : cautionAbout(key, identity);
  });
}

function cautionAbout(key: KeyName, { kind, product }: KeyIdentity): readonly KeyCaution[] {
  return product !== undefined && (kind === 'issued' || kind === 'first-start')
    ? [{ key, kind, app: product.name }]
    : [];
}

export function describeCaution({ key, kind, app }: KeyCaution): string {
  if (kind === 'data')
    return `${key} looks like a key that protects stored data. With a new value, the app may be unable to read that data.`;
  return kind === 'issued'
    ? `${key} looks like a value from ${app}, which wouldn’t accept a generated one.`
    : `${app} reads ${key} only at its first start, so it may keep the old value and refuse the new one.`;
}
