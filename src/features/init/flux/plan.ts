/** Plans the files that `init` writes to install Chatelaine with Flux. */

import { basename, dirname, join, relative } from 'node:path/posix';
import type { Namespace } from '../../../core/names/names.ts';
import { type Formatting, inferFormatting, writeManifest } from '../../../repository/formatting.ts';
import { addResource, type TextFile } from '../../../repository/kustomization.ts';
import { isRecord, type PlainMap, recordAt, textOf, valueAt } from '../../../repository/yaml.ts';
import { namespaceLabels, releaseName } from '../../../setup/release.ts';
import { chartSource, chartValues, type Release } from '../chart-source.ts';
import type { Checkout, NewFile } from '../checkout.ts';
import { isUnder, kustomizationAt, kustomizationsAbove, objectsOfKind } from '../site/applied.ts';
import type { PlannedChange } from '../site/site.ts';
import { type AppFile, type AppLayout, commonManifest, unitFileOf } from './layout.ts';
import {
  namespaceKustomizations,
  sharedFields,
  sharedPaths,
  sharedResources,
} from './namespace-kustomization.ts';

export interface PlanOptions extends Release {
  readonly checkout: Checkout;
  readonly layout: AppLayout;
  readonly location: { readonly namespace: Namespace; readonly folder: string };
  /** Whether something else already provides the namespace, so that it must not be defined again. */
  readonly hasNamespace: boolean;
}

/** Returns every file for a new installation that follows the layout. */
export function planFiles(options: PlanOptions): readonly PlannedChange[] {
  const hasOwnNamespace = options.layout.each === undefined && needsNamespace(options);
  return [...planFolder(options, hasOwnNamespace), ...fluxChanges(options)];
}

/** Returns the files in the bot's own directory. */
export function planFolder(options: PlanOptions, withNamespace: boolean): readonly PlannedChange[] {
  const { layout, location, secret } = options;
  const inFolder = [
    ...releaseFiles(options),
    ...(secret === undefined ? [] : [secretChange(secret)]),
    ...(withNamespace ? [namespaceManifest(layout, location, location.folder)] : []),
  ];
  const names = inFolder.map(({ path }) => basename(path));
  const namespace = layout.each === undefined ? location.namespace : undefined;
  return [...inFolder, newKustomization(layout, location.folder, { namespace, names })];
}

export function secretChange(secret: NewFile): PlannedChange {
  return { ...secret, why: 'tokens and signing keys, encrypted according to your .sops.yaml' };
}

/** Infers how this repository formats files of a kind: `---`, the schema comment and the indentation. */
function styleOf({ files }: AppLayout, kind: string): Formatting {
  const { schemaComment, ...style } = inferFormatting(files.filter((each) => each.kind === kind));
  // A chart can publish its own HelmRelease schema, which would reject the bot's values.
  const isForChart = /\/charts?\/|app-template/.test(schemaComment ?? '');
  return isForChart ? style : { ...style, schemaComment };
}

function isFluxKustomization({ manifest }: AppFile): boolean {
  return textOf(manifest['apiVersion']).startsWith('kustomize.toolkit.fluxcd.io/');
}

function releaseFiles({ layout, location, chart, configuration }: PlanOptions): readonly PlannedChange[] {
  const names = { namespace: location.namespace, app: releaseName };
  const neighbours = (kind: string): PlainMap =>
    commonManifest(
      layout.files.filter((file) => file.kind === kind),
      names,
    );
  const source = chartSource(chart, valueAt(neighbours('OCIRepository'), 'spec', 'interval') ?? '1h');
  const usual = recordAt(neighbours('HelmRelease'), 'spec');
  const inheritedFields = [
    'install',
    'upgrade',
    'rollback',
    'uninstall',
    'timeout',
    'maxHistory',
    'driftDetection',
  ];
  const inherited = Object.entries(usual).filter(([key]) => inheritedFields.includes(key));
  const release = writeManifest(
    {
      apiVersion: 'helm.toolkit.fluxcd.io/v2',
      kind: 'HelmRelease',
      metadata: { name: releaseName },
      spec: {
        ...source.reference,
        interval: valueAt(usual, 'interval') ?? '1h',
        ...Object.fromEntries(inherited),
        values: chartValues({ chart, configuration }),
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

export function newKustomization(
  layout: Pick<AppLayout, 'files'>,
  folder: string,
  { namespace, names }: { readonly namespace?: Namespace | undefined; readonly names: readonly string[] },
): PlannedChange {
  const manifest = {
    apiVersion: 'kustomize.config.k8s.io/v1beta1',
    kind: 'Kustomization',
    ...(namespace !== undefined && { namespace }),
    resources: names.map((name) => `./${name}`).toSorted(),
  };
  const path = join(folder, 'kustomization.yaml');
  return {
    path,
    text: writeManifest(manifest, kustomizationStyle(layout)),
    why: 'lists the bot’s manifests',
  };
}

function kustomizationStyle({ files }: Pick<AppLayout, 'files'>): Formatting {
  return inferFormatting(files.filter((file) => file.kind === 'Kustomization' && !isFluxKustomization(file)));
}

/**
 * Returns the changes that make Flux apply the directory: a Flux Kustomization if each app has its own, and an entry
 * in the parent kustomization file.
 */
function fluxChanges(options: PlanOptions): readonly PlannedChange[] {
  const { checkout, layout, location } = options;
  const namespaceFolder = join(layout.root, location.namespace);
  const top = layout.covering?.path ?? layout.root;
  const { each } = layout;
  if (each === undefined) return listAbove(checkout, location.folder, top);
  const list = kustomizationAt(checkout.files, namespaceFolder);
  const own = fluxKustomization(
    options,
    join(namespaceFolder, releaseName, each.file.replace('{app}', releaseName)),
  );
  if (list !== undefined) return [own, addToKustomization(list, own.path)];
  // The namespace's directory has no kustomization file, so Flux builds every file in it. If the directory already
  // exists, don't add one, because Flux would then stop applying the files that it doesn't list.
  const folderExists = [...checkout.files.keys()].some((path) => isUnder(path, namespaceFolder));
  if (folderExists) return [own];
  return [
    own,
    namespaceKustomization(options, own.path),
    ...(needsNamespace(options) ? [namespaceManifest(layout, location, namespaceFolder)] : []),
    ...listAbove(checkout, namespaceFolder, top),
  ];
}

export function addToKustomization(list: TextFile, entry: string): PlannedChange {
  return {
    path: list.path,
    text: addResource(list, relative(dirname(list.path), entry)),
    why: 'adds the bot',
    isEdit: true,
  };
}

/** Adds a file or directory to the nearest kustomization file above it, if there is one under `top`. */
export function listAbove({ files }: Checkout, entry: string, top: string): readonly PlannedChange[] {
  const [nearest] = kustomizationsAbove(files, entry, top);
  return nearest === undefined ? [] : [addToKustomization(nearest, entry)];
}

/** Kustomization fields that are specific to one app, and so are never copied from neighbours. */
const appSpecificFields = [
  'dependsOn',
  'healthChecks',
  'healthCheckExprs',
  'components',
  'patches',
  'images',
  'postBuild',
  'suspend',
];

function fluxKustomization({ layout, location }: PlanOptions, path: string): PlannedChange {
  const neighbours = layout.files.filter(
    (file) => isFluxKustomization(file) && unitFileOf(file.path) === layout.each?.file,
  );
  const common = commonManifest(neighbours, { namespace: location.namespace, app: releaseName });
  const spec = recordAt(common, 'spec');
  const inherited = Object.entries(spec).filter(([key]) => !appSpecificFields.includes(key));
  const { decryption } = layout;
  const manifest = {
    apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
    kind: 'Kustomization',
    metadata: { ...recordAt(common, 'metadata'), name: releaseName },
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

function namespaceKustomization(options: PlanOptions, entry: string): PlannedChange {
  const { layout, location } = options;
  const folder = join(layout.root, location.namespace);
  const lists = namespaceKustomizations(layout);
  const resources = [relative(folder, entry), ...(needsNamespace(options) ? ['namespace.yaml'] : [])];
  const manifest = {
    apiVersion: 'kustomize.config.k8s.io/v1beta1',
    kind: 'Kustomization',
    ...sharedFields(layout, location.namespace),
    resources: [...sharedResources(layout), ...resources.map((name) => `./${name}`).toSorted()],
  };
  return {
    path: join(folder, 'kustomization.yaml'),
    text: writeManifest(manifest, inferFormatting(lists)),
    why: 'the kustomization for the new namespace, modelled on your other namespaces',
  };
}

/**
 * Whether a Namespace manifest must be written. Some repositories create every namespace with a component, and a base
 * may already define this one.
 */
function needsNamespace({ checkout, layout, location: { namespace }, hasNamespace }: PlanOptions): boolean {
  if (hasNamespace) return false;
  if (layout.files.some((file) => file.kind === 'Namespace' && file.namespace === namespace)) return false;
  const own = join(layout.root, namespace);
  const places = [own, ...(layout.each === undefined ? [] : sharedPaths(layout, namespace))];
  return !objectsOfKind(checkout.files, 'Namespace').some(({ path }) =>
    places.some((place) => isUnder(path, place)),
  );
}

function namespaceManifest(
  layout: AppLayout,
  { namespace }: PlanOptions['location'],
  folder: string,
): PlannedChange {
  const others = layout.files.filter(({ kind }) => kind === 'Namespace');
  const metadata = recordAt(commonManifest(others, { namespace, app: releaseName }), 'metadata');
  const manifest = {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { ...metadata, name: namespace, labels: namespaceLabels },
  };
  return {
    path: join(folder, 'namespace.yaml'),
    text: writeManifest(manifest, inferFormatting(others)),
    why: 'a dedicated namespace, because anyone who can write Leases there can disrupt the bot',
  };
}
