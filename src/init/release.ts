/** Locates Chatelaine's Helm release in the cluster's repository. */

import { basename, dirname, join } from 'node:path/posix';
import type { Configuration } from '../config/schema.ts';
import type { ResourceName } from '../core/names.ts';
import { Namespace } from '../core/names.ts';
import type { TextFile } from '../proposals/manifests/kustomization.ts';
import type { PlainMap } from '../proposals/manifests/yaml.ts';
import { isRecord } from '../proposals/manifests/yaml.ts';
import type { Checkout } from './checkout.ts';
import { completeConfiguration } from './configuration.ts';
import type { AppFile, AppLayout } from './layout.ts';
import { isUnder, readLayout } from './layout.ts';

/** The Helm release name, which is also the name of the objects that the chart creates. */
export const releaseName = 'chatelaine' as ResourceName;

/** The Secret whose keys the chart mounts as files. */
export const tokensSecretName = `${releaseName}-tokens` as ResourceName;

/** The existing or planned location of Chatelaine's manifests in the repository. */
export interface ReleaseLocation {
  readonly namespace: Namespace;
  readonly folder: string;
  /** The existing HelmRelease, written by an earlier run or by hand. */
  readonly release?: TextFile & { readonly configuration: PlainMap };
  readonly hasSecret: boolean;
}

/** Finds Chatelaine's HelmRelease anywhere in the repository. */
export function findRelease({ files }: AppLayout): AppFile | undefined {
  return files.find(
    ({ kind, manifest }) => kind === 'HelmRelease' && valueAt(manifest, 'metadata', 'name') === releaseName,
  );
}

/** Infers the namespace from the file's directory, as for any other app. */
export function namespaceOf({ namespace, path }: AppFile): Namespace {
  return Namespace.parse(namespace ?? basename(dirname(path)));
}

/**
 * Reads Chatelaine's namespace and configuration from the repository. Returns the defaults if it has no HelmRelease
 * yet.
 */
export function readRelease(checkout: Checkout): {
  readonly namespace: Namespace;
  readonly configuration: Configuration;
} {
  const found = findRelease(readLayout(checkout, undefined, undefined));
  const config = valueAt(found?.manifest, 'spec', 'values', 'config');
  return {
    namespace: found === undefined ? (releaseName as string as Namespace) : namespaceOf(found),
    configuration: completeConfiguration(isRecord(config) ? config : {}),
  };
}

export function chooseLocation(checkout: Checkout, layout: AppLayout, namespace: Namespace): ReleaseLocation {
  const found = findRelease(layout);
  const folder = found === undefined ? newFolder(checkout, layout, namespace) : dirname(found.path);
  const configuration = valueAt(found?.manifest, 'spec', 'values', 'config');
  return {
    namespace,
    folder,
    release: found && {
      path: found.path,
      text: found.text,
      configuration: isRecord(configuration) ? configuration : {},
    },
    hasSecret: [...checkout.files].some(
      ([path, text]) =>
        dirname(path) === folder && new RegExp(`^ +name: ["']?${tokensSecretName}["']?$`, 'm').test(text),
    ),
  };
}

export function valueAt(value: unknown, ...keys: readonly string[]): unknown {
  return keys.reduce<unknown>((at, key) => (isRecord(at) ? at[key] : undefined), value);
}

/**
 * If apps have no directories of their own, Chatelaine gets a subdirectory only when its namespace's directory
 * already exists.
 */
function newFolder(
  { files }: Checkout,
  { root, each, hasAppFolders }: AppLayout,
  namespace: Namespace,
): string {
  const own = join(root, namespace);
  const isShared = !hasAppFolders && ![...files.keys()].some((path) => isUnder(path, own));
  return join(own, isShared ? '' : releaseName, each?.folder ?? '');
}
