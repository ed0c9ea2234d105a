/** Reads what logins have shown about a key's values. */

import { KeyName } from '../../core/names/names.ts';
import type { IssuerEntry } from '../../core/ports/issuers.ts';
import type { LoginCheck } from '../../core/ports/login-checks.ts';
import type { Dated } from '../metadata/dates.ts';
import { readLocations } from '../metadata/locations.ts';
import { type LoginTest, readLoginTest } from '../metadata/login-tests.ts';
import { findUnverifiedWrites } from '../metadata/unverified-writes.ts';
import { type Evidence, readEvidence } from '../metadata/values/evidence.ts';
import { type FirstVersionOf, readFirstVersions } from '../metadata/values/first-versions.ts';
import { readVerifiedVersion } from '../metadata/versions.ts';
import { afterLogin, afterWrite, type LoginObservation } from './evidence.ts';

/** The checks and issuers of one path. */
export interface PathSetup {
  readonly loginChecks?: readonly LoginCheck[] | undefined;
  readonly issuers?: readonly IssuerEntry[] | undefined;
}

export interface KeyEvidence {
  readonly check: LoginCheck | undefined;
  readonly isVendor: boolean;
  readonly firstVersionOf: FirstVersionOf;
  readonly evidence: Evidence;
  /** The key's last test, of whichever value. */
  readonly test: LoginTest | undefined;
  readonly refusals?: number | undefined;
}

/** Includes the writes and the test for which no evidence was stored. */
export function readKeyEvidence(setup: PathSetup, metadata: Dated, key: KeyName): KeyEvidence {
  const check = setup.loginChecks?.find((each) => each.key === key);
  const stored = readEvidence(metadata, key);
  if (check === undefined && stored === undefined)
    return { check, isVendor: false, firstVersionOf: (version) => version, evidence: [], test: undefined };
  const firstVersionOf = readFirstVersions(metadata, key);
  const known = stored ?? earlierWrites(metadata, firstVersionOf, key);
  if (check === undefined)
    return { check, isVendor: false, firstVersionOf, evidence: known, test: undefined };
  const isVendor = isAtVendor(setup, metadata, check);
  const { test, refusals, lacksEvidence } = readLoginTest(metadata, check) ?? {};
  const evidence =
    test && lacksEvidence
      ? afterLogin(known, firstVersionOf, earlierObservation(metadata, firstVersionOf, test), isVendor)
      : known;
  return { check, isVendor, firstVersionOf, evidence, test, refusals };
}

function isAtVendor({ issuers = [] }: PathSetup, metadata: Dated, { key, isExternal }: LoginCheck): boolean {
  if (issuers.some(({ secretKey }) => secretKey === key)) return false;
  return isExternal || readLocations(metadata, [key]).get(key) === 'external';
}

function earlierWrites(metadata: Dated, firstVersionOf: FirstVersionOf, key: KeyName): Evidence {
  const unverified = findUnverifiedWrites(metadata);
  return unverified?.keys.includes(key) ? afterWrite([], firstVersionOf, [unverified.baseVersion]) : [];
}

/** A stored test doesn't say which old version it tried. It is the previous value. */
function earlierObservation(
  metadata: Dated,
  firstVersionOf: FirstVersionOf,
  { version, answer, old }: LoginTest,
): LoginObservation {
  const previous = firstVersionOf(version) - 1;
  return {
    version,
    answer,
    control: old === undefined || previous < 1 ? undefined : { version: previous, answer: old },
    isConfirmed: old === 'refused' || (readVerifiedVersion(metadata) ?? 0) >= version,
  };
}
