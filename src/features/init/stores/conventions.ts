/** Infers how new secrets should be read from Vault, from the existing ExternalSecrets. */

import { majorityOf, mostCommon } from '../../../core/majority.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import type { StoreRead, VaultStore } from '../../../core/ports/survey.ts';
import { learnVaultPaths, type PathConvention } from '../../../repository/naming/vault-paths.ts';
import { textOf, valueAt } from '../../../repository/yaml.ts';
import type { Gitops } from '../../../setup/config/schema/gitops.ts';
import { type Files, objectsOfKind } from '../site/applied.ts';

export function learnStorePaths(reads: readonly StoreRead[], files: Iterable<string>): PathConvention {
  const readers = [...Map.groupBy(reads, ({ reader }) => formatObjectName(reader)).values()].flatMap((own) =>
    own.slice(0, 1).map(({ reader }) => ({ ...reader, paths: own.map(({ path }) => path) })),
  );
  return learnVaultPaths(readers, files);
}

/** Returns the most common format of `remoteRef.key`. Undefined if nothing reads from the store. */
export function inferKeyFormat({ reads, mount, isOpenBao }: VaultStore): string | undefined {
  const formatOf = ({ key }: StoreRead): Gitops['key'] => {
    if (key.includes(`${mount}/data/`)) return 'mount/data/path';
    return key.startsWith(`${mount}/`) ? 'mount/path' : 'path';
  };
  return isOpenBao ? 'path' : mostCommon(reads.map(formatOf));
}

/** Returns the refresh interval that most ExternalSecrets have. Undefined if that is the default, or zero (never). */
export function inferRefreshInterval(files: Files): string | undefined {
  const usual = majorityOf(
    objectsOfKind(files, 'ExternalSecret').map(({ plain }) =>
      textOf(valueAt(plain, 'spec', 'refreshInterval')),
    ),
  );
  return /^(?!1h(?:0m0s)?$)[1-9]\d{0,3}[hms](?:\d{1,2}[ms]){0,2}$/.exec(usual ?? '')?.[0];
}
