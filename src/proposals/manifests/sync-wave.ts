/** Chooses the Argo CD sync wave of a new ExternalSecret. */

import { dirname } from 'node:path/posix';
import { learn } from '../../core/leave-one-out.ts';
import { groupsOfFile } from '../conventions/files.ts';
import type { Neighbour } from './neighbours.ts';
import type { Placement } from './place.ts';
import { isRecord, type PlainMap, valueAt } from './yaml.ts';

const annotation = 'argocd.argoproj.io/sync-wave';

const workloadKinds = ['Deployment', 'StatefulSet', 'DaemonSet', 'Rollout'];

/**
 * Gives a manifest the wave of its nearest neighbours, but never a later one than a workload has. Argo CD would wait
 * for that workload's pods, which would wait for the Secret.
 */
export function withSyncWave(
  manifest: PlainMap,
  neighbours: readonly Neighbour[],
  { path, survey }: Pick<Placement, 'path' | 'survey'>,
): PlainMap {
  const examples = neighbours.map((each) => ({
    groups: groupsOfFile(each.path),
    patterns: [waveOf(each.manifest)],
  }));
  const [usual = ''] = learn(examples).rank(groupsOfFile(path));
  const workloads = survey.files
    .flatMap(({ objects }) => objects)
    .filter(({ kind }) => workloadKinds.includes(kind))
    .map(({ plain }) => Number(waveOf(plain)));
  // Workloads from a chart are in no file, and are normally in wave 0.
  const isProven = workloads.length > 0 || neighbours.some((each) => dirname(each.path) === survey.folder);
  const wave = Math.min(Number(usual), ...workloads, isProven ? Number.POSITIVE_INFINITY : 0);
  const { metadata } = manifest;
  if ((wave === 0 && usual !== '0') || !isRecord(metadata)) return manifest;
  return { ...manifest, metadata: { ...metadata, annotations: { [annotation]: String(wave) } } };
}

/** Empty if the object has no valid wave. */
function waveOf(manifest: PlainMap): string {
  return /^-?\d{1,4}$/.exec(String(valueAt(manifest, 'metadata', 'annotations', annotation)))?.[0] ?? '';
}
