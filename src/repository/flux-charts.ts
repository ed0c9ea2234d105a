/**
 * Finds the charts in the repository that a Flux HelmRelease installs. They need a separate search, because a Flux
 * Kustomization's inventory lists only the HelmRelease, not the objects in its chart.
 */

import { basename, dirname, join } from 'node:path/posix';
import { Namespace } from '../core/names/names.ts';
import type { DeployUnit } from '../core/ports/deployer.ts';
import { uniqueBy } from '../core/unique-by.ts';
import { isFluxUnit } from './build-tool.ts';
import { cleanPath } from './built-paths.ts';
import type { RepositorySnapshot } from './manifests.ts';
import { maxFilesSearched, readText, yamlFiles } from './references.ts';
import { isRecord, type PlainMap, plainDocuments, recordAt, textOf } from './yaml.ts';

/**
 * A chart in the form of a `DeployUnit`, so that its files can be searched like any others. Its `id` is that of the
 * Flux Kustomization that applies the HelmRelease.
 */
export interface FluxChart extends DeployUnit {
  /** The HelmRelease's `namespace/name`. */
  readonly release: string;
  /** Whether Flux upgrades the release only when the version in Chart.yaml changes, which is its default. */
  readonly needsNewVersion: boolean;
}

export function isFluxChart(unit: DeployUnit | undefined): unit is FluxChart {
  return unit !== undefined && 'release' in unit;
}

/**
 * Returns one entry for each deployed HelmRelease whose chart is in this repository. `namespace` is assumed for a
 * HelmRelease whose manifest doesn't name one.
 */
export async function findFluxCharts(
  snapshot: RepositorySnapshot,
  namespace: Namespace,
): Promise<readonly FluxChart[]> {
  if (!(await snapshot.units()).some(isFluxUnit)) return [];
  const { files } = await yamlFiles(snapshot.repository);
  const charts = files
    .filter((path) => basename(path) === 'Chart.yaml')
    .map((path) => cleanPath(dirname(path)));
  if (charts.length === 0) return [];
  const texts = await Promise.all(
    files.slice(0, maxFilesSearched).map(async (path) => (await readText(snapshot.repository, path)) ?? ''),
  );
  const releases = texts
    .filter((text) => text.includes('HelmRelease') && text.includes('GitRepository'))
    .flatMap((text) => plainDocuments(text) ?? [])
    .filter(isRecord)
    .filter((each) => each['kind'] === 'HelmRelease' && charts.includes(chartPathOf(each) ?? '/'));
  const found = await Promise.all(releases.map((each) => deployedChart(snapshot, each, namespace)));
  const deployed = found.filter((each) => each !== undefined);
  // Remove duplicates, because each cluster may have its own file for the same HelmRelease.
  return uniqueBy(deployed, (each) => `${each.release} ${each.path}`);
}

function chartPathOf(release: PlainMap): string | undefined {
  const chart = recordAt(release, 'spec', 'chart', 'spec');
  return recordAt(chart, 'sourceRef')['kind'] === 'GitRepository'
    ? cleanPath(join(textOf(chart['chart'])))
    : undefined;
}

async function deployedChart(
  snapshot: RepositorySnapshot,
  release: PlainMap,
  assumed: Namespace,
): Promise<FluxChart | undefined> {
  const [metadata, spec] = [recordAt(release, 'metadata'), recordAt(release, 'spec')];
  const [name, namespace] = [textOf(metadata['name']), textOf(metadata['namespace']) || assumed];
  const object = { group: 'helm.toolkit.fluxcd.io', kind: 'HelmRelease', namespace, name };
  const unit = (await snapshot.appliedBy(object))?.covering;
  if (unit === undefined) return undefined;
  const target = textOf(spec['targetNamespace']);
  return {
    id: unit.id,
    release: `${namespace}/${name}`,
    tool: 'helm',
    path: chartPathOf(release) ?? '',
    defaultNamespace: Namespace.safeParse(target || namespace).data,
    releaseName: textOf(spec['releaseName']) || [target, name].filter(Boolean).join('-'),
    decrypts: false,
    needsNewVersion: recordAt(spec, 'chart', 'spec')['reconcileStrategy'] !== 'Revision',
  };
}
