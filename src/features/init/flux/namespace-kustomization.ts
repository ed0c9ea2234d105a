/** Works out what the kustomization file of a new namespace takes over from those of the other namespaces. */

import { basename, dirname, join } from 'node:path/posix';
import { cleanPath } from '../../../repository/built-paths.ts';
import { kustomizationNames } from '../../../repository/kustomization.ts';
import { type PlainMap, textOf, valueAt } from '../../../repository/yaml.ts';
import { releaseName } from '../../../setup/release.ts';
import { type AppFile, type AppLayout, commonManifest } from './layout.ts';

export function namespaceKustomizations({ files, root }: AppLayout): readonly AppFile[] {
  return files
    .filter(
      (file) => kustomizationNames.includes(basename(file.path)) && dirname(dirname(file.path)) === root,
    )
    .map((file) => ({ ...file, namespace: basename(dirname(file.path)), app: undefined }));
}

/**
 * Returns the fields to copy, apart from `resources`. Components matter most, because they may supply the age key or
 * variables that every Flux Kustomization needs.
 */
export function sharedFields(layout: AppLayout, namespace: string): PlainMap {
  const common = commonManifest(namespaceKustomizations(layout), { namespace, app: releaseName });
  const values = Object.entries(common).filter(([key]) =>
    ['namespace', 'labels', 'commonLabels', 'commonAnnotations'].includes(key),
  );
  const lists = ['components', 'transformers', 'replacements', 'patches']
    .map((key) => [key, sharedEntries(layout, key)] as const)
    .filter(([, entries]) => entries.length > 0);
  return Object.fromEntries([...values, ...lists]);
}

/** Returns the resources that most namespaces list. A single namespace doesn't show which of them are its own. */
export function sharedResources(layout: AppLayout): readonly string[] {
  return namespaceKustomizations(layout).length > 1 ? sharedEntries(layout, 'resources').map(textOf) : [];
}

/** Returns the paths of the shared components and resources, from the repository root. */
export function sharedPaths(layout: AppLayout, namespace: string): readonly string[] {
  return [...sharedEntries(layout, 'components').map(textOf), ...sharedResources(layout)].map((entry) =>
    cleanPath(join(layout.root, namespace, entry)),
  );
}

/**
 * Returns the entries of a list that more than half of the namespaces have. Threat: a path inside each namespace's own
 * directory doesn't exist in the new one, and would break the build of all apps.
 */
function sharedEntries(layout: AppLayout, key: string): readonly unknown[] {
  const lists = namespaceKustomizations(layout);
  const pathOf = (entry: unknown): string => textOf(valueAt(entry, 'path') ?? entry);
  const entries = lists
    .flatMap(({ manifest }) => manifest[key] ?? [])
    .filter((entry) => /^(?:$|\.\.\/|https:)/.test(cleanPath(pathOf(entry))));
  return [...Map.groupBy(entries, (entry) => cleanPath(pathOf(entry)) || JSON.stringify(entry)).values()]
    .filter(({ length }) => length > lists.length / 2)
    .map(([first]) => first);
}
