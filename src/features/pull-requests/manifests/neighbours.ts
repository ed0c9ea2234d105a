/** Finds existing files that can serve as examples for a new manifest. */

import { basename } from 'node:path/posix';
import type { Namespace, PlainObjectName } from '../../../core/names/names.ts';
import { type PathTemplate, templatePattern } from '../../../core/names/path-templates.ts';
import { pathsBuilt } from '../../../repository/built-paths.ts';
import type { ExampleFile } from '../../../repository/formatting.ts';
import { isChartTemplate, renderForReading } from '../../../repository/helm-chart.ts';
import type { ManifestKind, RepositoryReader, RepositorySnapshot } from '../../../repository/manifests.ts';
import { readText } from '../../../repository/references.ts';
import { type ManifestFile, objectsIn, type Survey } from '../../../repository/survey.ts';
import type { PlainMap } from '../../../repository/yaml.ts';

/** An existing object of the wanted kind, with its file. */
export interface Neighbour extends ExampleFile {
  readonly manifest: PlainMap;
}

interface Wanted {
  readonly kind: ManifestKind;
  readonly template: PathTemplate;
  readonly target: PlainObjectName;
  /** The search continues until enough objects pass this test. */
  readonly prefers?: (manifest: PlainMap) => boolean;
}

/** The number of objects that is enough to infer conventions. */
const enoughNeighbours = 5;

/** The most files to try in each search, and the most units whose files are listed. */
const maxCandidates = 40;
const maxUnits = 30;

/** Files are read in batches of this size, so a few more than needed may be read. */
const maxConcurrentReads = 8;

/**
 * Finds examples, nearest first: in the files that are built with the new one, in those that match its path template,
 * and then in any deployed file, whatever its name.
 */
export async function findNeighbours(
  snapshot: RepositorySnapshot,
  survey: Survey,
  { kind, template, target, prefers = () => true }: Wanted,
): Promise<readonly Neighbour[]> {
  const { repository } = snapshot;
  const found = survey.files
    .filter(({ component }) => component === undefined)
    .flatMap((file) => examplesIn(file, kind));
  const seen = new Set(survey.files.map(({ path }) => path));
  const isEnough = (): boolean =>
    found.length >= maxCandidates ||
    found.filter(({ manifest }) => prefers(manifest)).length >= enoughNeighbours;
  for (const search of [
    () => matchingPaths(repository, fillNamespace(template, target.namespace)),
    () => matchingPaths(repository, template),
    () => deployedPaths(snapshot, survey),
  ]) {
    if (isEnough()) break;
    const paths = [...new Set(await search())].filter((path) => !seen.has(path)).slice(0, maxCandidates);
    for (const path of paths) seen.add(path);
    while (paths.length > 0 && !isEnough()) {
      const batch = paths.splice(0, maxConcurrentReads).map((path) => readExamples(repository, path, kind));
      found.push(...(await Promise.all(batch)).flat());
    }
  }
  return found;
}

function examplesIn(
  { path, text, objects }: Pick<ManifestFile, 'path' | 'text' | 'objects'>,
  kind: ManifestKind,
): readonly Neighbour[] {
  return objects
    .filter((each) => each.kind === kind)
    .map(({ plain }) => ({ path, text, isMixed: objects[0]?.kind !== kind, manifest: plain }));
}

async function readExamples(
  repository: RepositoryReader,
  path: string,
  kind: ManifestKind,
): Promise<readonly Neighbour[]> {
  const text = await readText(repository, path);
  if (text?.includes(kind) !== true) return [];
  const isInChart = await isChartTemplate(repository, path);
  return examplesIn(
    { path, text, objects: objectsIn(isInChart ? renderForReading(text, undefined) : text) },
    kind,
  );
}

/** Lists the files of the nearest units. Those whose names suggest a secret come first. */
async function deployedPaths(
  snapshot: RepositorySnapshot,
  { folder, built }: Survey,
): Promise<readonly string[]> {
  const own = folder.split('/');
  const nearness = ({ path }: { readonly path: string }): number =>
    [...path.split('/'), '/'].findIndex((each, at) => each !== own[at]);
  const isLikely = (path: string): boolean => /secret|vault|bao|cred|cert|\beso?\b/i.test(basename(path));
  const units = (await snapshot.units()).toSorted((a, b) => nearness(b) - nearness(a)).slice(0, maxUnits);
  const others = await Promise.all(units.map((unit) => pathsBuilt(snapshot.repository, unit)));
  return [...built, ...others.flatMap(({ files }) => files)]
    .toSorted((a, b) => Number(isLikely(b.path)) - Number(isLikely(a.path)) || nearness(b) - nearness(a))
    .map(({ path }) => path);
}

/** Returns the paths that match a template, some of which may not exist. Searches at most 40 directories per level. */
async function matchingPaths(repository: RepositoryReader, template: string): Promise<readonly string[]> {
  let found = [''];
  for (const segment of template.split('/')) {
    if (!segment.includes('{')) found = found.map((each) => joinPath(each, segment));
    else
      found = (
        await Promise.all(found.slice(0, 40).map((each) => matchingEntries(repository, each, segment)))
      ).flat();
  }
  return found;
}

function joinPath(folder: string, name: string): string {
  return folder === '' ? name : `${folder}/${name}`;
}

async function matchingEntries(
  repository: RepositoryReader,
  folder: string,
  segment: string,
): Promise<readonly string[]> {
  const entries = (await repository.listFolder(folder)) ?? [];
  const pattern = templatePattern(segment);
  return entries.filter(({ name }) => pattern.test(name)).map(({ name }) => joinPath(folder, name));
}

function fillNamespace(template: string, namespace: Namespace): string {
  return template.replaceAll('{namespace}', namespace);
}
