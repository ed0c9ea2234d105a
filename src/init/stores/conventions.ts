/** Infers how new secrets should be read from Vault, from the existing ExternalSecrets. */

import type { Gitops } from '../../config/schema/gitops.ts';
import { majorityOf, mostCommon } from '../../core/majority.ts';
import { formatObjectName } from '../../core/names/names.ts';
import type { StoreRead, VaultStore } from '../../ports/survey.ts';
import { textOf, valueAt } from '../../proposals/manifests/yaml.ts';
import { type Files, objectsOfKind } from '../site/applied.ts';
import { isInfrastructure } from '../site/unit-roles.ts';

export const defaultSecretPath = '{namespace}/{app}';

/**
 * Returns the most common path template, preferring those of apps to those of infrastructure. If no two secrets agree,
 * it keeps the prefix that all paths share, because the store's Vault policy may reach no further.
 */
export function inferSecretPath(reads: readonly StoreRead[]): string {
  // Neither a path that many apps read nor an app that reads many paths makes a convention.
  const byPath = new Map(reads.map((read) => [read.path, read]));
  const byReader = Map.groupBy(byPath.values(), ({ reader }) => formatObjectName(reader));
  const templates = [...byReader.values()].flatMap((own) => [...new Set(own.map(templateOf))]);
  const repeated = [...Map.groupBy(templates, (each) => each).values()]
    .filter(({ length }) => length > 1 || templates.length === 1)
    .flat();
  return (
    mostCommon(repeated.filter((each) => !isInfrastructure(each))) ??
    mostCommon(repeated) ??
    [...sharedPrefix(templates), defaultSecretPath].join('/')
  );
}

/** Generalises a path: `clusters/home/media/sonarr/db` becomes `clusters/home/{namespace}/{app}`. */
function templateOf({ path, reader }: StoreRead): string {
  const folders = path.split('/').slice(0, -1);
  const namespaceAt = folders.lastIndexOf(reader.namespace);
  const appAt = folders.findIndex(
    (folder, at) => at > namespaceAt && `${reader.name}-`.startsWith(`${folder}-`),
  );
  const prefix = appAt < 0 ? folders : folders.slice(0, appAt);
  return [...prefix.map((folder, at) => (at === namespaceAt ? '{namespace}' : folder)), '{app}'].join('/');
}

function sharedPrefix(templates: readonly string[]): readonly string[] {
  const [first = [], ...others] = templates.map((each) => each.split('/'));
  return first.slice(
    0,
    first.findIndex((folder, at) => folder.startsWith('{') || others.some((each) => each[at] !== folder)),
  );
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
