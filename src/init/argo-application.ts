/** Builds the files from which Argo CD installs the chart: an Application, or a chart that depends on it. */

import { join } from 'node:path/posix';
import type { Namespace } from '../core/names.ts';
import { defaultFormatting, writeManifest } from '../proposals/manifests/formatting.ts';
import type { PlainMap } from '../proposals/manifests/yaml.ts';
import type { Chart } from './chart-source.ts';
import { chartPath, chartValues, isPublished } from './chart-source.ts';
import { writeValuesFile } from './helm-site.ts';
import { namespaceLabels, releaseName } from './release.ts';
import type { PlannedChange, Release } from './site.ts';

export const applicationValuesKeys = ['spec', 'source', 'helm', 'valuesObject', 'config'];

export interface ApplicationSettings {
  readonly name: string;
  /** The namespace of the Application itself. */
  readonly argoNamespace: string;
  readonly project: string;
  readonly isAutomated: boolean;
  /** The bot's namespace. */
  readonly namespace: Namespace;
  /** Whether other workloads use that namespace, so that its labels must be left alone. */
  readonly isNamespaceShared: boolean;
}

export function applicationManifest(release: Release, settings: ApplicationSettings): PlainMap {
  const { name, argoNamespace, project, isAutomated, namespace, isNamespaceShared } = settings;
  return {
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'Application',
    metadata: { name, namespace: argoNamespace },
    spec: {
      project,
      destination: { server: 'https://kubernetes.default.svc', namespace },
      syncPolicy: {
        ...(isAutomated && { automated: { prune: true, selfHeal: true } }),
        ...(!isNamespaceShared && { managedNamespaceMetadata: { labels: namespaceLabels } }),
        syncOptions: ['CreateNamespace=true'],
      },
      source: {
        ...applicationSource(release.chart),
        helm: { releaseName, valuesObject: chartValues(release) },
      },
    },
  };
}

/** Argo CD expects an OCI Helm repository without its scheme. */
export function applicationSource(chart: Chart) {
  const { url, version, revision = 'main' } = chart;
  if (!isPublished(chart)) return { repoURL: url, path: chartPath, targetRevision: revision };
  const { repository, name } = splitChartUrl(url);
  return { repoURL: repository.replace('oci://', ''), chart: name, targetRevision: version };
}

function splitChartUrl(url: string): { readonly repository: string; readonly name: string } {
  const slash = url.lastIndexOf('/');
  return { repository: url.slice(0, slash), name: url.slice(slash + 1) };
}

/** Whether a chart can be a dependency of another one under the release's name. A chart in Git can't. */
export function canBeDependency(chart: Chart): boolean {
  return isPublished(chart) && splitChartUrl(chart.url).name === releaseName;
}

/** The ApplicationSet chooses the release name, so `fullnameOverride` keeps the names that the Vault role expects. */
export function wrapperChart(
  folder: string,
  release: Release,
  namespace: Namespace,
): readonly PlannedChange[] {
  const { url, version } = release.chart;
  const dependencies = [{ name: releaseName, version, repository: splitChartUrl(url).repository }];
  const chart = { apiVersion: 'v2', name: releaseName, version: '1.0.0', dependencies };
  const values = { [releaseName]: { fullnameOverride: releaseName, ...chartValues(release) } };
  return [
    {
      path: join(folder, 'Chart.yaml'),
      text: writeManifest(chart, { ...defaultFormatting, marker: false }),
      why: 'a chart that installs Chatelaine as its dependency',
    },
    {
      path: join(folder, 'values.yaml'),
      text: writeValuesFile(values, namespace),
      why: 'the bot’s configuration',
    },
  ];
}

/** `manualPath` is the Application's file, if no other Application or ApplicationSet applies it. */
export function argoDeploySteps(how: {
  readonly manualPath?: string | undefined;
  readonly isAutomated: boolean;
}): readonly string[] {
  const { manualPath, isAutomated } = how;
  const sync = isAutomated
    ? 'Argo CD then installs the bot.'
    : 'Then sync the new and changed Applications in Argo CD.';
  if (manualPath === undefined) return [`Commit and push. ${sync}`];
  const command = `kubectl apply -f ${manualPath}`;
  return [`Commit and push, and create the Application with this command. ${sync}\n${command}`];
}
