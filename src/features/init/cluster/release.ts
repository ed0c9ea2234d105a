/** Plans the release of the chart that gives the bot access to a remote cluster. */

import { dirname, join } from 'node:path/posix';
import { isDeepStrictEqual } from 'node:util';
import type { ClusterName } from '../../../core/names/names.ts';
import { namespaceSetBy } from '../../../repository/built-paths.ts';
import { defaultFormatting, writeManifest } from '../../../repository/formatting.ts';
import {
  isRecord,
  mapsIn,
  type PlainMap,
  plainDocuments,
  textOf,
  valueAt,
} from '../../../repository/yaml.ts';
import { namespaceLabels, remoteReleaseName } from '../../../setup/release.ts';
import { addToKustomization } from '../flux/plan.ts';
import { type Files, kustomizationAt } from '../site/applied.ts';
import type { Installation } from '../site/installations.ts';
import type { PlannedChange } from '../site/site.ts';

export interface RemoteRelease {
  readonly changes: readonly PlannedChange[];
  /** The namespace of the ServiceAccount in the remote cluster. */
  readonly namespace: string;
  readonly deployStep: string;
  readonly notes?: readonly string[];
}

/**
 * Plans the files from which Flux or Argo CD installs the chart in a remote cluster. They use the same chart and
 * version as the bot's own release.
 */
export interface RemotePlanner {
  readonly defaultDirectory: string | undefined;
  readonly hint: string;
  plan(directory: string): RemoteRelease;
}

const values = { remoteCluster: { enabled: true } };

const why = 'installs the bot’s ServiceAccount, RBAC and admission policy, and contains no token';

/**
 * Returns the planner for Flux or Argo CD, whichever installs the bot. Undefined if neither a HelmRelease nor an
 * Application installs it, or if the chart's source can't be found in the repository.
 */
export function remotePlanner(
  files: Files,
  bot: Installation,
  cluster: ClusterName,
): RemotePlanner | undefined {
  const manifest = plainDocuments(files.get(bot.path) ?? '')?.[bot.documentIndex];
  const kind = valueAt(manifest, 'kind');
  if (kind === 'HelmRelease') return fluxPlanner(files, { path: bot.path, manifest }, cluster);
  return kind === 'Application' ? argoPlanner(files, { path: bot.path, manifest }, cluster) : undefined;
}

export function helmRelease(cluster: ClusterName): RemoteRelease {
  const command = `helm upgrade --install ${remoteReleaseName} CHART --kube-context ${cluster} --namespace ${remoteReleaseName} --create-namespace --set remoteCluster.enabled=true`;
  return {
    changes: [],
    namespace: remoteReleaseName,
    deployStep: `Install the chart in ${cluster}, at the bot’s version. Replace CHART with its oci:// URL or its directory:\n${command}`,
  };
}

interface BotManifest {
  readonly path: string;
  readonly manifest: unknown;
}

function fluxPlanner(files: Files, bot: BotManifest, cluster: ClusterName): RemotePlanner | undefined {
  const chart = valueAt(bot.manifest, 'spec', 'chart', 'spec');
  const source = findSource(
    files,
    bot,
    valueAt(bot.manifest, 'spec', 'chartRef') ?? valueAt(chart, 'sourceRef'),
  );
  if (source === undefined) return undefined;
  const sourceRef = { kind: source['kind'], name: remoteReleaseName };
  const reference = isRecord(chart) ? { chart: { spec: { ...chart, sourceRef } } } : { chartRef: sourceRef };
  return {
    defaultDirectory: findClusterDirectory(files, cluster),
    hint: `A directory that Flux applies in ${cluster}, such as clusters/${cluster}.`,
    plan(directory) {
      const list = kustomizationAt(files, directory);
      const imposed = list && namespaceSetBy(list);
      const namespace = imposed ?? remoteReleaseName;
      const metadata = { name: remoteReleaseName, namespace };
      const manifests = [
        ...(imposed === undefined
          ? [{ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace, labels: namespaceLabels } }]
          : []),
        { apiVersion: source['apiVersion'], kind: source['kind'], metadata, spec: source['spec'] },
        {
          apiVersion: 'helm.toolkit.fluxcd.io/v2',
          kind: 'HelmRelease',
          metadata,
          // Drift detection restores an admission policy that someone has removed.
          spec: { interval: '1h', ...reference, driftDetection: { mode: 'enabled' }, values },
        },
      ];
      const credentials =
        valueAt(source, 'spec', 'secretRef') === undefined
          ? ''
          : ` The chart’s source has a secretRef, so create that Secret in the namespace ${namespace} there.`;
      return {
        ...changesFor(files, join(directory, `${remoteReleaseName}.yaml`), manifests),
        namespace,
        deployStep: `Commit and push. Check that Flux applies the new file in ${cluster}.${credentials}`,
      };
    },
  };
}

/**
 * Finds the manifest of the Flux source that the bot's HelmRelease refers to. A match in the HelmRelease's own
 * directory is preferred. Otherwise the repository must have exactly one match.
 */
function findSource(files: Files, bot: BotManifest, reference: unknown): PlainMap | undefined {
  const [kind, name] = [valueAt(reference, 'kind'), valueAt(reference, 'name')];
  if (typeof kind !== 'string' || typeof name !== 'string') return undefined;
  const found = [...files]
    .filter(([, text]) => text.includes(kind) && text.includes(name))
    .flatMap(([path, text]) => mapsIn(plainDocuments(text)).map((object) => ({ path, object })))
    .filter(({ object }) => object['kind'] === kind && valueAt(object, 'metadata', 'name') === name);
  const nearby = found.find(({ path }) => dirname(path) === dirname(bot.path));
  return (nearby ?? (found.length === 1 ? found[0] : undefined))?.object;
}

/** Returns `clusters/NAME`, if the repository has exactly one such directory. */
function findClusterDirectory(files: Files, cluster: ClusterName): string | undefined {
  const pattern = new RegExp(`^(?:.*/)?clusters/${cluster}(?=/)`);
  const [first, ...others] = new Set([...files.keys()].flatMap((path) => pattern.exec(path)?.[0] ?? []));
  return others.length === 0 ? first : undefined;
}

function argoPlanner(files: Files, bot: BotManifest, cluster: ClusterName): RemotePlanner | undefined {
  const source = valueAt(bot.manifest, 'spec', 'source');
  if (!isRecord(source)) return undefined;
  const name = `${remoteReleaseName}-${cluster}`;
  const automated = valueAt(bot.manifest, 'spec', 'syncPolicy', 'automated');
  const application = {
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'Application',
    metadata: { name, namespace: valueAt(bot.manifest, 'metadata', 'namespace') },
    spec: {
      project: valueAt(bot.manifest, 'spec', 'project'),
      destination: { name: cluster, namespace: remoteReleaseName },
      syncPolicy: { automated, syncOptions: ['CreateNamespace=true'] },
      source: { ...source, helm: { releaseName: remoteReleaseName, valuesObject: values } },
    },
  };
  return {
    defaultDirectory: dirname(bot.path),
    hint: 'A directory from which Argo CD creates Applications.',
    plan: (directory) => ({
      ...changesFor(files, join(directory, `${name}.yaml`), [application]),
      namespace: remoteReleaseName,
      deployStep: `Commit and push, then create and sync the Application ${name}, unless Argo CD does so automatically. The cluster must be registered in Argo CD as ${cluster}, and the project must allow it as a destination.`,
    }),
  };
}

/**
 * Returns the manifest file, and the kustomization file that lists it, if the directory has one. A later run
 * updates the chart's source, unless the user has edited something else in the file.
 */
function changesFor(
  files: Files,
  path: string,
  manifests: readonly PlainMap[],
): Pick<RemoteRelease, 'changes' | 'notes'> {
  const text = manifests.map((each) => writeManifest(each, { ...defaultFormatting, marker: true })).join('');
  const list = kustomizationAt(files, dirname(path));
  const listed = list === undefined ? [] : [{ ...addToKustomization(list, path), why: 'adds the new file' }];
  const before = files.get(path) ?? '';
  const documents = plainDocuments(before) ?? [];
  if (!documents.some((each) => textOf(valueAt(each, 'metadata', 'name')).startsWith(remoteReleaseName)))
    return { changes: [{ path, text, why }, ...listed] };
  const isUnedited =
    !/(?:^|\s)#/.test(before) &&
    isDeepStrictEqual(documents.map(withoutChart), plainDocuments(text)?.map(withoutChart));
  if (isUnedited) return { changes: [{ path, text, why, isEdit: true }, ...listed] };
  return {
    changes: listed,
    notes: [
      `▲ Keeping ${path}, because it has been edited. Check that its chart version is the same as the bot’s.`,
    ],
  };
}

const chartFields = new Set(['ref', 'url', 'verify', 'version', 'repoURL', 'targetRevision']);

function withoutChart(manifest: unknown): unknown {
  return JSON.parse(
    JSON.stringify(manifest ?? null, (key, value: unknown) => (chartFields.has(key) ? undefined : value)),
  );
}
