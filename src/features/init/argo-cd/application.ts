/** Builds the files from which Argo CD installs the chart: an Application, or a chart that depends on it. */

import { join } from 'node:path/posix';
import type { Namespace } from '../../../core/names/names.ts';
import { defaultFormatting, writeManifest } from '../../../repository/formatting.ts';
import type { PlainMap } from '../../../repository/yaml.ts';
import { namespaceLabels, releaseName } from '../../../setup/release.ts';
import { type Chart, chartPath, chartValues, isPublished, type Release } from '../chart-source.ts';
import { writeValuesFile } from '../site/helm.ts';
import type { PlannedChange } from '../site/site.ts';

export const applicationValuesKeys = ['spec', 'source', 'helm', 'valuesObject', 'config'];

export interface ApplicationSettings {
  readonly name: string;
  /** The namespace of the Application itself. */
  readonly argoNamespace: string;
  readonly project: string;
  readonly isAutomated: boolean;
  /** The bot's namespace. */
  readonly namespace: Namespace;
  /**
   * Whether other workloads use the bot's namespace. If so, the Application doesn't set the namespace's labels, which
   * would enforce the bot's Pod Security level on those workloads.
   */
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

/**
 * Returns the fields of an Application's `source` that locate the chart. For an OCI repository, Argo CD expects the
 * URL without `oci://`.
 */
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

/**
 * Whether a wrapper chart can list this chart as a dependency named `chatelaine`. The chart must be published under
 * that name, because Helm can't fetch a dependency from Git.
 */
export function canBeDependency(chart: Chart): boolean {
  return isPublished(chart) && splitChartUrl(chart.url).name === releaseName;
}

/**
 * Returns the files of a chart that installs Chatelaine as its dependency, for an ApplicationSet to deploy. The
 * ApplicationSet chooses the release name, which would change the name of the bot's ServiceAccount.
 * `fullnameOverride` prevents that, because the Vault role is bound to that name.
 */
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

/**
 * Returns the instructions for deploying the new files with Argo CD. Pass the Application's file as `manualPath` if
 * no other Application or ApplicationSet applies it. The user is then told to apply it with kubectl.
 */
export function argoDeploySteps(how: {
  readonly manualPath?: string | undefined;
  readonly isAutomated: boolean;
}): readonly string[] {
  const { manualPath, isAutomated } = how;
  const sync = isAutomated
    ? 'Argo CD will then install the bot.'
    : 'Then sync the new and changed Applications in Argo CD.';
  if (manualPath === undefined) return [`Commit and push. ${sync}`];
  const command = `kubectl apply -f ${manualPath}`;
  return [`Commit and push, and create the Application with this command. ${sync}\n${command}`];
}
