/** Decides which logins a delivery tests, and against what. */

import type { Clock } from '../../core/clock.ts';
import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { LoginCheck } from '../../core/ports/login-checks.ts';
import type { SecretMetadata } from '../../core/ports/vault.ts';
import { appNameOf } from '../../core/presets/app-names.ts';
import { issuerEntriesAt, type WorkerPort } from '../../keys/selection/issuer-entries.ts';
import { loginChecksAt, serverOf } from '../../keys/selection/login-checks.ts';
import type { KeyState } from '../../keys/state/assess.ts';
import { pathStateOf } from '../../keys/state/path.ts';
import { keyStateOf, setupOf } from '../../keys/state/read.ts';
import type { KvWrite } from '../checks/change.ts';
import type { LoginCheckProgress } from '../delivery/logins/state.ts';
import type { DeliveryState } from '../delivery/state.ts';
import { hasOutlastedLock, maxRefusals, withinLockout } from './lockout.ts';

type Write = Pick<KvWrite, 'action' | 'isRestore' | 'path' | 'keys' | 'existing' | 'metadata' | 'issuers'> & {
  readonly destroysPrevious: boolean;
};

type Planning = WorkerPort & { readonly clock: Clock };

export function planLoginChecks(ports: Planning, write: Write): Pick<DeliveryState, 'loginChecks'> {
  const { action, isRestore, path, keys, metadata } = write;
  const setup = setupOf(ports, path);
  return fieldOf(
    loginChecksAt(ports, path, keys).map((check): LoginCheckProgress => {
      const key = keyStateOf(setup, metadata, check.key);
      const { controls, testsBefore } = planOldValues(write, key);
      const isSetElsewhere = key.isVendor || issuerEntriesAt(ports, path, [check.key]).length > 0;
      return withinLockout(check, key, ports.clock.now(), {
        ...planned(check, key, metadata.currentVersion + 1, controls),
        ...(testsBefore && { testsBefore }),
        ...(testsBefore && !key.isRecognised && { isOldUnproven: true }),
        // No restart can give such a server the value, so a refused one is kept away from the workloads.
        ...(action === 'set' && !isRestore && isSetElsewhere && { testsFirst: true }),
      });
    }),
  );
}

function planOldValues(
  { action, isRestore, existing, metadata, issuers, destroysPrevious }: Write,
  { key, toTestAfterWrite, isRefused, isRecognised }: KeyState,
): { readonly controls: readonly number[]; readonly testsBefore: boolean } {
  if (isRestore || !existing.includes(key)) return { controls: [], testsBefore: false };
  const before = metadata.currentVersion;
  const old = destroysPrevious ? [] : toTestAfterWrite;
  // The worker tests the old value itself before it replaces one. A value that is known to be refused needs no test.
  const isReplacedInApp = issuers?.some(({ method, secretKey }) => method === 'replace' && secretKey === key);
  const testsBefore = action === 'rotate' && !isReplacedInApp && (old[0] ?? before) === before;
  return {
    controls: old.filter((each) => each !== before || !isRefused || isRecognised || testsBefore),
    testsBefore,
  };
}

/** Tests the current values that aren't verified yet. `keys` are tested in any case. */
export function planRepeatedLoginChecks(
  ports: Planning,
  paths: readonly { readonly path: VaultPath; readonly metadata: SecretMetadata }[],
  keys?: readonly KeyName[],
): Pick<DeliveryState, 'loginChecks'> {
  const now = ports.clock.now();
  return fieldOf(
    paths.flatMap(({ path, metadata }) =>
      loginChecksAt(ports, path, keys).flatMap((check): readonly LoginCheckProgress[] => {
        const key = keyStateOf(setupOf(ports, path), metadata, check.key);
        const { test, toTest } = key;
        if (keys === undefined && isVerified(key) && toTest.length === 0) return [];
        const progress = withinLockout(check, key, now, {
          ...planned(check, key, metadata.currentVersion, toTest),
          ...(keys === undefined && isOnlyUntested(key, metadata) && { isOptional: true }),
        });
        return [hasOutlastedLock(check, test, now) ? { ...progress, mayLock: undefined } : progress];
      }),
    ),
  );
}

function isVerified({ isDelivered, isUnconfirmed, needsTest, test }: KeyState): boolean {
  return isDelivered && !isUnconfirmed && !needsTest && (test?.answer ?? 'accepted') === 'accepted';
}

/** Whether the key is in order, except that no test of its value is on record. */
function isOnlyUntested(key: KeyState, metadata: SecretMetadata): boolean {
  const { isDelivered, isUnconfirmed, isRefused, test, toTest, leaks } = key;
  const hasLeak = leaks.length > 0 || pathStateOf(metadata).leakedVersions().length > 0;
  return isDelivered && !isUnconfirmed && !isRefused && test === undefined && toTest.length === 0 && !hasLeak;
}

function planned(
  check: LoginCheck,
  { isVendor }: KeyState,
  version: number,
  [control, ...next]: readonly number[],
): LoginCheckProgress {
  return {
    path: check.path,
    key: check.key,
    server: serverOf(check),
    app: appNameOf(check.type),
    version,
    control: control ?? 'made-up',
    // The daily test takes care of a vendor's other old tokens.
    ...(isVendor ? { isExternal: true } : next.length > 0 && { nextControls: next.slice(0, maxRefusals) }),
    state: 'waiting',
  };
}

function fieldOf(loginChecks: LoginCheckProgress[]): Pick<DeliveryState, 'loginChecks'> {
  return loginChecks.length === 0 ? {} : { loginChecks };
}
