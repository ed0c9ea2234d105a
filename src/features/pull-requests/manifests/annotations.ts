/** Chooses the Argo CD annotations of a new ExternalSecret, from those of its nearest neighbours. */

import { dirname } from 'node:path/posix';
import { learn } from '../../../core/leave-one-out.ts';
import { groupsOfFile } from '../../../repository/naming/files.ts';
import type { Survey } from '../../../repository/survey.ts';
import { isRecord, type PlainMap, textOf, valueAt } from '../../../repository/yaml.ts';
import type { Neighbour } from './neighbours.ts';
import type { Placement } from './place.ts';

const waveKey = 'argocd.argoproj.io/sync-wave';
const optionsKey = 'argocd.argoproj.io/sync-options';

/** Threat: another annotation or option copies the Secret to other namespaces, or keeps it from being pruned. */
const harmlessOption = 'SkipDryRunOnMissingResource=true';

const workloadKinds = ['Deployment', 'StatefulSet', 'DaemonSet', 'Rollout'];

export function withAnnotations(
  manifest: PlainMap,
  neighbours: readonly Neighbour[],
  { path, survey }: Pick<Placement, 'path' | 'survey'>,
): PlainMap {
  const usual = (read: (neighbour: PlainMap) => string): string =>
    learn(neighbours.map((each) => ({ groups: groupsOfFile(each.path), patterns: [read(each.manifest)] })))
      .rank(groupsOfFile(path))
      .at(0) ?? '';
  const annotations = Object.entries({
    [optionsKey]: usual(optionOf),
    [waveKey]: notAfterWorkloads(usual(waveOf), neighbours, survey),
  }).filter(([, value]) => value !== '');
  const { metadata } = manifest;
  if (annotations.length === 0 || !isRecord(metadata)) return manifest;
  return { ...manifest, metadata: { ...metadata, annotations: Object.fromEntries(annotations) } };
}

/** In a later wave than a workload, Argo CD would wait for that workload's pods, which would wait for the Secret. */
function notAfterWorkloads(usual: string, neighbours: readonly Neighbour[], survey: Survey): string {
  const workloads = survey.files
    .flatMap(({ objects }) => objects)
    .filter(({ kind }) => workloadKinds.includes(kind))
    .map(({ plain }) => Number(waveOf(plain)));
  // Workloads from a chart are in no file, and are normally in wave 0.
  const isProven = workloads.length > 0 || neighbours.some((each) => dirname(each.path) === survey.folder);
  const wave = Math.min(Number(usual), ...workloads, isProven ? Number.POSITIVE_INFINITY : 0);
  return wave === 0 && usual !== '0' ? '' : String(wave);
}

/** Empty if the object has no valid wave. */
function waveOf(manifest: PlainMap): string {
  return /^-?\d{1,4}$/.exec(String(valueAt(manifest, 'metadata', 'annotations', waveKey)))?.[0] ?? '';
}

function optionOf(manifest: PlainMap): string {
  const options = textOf(valueAt(manifest, 'metadata', 'annotations', optionsKey)).split(',');
  return options.some((each) => each.trim() === harmlessOption) ? harmlessOption : '';
}
