/** Finds existing installations of Chatelaine in the repository, whether `init` or a person wrote them. */

import { basename, dirname, join } from 'node:path/posix';
import { Namespace } from '../../../core/names/names.ts';
import { namespaceSetBy } from '../../../repository/built-paths.ts';
import type { TextFile } from '../../../repository/kustomization.ts';
import {
  isRecord,
  mapsIn,
  type PlainMap,
  plainDocuments,
  textOf,
  valueAt,
} from '../../../repository/yaml.ts';
import { releaseName } from '../../../setup/release.ts';
import { applicationValuesKeys } from '../argo-cd/application.ts';
import { chartPath } from '../chart-source.ts';
import { withWorker } from '../configuration.ts';
import { fluxValuesKeys } from '../flux/sites.ts';
import {
  type BuiltObject,
  declaredPath,
  type Files,
  isApplication,
  isBotFluxUnit,
  isUnder,
  kustomizationsAbove,
  objectsInFile,
  objectsOfKind,
} from './applied.ts';
import { helmValuesPath, namespaceInValuesFile } from './helm.ts';
import type { Site, ValuesLocation } from './site.ts';

export interface Installation extends ValuesLocation {
  readonly deployer: Site['deployer'];
  readonly namespace: Namespace;
  readonly documentIndex: number;
  /** Undefined if the values are kept somewhere else, such as in a ConfigMap or a separate file. */
  readonly configuration: PlainMap | undefined;
  /** The settings that come from the chart values outside `config`. Set even if `config` is absent. */
  readonly fromOtherValues?: PlainMap;
  /** All chart values, as they are written. */
  readonly values: PlainMap;
  /** Whether the release also takes values from another file or document, a ConfigMap or a Secret. */
  readonly hasOtherValues?: boolean;
  /** Set for a HelmRelease whose name gives the bot's objects other names than those that `init` uses. */
  readonly otherName?: string | undefined;
}

/** Whether the worker's lists may be in those other values. Helm replaces a list instead of merging it. */
export function mayHideLists({ hasOtherValues, values }: Installation): boolean {
  return hasOtherValues === true && ['checks', 'issuers'].some((name) => !valueAt(values, 'worker', name));
}

/** Returns the installations that `init` can work with. */
export function findInstallations(files: Files): readonly Installation[] {
  return findReleases(files).filter(({ otherName }) => otherName === undefined);
}

/** Also returns the installations with another name. */
export function findReleases(files: Files): readonly Installation[] {
  const sources = findChartSources(files);
  const mentioning = [...files]
    .filter(([path, text]) => path === helmValuesPath || sources.some((name) => text.includes(name)))
    .map(([path, text]) => ({ path, text }));
  const objects = mentioning.flatMap((file) => objectsInFile(file));
  return [
    ...objects
      .filter(
        ({ kind, name, plain }) =>
          kind === 'HelmRelease' && (name === releaseName || releasesChart(plain, sources)),
      )
      // A patch in an overlay has the same kind and name, but doesn't say which chart to install.
      .filter(({ plain }) => ['chart', 'chartRef'].some((key) => valueAt(plain, 'spec', key) !== undefined))
      .map((release) => ({
        ...fromObject(release, 'Flux', fluxNamespace(files, release, objects)),
        otherName: otherNameOf(release),
      })),
    ...objects
      .filter((object) => isApplication(object) && installsChart(object) && !isForRemoteCluster(object))
      .map((object) =>
        fromObject(object, 'Argo CD', valueAt(object.plain, 'spec', 'destination', 'namespace')),
      ),
    ...mentioning.flatMap((file) => fromValuesFile(files, file)),
  ];
}

function isChartUrl(url: unknown): boolean {
  return basename(textOf(url), '.git') === releaseName;
}

/** Returns the names that a Flux source for the chart may have. */
function findChartSources(files: Files): readonly string[] {
  const mentioning = new Map([...files].filter(([, text]) => text.includes(`/${releaseName}`)));
  const sources = ['OCIRepository', 'GitRepository'].flatMap((kind) => objectsOfKind(mentioning, kind));
  return [
    releaseName,
    ...sources.filter(({ plain }) => isChartUrl(valueAt(plain, 'spec', 'url'))).map(({ name }) => name),
  ];
}

/** Whether a HelmRelease installs the bot, whatever its name. */
export function releasesChart({ spec }: PlainMap, sources: readonly string[]): boolean {
  if (valueAt(spec, 'values', 'remoteCluster', 'enabled') === true) return false;
  const chart = textOf(valueAt(spec, 'chart', 'spec', 'chart'));
  const source = chart.endsWith(chartPath)
    ? valueAt(spec, 'chart', 'spec', 'sourceRef')
    : valueAt(spec, 'chartRef');
  return chart === releaseName || sources.includes(textOf(valueAt(source, 'name')));
}

function otherNameOf({ name, plain: { spec } }: BuiltObject): string | undefined {
  const fullName = valueAt(spec, 'values', 'fullnameOverride') || valueAt(spec, 'releaseName');
  return name === releaseName || fullName === releaseName ? undefined : name;
}

function isForRemoteCluster({ plain }: BuiltObject): boolean {
  return valueAt(plain, 'spec', 'source', 'helm', 'valuesObject', 'remoteCluster', 'enabled') === true;
}

/** Takes a chart value such as `worker`. Helm reads YAML 1.1, which has more words for `true`. */
export function isFeatureEnabled(feature: unknown): boolean {
  const value = valueAt(feature, 'enabled');
  return value === true || (typeof value === 'string' && /^(?:y|yes|on)$/i.test(value));
}

function installsChart({ plain, name }: BuiltObject): boolean {
  const sources = mapsIn([valueAt(plain, 'spec', 'source'), valueAt(plain, 'spec', 'sources')].flat());
  return sources.some(
    ({ chart, path, repoURL, helm }) =>
      chart === releaseName ||
      (path === chartPath &&
        (name.startsWith(releaseName) ||
          isChartUrl(repoURL) ||
          valueAt(helm, 'releaseName') === releaseName)),
  );
}

function fromObject(object: BuiltObject, deployer: Site['deployer'], namespace: unknown): Installation {
  const { path, documentIndex, plain } = object;
  const keys = deployer === 'Flux' ? fluxValuesKeys : applicationValuesKeys;
  return {
    deployer,
    path,
    keys,
    documentIndex,
    hasOtherValues: takesOtherValues(valueAt(plain, ...keys.slice(0, -2))),
    ...settings(valueAt(plain, ...keys.slice(0, -1)), namespace),
  };
}

/** `parent` is a HelmRelease's `spec`, or an Application's `helm`. */
function takesOtherValues(parent: unknown): boolean {
  // A reference with a `targetPath` sets a single value.
  const references = mapsIn(valueAt(parent, 'valuesFrom')).filter(
    ({ targetPath }) => targetPath === undefined,
  );
  return references.length > 0 || valueAt(parent, 'valueFiles') !== undefined;
}

function settings(values: unknown, namespace: unknown) {
  const configuration = valueAt(values, 'config');
  const hasWorker = isFeatureEnabled(valueAt(values, 'worker'));
  const lists = ['issuers', 'checks'].flatMap((name) => {
    const list = hasWorker ? valueAt(values, 'worker', name) : undefined;
    return list ? [[name, list] as const] : [];
  });
  const worker = { ...(valueAt(configuration, 'worker') as object), ...Object.fromEntries(lists) };
  const added = {
    ...(lists.length > 0 && { worker }),
    ...(valueAt(values, 'slack', 'enabled') === false && { slack: null }),
  };
  return {
    values: isRecord(values) ? values : {},
    configuration: isRecord(configuration)
      ? withWorker({ ...configuration, ...added }, hasWorker)
      : undefined,
    ...(hasWorker && { fromOtherValues: { worker } }),
    namespace: Namespace.safeParse(namespace).data ?? Namespace.parse(releaseName),
  };
}

/**
 * Returns the namespace in which a HelmRelease installs the bot. Several settings can determine it, so they are tried
 * in order of precedence. The last resort is the name of the directory above `chatelaine/`.
 */
function fluxNamespace(files: Files, release: BuiltObject, objects: readonly BuiltObject[]): unknown {
  const own = objects.find((each) => isBotFluxUnit(each) && isUnder(release.path, declaredPath(each)));
  const candidates = [
    valueAt(release.plain, 'spec', 'targetNamespace'),
    valueAt(own?.plain, 'spec', 'targetNamespace'),
    ...kustomizationsAbove(files, release.path, own === undefined ? '' : declaredPath(own)).map(
      namespaceSetBy,
    ),
    release.namespace,
    new RegExp(`([^/]+)/${releaseName}/`).exec(release.path)?.[1],
  ];
  return candidates.find((each) => Namespace.safeParse(each).success);
}

/** Recognises the values for the Helm CLI, and a chart that has Chatelaine as a dependency. */
function fromValuesFile(files: Files, file: TextFile): readonly Installation[] {
  const read = (path: string, deployer: Site['deployer'], keys: readonly string[]): Installation => {
    const text = files.get(path) ?? '';
    const [first, ...others] = plainDocuments(text) ?? [];
    const values = valueAt(first, ...keys.slice(0, -1));
    return {
      deployer,
      path,
      keys,
      documentIndex: 0,
      hasOtherValues: others.some(isRecord),
      ...settings(values, namespaceInValuesFile(text)),
    };
  };
  if (file.path === helmValuesPath) return [read(file.path, 'Helm', ['config'])];
  if (basename(file.path) !== 'Chart.yaml') return [];
  const dependencies = mapsIn(valueAt(plainDocuments(file.text)?.[0], 'dependencies'));
  return dependencies.some(({ name }) => name === releaseName)
    ? [read(join(dirname(file.path), 'values.yaml'), 'Argo CD', [releaseName, 'config'])]
    : [];
}
