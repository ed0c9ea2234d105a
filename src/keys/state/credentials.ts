/** Decides what may be done at an issuer with a key's replaced credentials. */

import { type CredentialRecord, isDueForDeletion } from '../metadata/credentials.ts';
import { credentialsIn, isCurrentRefused, type KeyFacts } from './facts.ts';

/** Each credential is named by the last version that holds it. */
export interface OldCredentials {
  /** All that the issuer may still have, oldest first. */
  readonly replaced: readonly number[];
  /** Those of them that are disabled. */
  readonly disabled: readonly number[];
  /** Whether a holder may still have one that isn't revoked. */
  readonly mayBeInUse: boolean;
  dueForDeletion(now: number): readonly number[];
  /** The credential that a restore of the version has to enable. Undefined if its credential was never revoked. */
  toEnable(
    version: number,
  ): { readonly disabled?: CredentialRecord; readonly together: readonly number[] } | undefined;
}

export function assessCredentials(facts: KeyFacts): OldCredentials {
  const { credentials, currentVersion, deliveredVersion } = facts;
  return {
    replaced: versionsOf(credentials.filter(({ version }) => version < currentVersion)),
    disabled: versionsOf(credentials.filter(({ state }) => state === 'disabled')),
    mayBeInUse: credentialsIn(facts, 'valid', 'unknown').some(({ version }) => version >= deliveredVersion),
    // A disabled credential may be the last one that works, and an undo can still enable it.
    dueForDeletion: (now) =>
      isCurrentRefused(facts) ? [] : versionsOf(credentials.filter((each) => isDueForDeletion(each, now))),
    toEnable: (version) => findToEnable(credentials, version),
  };
}

function findToEnable(
  records: readonly CredentialRecord[],
  version: number,
): ReturnType<OldCredentials['toEnable']> {
  const own = records.find((each) => each.version >= version);
  if (own?.version === version && own.state === 'valid') return undefined;
  if (own?.state !== 'disabled') return { together: [] };
  // The versions that were revoked together may have the same key.
  const together = records.filter((each) => each.version <= own.version && each.deleteAt === own.deleteAt);
  return { disabled: own, together: versionsOf(together) };
}

function versionsOf(records: readonly CredentialRecord[]): readonly number[] {
  return records.map(({ version }) => version);
}
