/** Answers the questions about a path's values, so that every feature gets the same answer. */

import type { KeyName } from '../../core/names/names.ts';
import { type Dated, dateOfKey } from './dates.ts';
import { readLocations, type StoredLocation } from './locations.ts';
import { type RotationPolicy, readRotationPolicies } from './rotation-policy.ts';
import { currentRecordOf } from './values/records.ts';
import { readRenewalLink } from './values/renewal-links.ts';

/** The current value of a key. */
export interface Value {
  readonly key: KeyName;
  /** When the key got this value (ISO 8601). A restored value has its old date. */
  readonly changedAt: string | undefined;
  /** Vault dates versions, not keys. A date is exact only if the bot wrote the key, or the path has one version. */
  readonly isEstimate: boolean;
  /** The policy that is due first: the key's own, or that of the whole secret. */
  readonly policy: RotationPolicy | undefined;
  readonly location: StoredLocation | undefined;
  /** The date on which it expires. Undefined if the key may have changed since the date was recorded. */
  readonly expires?: string | undefined;
  readonly renewUrl?: string | undefined;
}

export interface PathHistory {
  value(key: KeyName): Value;
  /** `keys` are those of the current version. */
  policies(keys: readonly KeyName[]): readonly RotationPolicy[];
}

/** Decodes nothing until it is asked. `updateHistory` changes the history. */
export function historyOf(metadata: Dated): PathHistory {
  return {
    value: (key) => readValue(metadata, key),
    policies: (keys) => readRotationPolicies(metadata, keys),
  };
}

function readValue(metadata: Dated, key: KeyName): Value {
  const date = dateOfKey(metadata, key);
  const at = Date.parse(date?.last ?? '');
  const policies = readRotationPolicies(metadata, [key]).filter((each) => (each.key ?? key) === key);
  return {
    key,
    changedAt: Number.isNaN(at) ? undefined : new Date(at).toISOString(),
    isEstimate: date?.by === undefined && metadata.currentVersion > 1,
    policy: policies.toSorted((a, b) => a.due.localeCompare(b.due))[0],
    location: readLocations(metadata, [key]).get(key),
    expires: currentRecordOf(metadata, key)?.expires,
    renewUrl: readRenewalLink(metadata, key)?.url,
  };
}
