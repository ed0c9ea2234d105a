/** Packs a path's metadata into one string, which takes far less memory than its objects do. */

import type { SecretMetadata, SecretVersion } from '../../core/ports/vault.ts';

export type PackedMetadata = string & { readonly brand: 'PackedMetadata' };

type Metadata = Omit<SecretMetadata, 'partlyVerified'>;

type Fields = [
  currentVersion: number,
  oldestVersion: number,
  maxVersions: number,
  maxVersionsIs: Metadata['maxVersionsIs'],
  casRequired: boolean,
  updatedTime: string,
  custom: Metadata['custom'],
  versions: [version: number, createdTime: string, rest?: Partial<SecretVersion>][],
];

export function packMetadata(metadata: Metadata): PackedMetadata {
  const { currentVersion, oldestVersion, maxVersions, maxVersionsIs, casRequired, updatedTime, custom } =
    metadata;
  const versions = metadata.versions.map(({ version, createdTime, ...rest }): Fields[7][number] =>
    rest.state === 'live' && Object.keys(rest).length === 1
      ? [version, createdTime]
      : [version, createdTime, rest],
  );
  const fields: Fields = [
    currentVersion,
    oldestVersion,
    maxVersions,
    maxVersionsIs,
    casRequired,
    updatedTime,
    custom,
    versions,
  ];
  return JSON.stringify(fields) as PackedMetadata;
}

export function unpackMetadata(packed: PackedMetadata): Metadata {
  const [currentVersion, oldestVersion, maxVersions, maxVersionsIs, casRequired, updatedTime, custom, all] =
    JSON.parse(packed) as Fields;
  const versions = all.map(
    ([version, createdTime, rest]): SecretVersion => ({ version, createdTime, state: 'live', ...rest }),
  );
  return {
    currentVersion,
    oldestVersion,
    maxVersions,
    maxVersionsIs,
    casRequired,
    updatedTime,
    custom,
    versions,
  };
}
