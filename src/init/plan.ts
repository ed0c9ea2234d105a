/** Plans the files that `init` writes to install Chatelaine with Flux. */

import { basename, dirname, join, relative } from 'node:path/posix';
import { isMap } from 'yaml';
import type { Formatting } from '../proposals/manifests/formatting.ts';
import { inferFormatting, writeManifest, writeYaml } from '../proposals/manifests/formatting.ts';
import type { TextFile } from '../proposals/manifests/kustomization.ts';
import { addResource, kustomizationNames } from '../proposals/manifests/kustomization.ts';
import type { PlainMap } from '../proposals/manifests/yaml.ts';
import {
  applyEdits,
  insertPair,
  isRecord,
  nodeAt,
  readDocuments,
  textOf,
} from '../proposals/manifests/yaml.ts';
import type { Chart } from './chart-source.ts';
import { chartSource, imageValue } from './chart-source.ts';
import type { Checkout, NewFile } from './checkout.ts';
import { compactStyle } from './compact-yaml.ts';
import type { AppFile, AppLayout } from './layout.ts';
import { commonManifest, isUnder } from './layout.ts';
import type { ReleaseLocation } from './release.ts';
import { releaseName, valueAt } from './release.ts';

export interface PlanOptions {
  readonly checkout: Checkout;
  readonly layout: AppLayout;
  readonly location: ReleaseLocation;
  readonly chart: Chart;
  readonly configuration: PlainMap;
  /** The encrypted Secret, if one needs to be written. */
  readonly secret?: NewFile | undefined;
}

/** A file to write, with a one-line reason to show the user. */
export interface PlannedChange extends NewFile {
  readonly why: string;
}

/** Returns every file that must be written. Existing files are only extended with their missing parts. */
export function planFiles(options: PlanOptions): readonly PlannedChange[] {
  const { location, checkout, secret } = options;
  const inFolder = [...releaseFiles(options), ...(secret === undefined ? [] : [secretChange(secret)])];
  const names = inFolder.map(({ path }) => basename(path));
  const planned = [...inFolder, ...ownKustomization(options, names), ...fluxChanges(options)];
  const { release } = location;
  if (release !== undefined) planned.push(...extendRelease(options, release));
  return planned.filter(({ path, text }) => checkout.files.get(path) !== text);
}

function secretChange(secret: NewFile): PlannedChange {
  return { ...secret, why: 'tokens and signing keys, encrypted according to your .sops.yaml' };
}

/** Infers how this repository formats files of a kind: `---`, the schema comment and the indentation. */
function styleOf({ files }: AppLayout, kind: string): Formatting {
  return inferFormatting(files.filter((each) => each.kind === kind));
}

function isFluxKustomization({ manifest }: AppFile): boolean {
  return textOf(manifest['apiVersion']).startsWith('kustomize.toolkit.fluxcd.io/');
}

function releaseFiles({ layout, location, chart, configuration }: PlanOptions): readonly PlannedChange[] {
  if (location.release !== undefined) return [];
  const names = { namespace: location.namespace, app: releaseName };
  const neighbours = (kind: string): PlainMap =>
    commonManifest(
      layout.files.filter((file) => file.kind === kind),
      names,
    );
  const source = chartSource(chart, valueAt(neighbours('OCIRepository'), 'spec', 'interval') ?? '1h');
  const usual = valueAt(neighbours('HelmRelease'), 'spec');
  const inheritedFields = [
    'install',
    'upgrade',
    'rollback',
    'uninstall',
    'timeout',
    'maxHistory',
    'driftDetection',
  ];
  const inherited = Object.entries(isRecord(usual) ? usual : {}).filter(([key]) =>
    inheritedFields.includes(key),
  );
  const release = writeManifest(
    {
      apiVersion: 'helm.toolkit.fluxcd.io/v2',
      kind: 'HelmRelease',
      metadata: { name: releaseName },
      spec: {
        ...source.reference,
        interval: valueAt(usual, 'interval') ?? '1h',
        ...Object.fromEntries(inherited),
        values: { config: compactStyle(configuration), ...imageValue(chart) },
      },
    },
    styleOf(layout, 'HelmRelease'),
  );
  return [
    {
      path: join(location.folder, 'helmrelease.yaml'),
      text: release,
      why: 'the HelmRelease with the bot’s configuration',
    },
    {
      path: join(location.folder, `${source.kind.toLowerCase()}.yaml`),
      text: writeManifest(source.manifest, styleOf(layout, source.kind)),
      why: source.purpose,
    },
  ];
}

/** Creates or updates the kustomization file in Chatelaine's own directory. */
function ownKustomization(options: PlanOptions, names: readonly string[]): readonly PlannedChange[] {
  const { checkout, layout, location } = options;
  const known = kustomizationIn(checkout, location.folder);
  if (known !== undefined) {
    const text = names.reduce((file, name) => ({ ...file, text: addResource(file, name) }), known).text;
    return [{ path: known.path, text, why: 'adds the new files' }];
  }
  // If an existing directory has no kustomization file, Flux already builds every file in it.
  if (location.release !== undefined) return [];
  const isSharedLayout = layout.each === undefined;
  const resources = [...names, ...(isSharedLayout && needsNamespace(options) ? ['namespace.yaml'] : [])];
  const manifest = {
    apiVersion: 'kustomize.config.k8s.io/v1beta1',
    kind: 'Kustomization',
    ...(isSharedLayout ? { namespace: location.namespace } : {}),
    resources: resources.map((name) => `./${name}`).toSorted(),
  };
  const path = join(location.folder, 'kustomization.yaml');
  return [
    { path, text: writeManifest(manifest, kustomizationStyle(layout)), why: 'lists the bot’s manifests' },
  ];
}

function kustomizationStyle({ files }: AppLayout): Formatting {
  return inferFormatting(files.filter((file) => file.kind === 'Kustomization' && !isFluxKustomization(file)));
}

function kustomizationIn({ files }: Checkout, folder: string): TextFile | undefined {
  const path = kustomizationNames.map((name) => join(folder, name)).find((each) => files.has(each));
  return path === undefined ? undefined : { path, text: files.get(path) ?? '' };
}

/**
 * Returns the changes that make Flux apply the directory: a Flux Kustomization if each app has its own, and an entry
 * in the parent kustomization file.
 */
function fluxChanges(options: PlanOptions): readonly PlannedChange[] {
  const { checkout, layout, location } = options;
  if (location.release !== undefined) return [];
  const namespaceFolder = join(layout.root, location.namespace);
  const list = kustomizationIn(checkout, namespaceFolder);
  const { each } = layout;
  if (each === undefined) {
    return list === undefined
      ? newNamespace(options, location.folder)
      : [addToKustomization(list, location.folder)];
  }
  const own = fluxKustomization(options, join(namespaceFolder, releaseName, each.file));
  if (list !== undefined) return [own, addToKustomization(list, own.path)];
  // Don't add a kustomization file to an existing directory. Flux builds every file there now, and would then build
  // only the listed ones.
  const folderExists = [...checkout.files.keys()].some((path) => isUnder(path, namespaceFolder));
  return folderExists
    ? [own]
    : [own, namespaceKustomization(options, own.path), ...newNamespace(options, namespaceFolder)];
}

/** Returns the Namespace manifest, and the entry for its directory in the parent kustomization file. */
function newNamespace(options: PlanOptions, folder: string): readonly PlannedChange[] {
  const { checkout, layout, location } = options;
  const above = kustomizationAbove(checkout, layout, folder);
  return [
    ...(needsNamespace(options) ? [namespaceManifest(layout, location, folder)] : []),
    ...(above === undefined ? [] : [addToKustomization(above, folder)]),
  ];
}

function addToKustomization(list: TextFile, entry: string): PlannedChange {
  return {
    path: list.path,
    text: addResource(list, relative(dirname(list.path), entry)),
    why: 'adds the new directory',
  };
}

/** Finds the nearest kustomization file above a directory. Without one, Flux builds every directory that it finds. */
function kustomizationAbove(
  checkout: Checkout,
  { root, covering }: AppLayout,
  folder: string,
): TextFile | undefined {
  const top = covering?.path ?? root;
  for (let at = dirname(folder); isUnder(at, top) && at !== '.'; at = dirname(at)) {
    const found = kustomizationIn(checkout, at);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Kustomization fields that are specific to one app, and so are never copied from neighbours. */
const appSpecificFields = [
  'dependsOn',
  'healthChecks',
  'healthCheckExprs',
  'components',
  'patches',
  'images',
];

function fluxKustomization({ layout, location }: PlanOptions, path: string): PlannedChange {
  const neighbours = layout.files.filter(
    (file) => isFluxKustomization(file) && basename(file.path) === layout.each?.file,
  );
  const common = commonManifest(neighbours, { namespace: location.namespace, app: releaseName });
  const spec = valueAt(common, 'spec');
  const inherited = Object.entries(isRecord(spec) ? spec : {}).filter(
    ([key]) => !appSpecificFields.includes(key),
  );
  const { metadata } = common;
  const { decryption } = layout;
  const manifest = {
    apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
    kind: 'Kustomization',
    metadata: { ...(isRecord(metadata) ? metadata : {}), name: releaseName },
    spec: {
      interval: '1h',
      prune: true,
      ...(isRecord(decryption) && { decryption }),
      ...Object.fromEntries(inherited),
      path: `./${location.folder}`,
      targetNamespace: location.namespace,
    },
  };
  return {
    path,
    text: writeManifest(manifest, inferFormatting(neighbours)),
    why: 'the Flux Kustomization that deploys the bot',
  };
}

/**
 * Creates the kustomization file for a new namespace. It copies the components of other namespaces, because one of
 * them may supply the age key.
 */
function namespaceKustomization(options: PlanOptions, entry: string): PlannedChange {
  const { layout, location } = options;
  const folder = join(layout.root, location.namespace);
  const lists = namespaceKustomizations(layout);
  const { resources: _, ...common } = commonManifest(lists, {
    namespace: location.namespace,
    app: releaseName,
  });
  const resources = [relative(folder, entry), ...(needsNamespace(options) ? ['namespace.yaml'] : [])];
  const manifest = {
    apiVersion: 'kustomize.config.k8s.io/v1beta1',
    kind: 'Kustomization',
    ...common,
    resources: resources.map((name) => `./${name}`).toSorted(),
  };
  return {
    path: join(folder, 'kustomization.yaml'),
    text: writeManifest(manifest, inferFormatting(lists)),
    why: 'the kustomization for the new namespace, modelled on your other namespaces',
  };
}

function namespaceKustomizations({ files, root }: AppLayout): readonly AppFile[] {
  return files
    .filter(
      (file) => kustomizationNames.includes(basename(file.path)) && dirname(dirname(file.path)) === root,
    )
    .map((file) => ({ ...file, namespace: basename(dirname(file.path)), app: undefined }));
}

/**
 * Whether a Namespace manifest must be written. Some repositories create every namespace with a component, and a base
 * may already define this one.
 */
function needsNamespace({ checkout, layout, location: { namespace } }: PlanOptions): boolean {
  if (layout.files.some((file) => file.kind === 'Namespace' && file.namespace === namespace)) return false;
  const own = join(layout.root, namespace);
  const namespaceFiles = [...checkout.files]
    .filter(([, text]) => /^kind: Namespace\s*$/m.test(text))
    .map(([path]) => path);
  const common = commonManifest(namespaceKustomizations(layout), { namespace, app: releaseName });
  const components = Array.isArray(common['components']) ? common['components'].map(String) : [];
  const places = [own, ...components.map((each) => join(own, each))];
  return !namespaceFiles.some((path) => places.some((location) => isUnder(path, location)));
}

/**
 * Whether the user must copy the age key: the Flux Kustomization goes into a new namespace, and no component supplies
 * the key there.
 */
export function needsAgeKey({ checkout, layout, location }: PlanOptions): boolean {
  const isNew = kustomizationIn(checkout, join(layout.root, location.namespace)) === undefined;
  if (layout.each === undefined || location.release !== undefined || !isNew) return false;
  const common = commonManifest(namespaceKustomizations(layout), {
    namespace: location.namespace,
    app: releaseName,
  });
  return 'namespace' in common && !('components' in common);
}

function namespaceManifest(layout: AppLayout, { namespace }: ReleaseLocation, folder: string): PlannedChange {
  const others = layout.files.filter(({ kind }) => kind === 'Namespace');
  const metadata = valueAt(commonManifest(others, { namespace, app: releaseName }), 'metadata');
  const manifest = {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: {
      ...(isRecord(metadata) ? metadata : {}),
      name: namespace,
      labels: { 'pod-security.kubernetes.io/enforce': 'restricted' },
    },
  };
  return {
    path: join(folder, 'namespace.yaml'),
    text: writeManifest(manifest, inferFormatting(others)),
    why: 'a dedicated namespace, because anyone who can write Leases there can disrupt the bot',
  };
}

/** Adds the missing configuration sections to an existing HelmRelease, leaving every other byte unchanged. */
function extendRelease(
  { configuration }: PlanOptions,
  { path, text, configuration: known }: NonNullable<ReleaseLocation['release']>,
): readonly PlannedChange[] {
  const missing = Object.entries(configuration).filter(([key]) => !(key in known));
  if (missing.length === 0) return [];
  const map = nodeAt(readDocuments(text)?.[0]?.contents, 'spec', 'values', 'config');
  if (!isMap(map) || map.flow === true || map.items.length === 0) return [];
  const lines = writeYaml(compactStyle(Object.fromEntries(missing)), inferFormatting([{ path, text }]));
  const extended = applyEdits(text, [insertPair(text, map, lines)]);
  return [
    {
      path,
      text: extended,
      why: `adds ${missing.map(([key]) => key).join(', ')}, and keeps your existing settings`,
    },
  ];
}
