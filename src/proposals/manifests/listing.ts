/** Keeps the kustomization file consistent with a file that a plan adds or removes. */

import { dirname, relative } from 'node:path/posix';
import { notEditable } from './errors.ts';
import type { TextFile } from './kustomization.ts';
import { addResource, openKustomization, removeResource } from './kustomization.ts';
import type { PlannedFile } from './manifests.ts';
import type { Survey } from './survey.ts';

export interface Listing {
  readonly files: readonly PlannedFile[];
  readonly notes: readonly string[];
}

/** Ensures that Flux builds a new file, by adding it to the kustomization file if there is one. */
export function listFile(survey: Survey, path: string): Listing {
  const { kustomization, covering, folder, isInChart } = survey;
  if (isInChart) return { files: [], notes: [chartNote] };
  if (kustomization !== undefined) {
    const text = addResource(kustomization, resourceEntry(kustomization, path));
    return {
      files: text === kustomization.text ? [] : [{ path: kustomization.path, text }],
      notes: dirname(kustomization.path) === folder ? [] : [listedAboveNote(survey, kustomization)],
    };
  }
  if (covering !== undefined) return { files: [], notes: [] };
  return {
    files: [],
    notes: [
      `No known Flux Kustomization builds ${folder}, and it has no kustomization.yaml. Make sure that the new file gets applied.`,
    ],
  };
}

const chartNote =
  'This file is part of a Helm chart. If the chart is deployed by version, raise the version in Chart.yaml.';

/**
 * Warns that a file is listed in the kustomization file of a parent directory. Threat: if the file's own directory
 * later gets a Flux Kustomization, two Kustomizations would apply the same object and keep overwriting each other.
 */
function listedAboveNote({ folder }: Survey, { path }: TextFile): string {
  return `${folder} has no kustomization.yaml, so the file is listed in ${path}. If the directory gets its own Flux Kustomization later, remove that entry first.`;
}

/** Returns a file's path relative to the kustomization file's directory. */
export function resourceEntry(kustomization: TextFile, path: string): string {
  return relative(dirname(kustomization.path), path);
}

/** The kustomization fields, besides `resources`, that produce objects. */
const otherSources = [
  'components',
  'configMapGenerator',
  'secretGenerator',
  'helmCharts',
  'generators',
  'bases',
  'crds',
];

/**
 * Removes a file from its kustomization file. Refuses if nothing would be left to build, because Flux would then fail
 * without deleting anything.
 */
export function unlistFile(survey: Survey, path: string): Listing {
  const { kustomization, files } = survey;
  if (kustomization === undefined) {
    const others = files.filter((each) => each.path !== path && each.objects.length > 0);
    if (others.length === 0) throw lastFileRefused(path, survey.folder);
    return { files: [], notes: [] };
  }
  const { entries, plain } = openKustomization(kustomization);
  const text = removeResource(kustomization, resourceEntry(kustomization, path));
  if (text === kustomization.text) {
    return {
      files: [],
      notes: [`${kustomization.path} doesn’t list ${path}. Check whether another kustomization does.`],
    };
  }
  if (entries.length === 1 && !otherSources.some((each) => each in plain)) {
    throw lastFileRefused(path, kustomization.path);
  }
  return { files: [{ path: kustomization.path, text }], notes: [] };
}

function lastFileRefused(path: string, where: string): Error {
  return notEditable(
    path,
    `it is the last resource in ${where}. Flux fails on an empty build, so it would never delete the object`,
  );
}
