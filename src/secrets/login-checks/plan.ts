/** Decides which logins a delivery tests, and against what. */

import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { LoginCheckProgress } from '../../delivery/login-checks/state.ts';
import type { DeliveryState } from '../../delivery/state.ts';
import type { Ports } from '../../engine/operation.ts';
import { issuerEntriesAt } from '../../issuers/steps/entries.ts';
import type { LoginCheck } from '../../ports/login-checks.ts';
import type { SecretMetadata } from '../../ports/vault.ts';
import type { KvWrite } from '../checks/change.ts';
import { readLoginTest } from '../metadata/login-tests.ts';
import { areChangesOnRecord } from '../metadata/restores.ts';
import { findUnverifiedWrites } from '../metadata/unverified-writes.ts';
import { readValueRecords } from '../metadata/values/records.ts';
import { isOutOfUse } from '../metadata/values/revocation.ts';
import { readVerifiedVersion } from '../metadata/versions.ts';
import { isIssuedByVendor, loginChecksAt, serverOf } from './checks.ts';

type Write = Pick<KvWrite, 'action' | 'isRestore' | 'path' | 'keys' | 'existing' | 'metadata' | 'issuers'> & {
  readonly destroysPrevious: boolean;
};

export function planLoginChecks(
  ports: Pick<Ports, 'worker'>,
  write: Write,
): Pick<DeliveryState, 'loginChecks'> {
  const { isRestore, path, keys, existing, metadata, issuers = [], destroysPrevious } = write;
  const before = metadata.currentVersion;
  return fieldOf(
    loginChecksAt(ports, path, keys).map((check): LoginCheckProgress => {
      const hasOldValue = !isRestore && existing.includes(check.key);
      const entry = issuers.find(({ secretKey }) => secretKey === check.key);
      // An issuer's old key works until it is revoked, which waits for this check.
      const testsOld = hasOldValue && !destroysPrevious && entry?.method !== 'issue';
      const isExternal = entry === undefined && isIssuedByVendor(check, metadata);
      return {
        ...planned(check, before + 1, testsOld ? before : 'made-up'),
        ...(isExternal && { isExternal }),
        // The worker tests the old value itself before it replaces one.
        ...(entry?.method !== 'replace' && earlyTests(write, { hasOldValue, isExternal })),
      };
    }),
  );
}

function earlyTests(
  { action, isRestore }: Write,
  { hasOldValue, isExternal }: { readonly hasOldValue: boolean; readonly isExternal: boolean },
): Pick<LoginCheckProgress, 'testsBefore' | 'testsFirst'> {
  if (action === 'rotate') return hasOldValue ? { testsBefore: true } : {};
  return action === 'set' && !isRestore && isExternal ? { testsFirst: true } : {};
}

/** A sync tests the values that aren't verified yet, and those that were last refused. */
export function planRepeatedLoginChecks(
  ports: Pick<Ports, 'worker'>,
  paths: readonly { readonly path: VaultPath; readonly metadata: SecretMetadata }[],
): Pick<DeliveryState, 'loginChecks'> {
  return fieldOf(
    paths.flatMap(({ path, metadata }) =>
      loginChecksAt(ports, path).flatMap((check): readonly LoginCheckProgress[] => {
        const isChanged = isUnverified(metadata, check.key);
        const last = readLoginTest(metadata, check);
        if (!isChanged && (last?.answer ?? 'accepted') === 'accepted') return [];
        const old =
          isChanged && !managedKeysWithOverlap(ports, path).includes(check.key)
            ? replacedVersion(metadata, check.key)
            : undefined;
        const progress = planned(check, metadata.currentVersion, old ?? 'made-up');
        return [{ ...progress, ...(isIssuedByVendor(check, metadata) && { isExternal: true }) }];
      }),
    ),
  );
}

function isUnverified(metadata: SecretMetadata, key: KeyName): boolean {
  const writes = findUnverifiedWrites(metadata);
  return writes?.keys.includes(key) ?? readVerifiedVersion(metadata) !== metadata.currentVersion;
}

function managedKeysWithOverlap(ports: Pick<Ports, 'worker'>, path: VaultPath): readonly KeyName[] {
  return issuerEntriesAt(ports, path).flatMap(({ method, secretKey }) =>
    method === 'issue' ? secretKey : [],
  );
}

/** The version with the value that the unverified writes replaced. A leaked value matters most. */
function replacedVersion(metadata: SecretMetadata, key: KeyName): number | undefined {
  const leaked = readValueRecords(metadata).findLast(
    (each) => each.key === key && each.leaked && each.replacedIn && !isOutOfUse(metadata, each),
  );
  if (leaked !== undefined) return leaked.last;
  const base = findUnverifiedWrites(metadata)?.baseVersion;
  // After an undo, the older version may have the current value.
  const isComparable = base !== undefined && areChangesOnRecord(metadata, base);
  return isComparable && isLive(metadata, base) ? base : undefined;
}

function isLive({ versions }: SecretMetadata, version: number): boolean {
  return versions.some((each) => each.version === version && each.state === 'live');
}

function planned(check: LoginCheck, version: number, control: number | 'made-up'): LoginCheckProgress {
  return { path: check.path, key: check.key, server: serverOf(check), version, control, state: 'waiting' };
}

function fieldOf(loginChecks: LoginCheckProgress[]): Pick<DeliveryState, 'loginChecks'> {
  return loginChecks.length === 0 ? {} : { loginChecks };
}
