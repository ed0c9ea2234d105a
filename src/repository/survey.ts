/**
 * Reads the manifests around a path: those that the same deploy unit (a Flux Kustomization or an Argo CD Application)
 * builds.
 */

import { dirname, join } from 'node:path/posix';
import { isInside } from '../core/directories.ts';
import type { Namespace, PlainObjectName } from '../core/names/names.ts';
import type { DeployUnit } from '../core/ports/deployer.ts';
import { type ResolvedTool, toolOf } from './build-tool.ts';
import {
  type Built,
  type BuiltPath,
  cleanPath,
  isManifestName,
  isYaml,
  kustomizationIn,
  namespaceSetBy,
  nearestKustomization,
  nothingBuilt,
  pathsBuilt,
} from './built-paths.ts';
import { planRefused } from './errors.ts';
import { findFluxCharts } from './flux-charts.ts';
import { isChartTemplate, renderForReading } from './helm-chart.ts';
import { localEntries, openKustomization, type TextFile } from './kustomization.ts';
import type { RepositoryReader, RepositorySnapshot } from './manifests.ts';
import { unitsBuildingBase } from './units-building.ts';
import { isRecord, plainDocuments } from './yaml.ts';

/** The manifests and kustomization around a path in the repository. */
export interface Survey {
  readonly repository: RepositoryReader;
  readonly folder: string;
  /** Whether Helm renders the files in the folder. No kustomization applies to them then. */
  readonly isInChart: boolean;
  readonly covering: DeployUnit | undefined;
  /** The tool with which the deploy unit (`covering`) builds its directory. */
  readonly tool: ResolvedTool | undefined;
  /**
   * The nearest kustomization file. Undefined if there is none, or if the unit doesn't use Kustomize.
   */
  readonly kustomization: TextFile | undefined;
  /** The files that the unit builds for the same namespace as the path, starting with those in the same directory. */
  readonly files: readonly ManifestFile[];
  /** The paths that the unit builds for all namespaces. These files have not been read. */
  readonly built: readonly BuiltPath[];
  readonly builtFolders: readonly BuiltPath[];
  /** The namespace that the unit or the kustomization sets for everything that is built here. */
  readonly namespace: Namespace | undefined;
  readonly isComplete: boolean;
}

export interface ManifestFile extends TextFile {
  /** The folder of the component that lists it, if one does. */
  readonly component?: string;
  /** Whether Helm renders the file. Its objects are read with Helm's escapes resolved. */
  readonly isInChart: boolean;
  readonly objects: readonly FoundObject[];
}

/** One Kubernetes object in a file. Names are as written: variables are not substituted. */
export interface FoundObject {
  readonly documentIndex: number;
  readonly kind: string;
  readonly apiVersion: string;
  readonly name: string;
  /** The namespace set by the unit or a kustomization file, else the manifest's own, else the unit's default. */
  readonly namespace?: string;
  readonly plain: Readonly<Record<string, unknown>>;
}

/** The maximum number of files to read for one namespace of a unit. */
const maxFilesRead = 150;

/**
 * Reads the manifests in the path's directory, and the others that are deployed with them to the target's namespace.
 * Pass `builtBy` if the deploy unit that builds the path is already known.
 */
export async function surveyAround(
  snapshot: RepositorySnapshot,
  path: string,
  target: PlainObjectName,
  builtBy?: DeployUnit,
): Promise<Survey> {
  const { repository } = snapshot;
  const folder = dirname(path);
  const [{ isInChart, covering, tool, kustomization, built, namespace }, inFolder] = await Promise.all([
    placeOf(snapshot, path, target, builtBy),
    manifestsInFolder(repository, folder),
  ]);
  // With Argo CD's own build tools, the list of built files is exact, so skip any other file in the directory: it
  // isn't deployed.
  const nearby = inFolder.filter((each) => !isExact(tool) || built.files.some((file) => file.path === each));
  const paths = folderFirst(built.files, nearby, namespace).filter(
    (each) => each.namespace === undefined || each.namespace === target.namespace,
  );
  const files = await Promise.all(
    likeliestFirst(paths, target)
      .slice(0, maxFilesRead)
      .map((each) => readManifests(repository, each, covering)),
  );
  return {
    repository,
    folder,
    isInChart,
    covering,
    tool,
    builtFolders: built.folders,
    kustomization,
    files: files.filter((each) => each !== undefined),
    built: built.files,
    namespace,
    isComplete: covering !== undefined && paths.length <= maxFilesRead,
  };
}

/** Works out what builds a path and for which namespace, without reading the manifests around it. */
export async function placeOf(
  snapshot: RepositorySnapshot,
  path: string,
  target: PlainObjectName,
  builtBy?: DeployUnit,
): Promise<
  Pick<Survey, 'isInChart' | 'covering' | 'tool' | 'kustomization' | 'namespace'> & { readonly built: Built }
> {
  const { repository } = snapshot;
  const isInChart = await isChartTemplate(repository, path);
  const covering = builtBy ?? (await findUnit(snapshot, path, target, isInChart));
  const tool = covering && (await toolOf(repository, covering));
  const [kustomization, built] = await Promise.all([
    isInChart ? undefined : listingKustomization(repository, dirname(path), { covering, tool }),
    covering === undefined ? nothingBuilt : pathsBuilt(repository, covering),
  ]);
  const namespace = covering?.targetNamespace ?? namespaceIn(built, kustomization);
  return { isInChart, covering, tool, kustomization, built, namespace };
}

function isExact(tool: Survey['tool']): boolean {
  return tool === 'directory' || tool === 'helm' || tool === 'kustomize';
}

async function findUnit(
  snapshot: RepositorySnapshot,
  path: string,
  { namespace }: PlainObjectName,
  isInChart: boolean,
): Promise<DeployUnit | undefined> {
  const charts = isInChart ? await findFluxCharts(snapshot, namespace) : [];
  const chart = charts.find((each) => isInside(each.path, path));
  return chart ?? (await snapshot.covering(path)) ?? (await unitsBuildingBase(snapshot, path))[0];
}

async function listingKustomization(
  repository: RepositoryReader,
  folder: string,
  { covering, tool }: Pick<Survey, 'covering' | 'tool'>,
): Promise<TextFile | undefined> {
  if (tool === 'directory' || tool === 'helm') return undefined;
  const root = covering === undefined ? folder : cleanPath(covering.path);
  // A base or component lies outside the unit's path, so search up to the repository root for its kustomization file.
  return nearestKustomization(repository, folder, isInside(root, folder) ? root : '');
}

/**
 * If there are too many files to read, prefers paths that contain the first word of the object's name: `n8n` for
 * `n8n-secrets`.
 */
function likeliestFirst(paths: readonly BuiltPath[], { name }: PlainObjectName): readonly BuiltPath[] {
  if (paths.length <= maxFilesRead) return paths;
  const [beginning = name] = name.split('-');
  const isLikely = ({ path }: BuiltPath): boolean => path.includes(beginning);
  return [...paths.filter(isLikely), ...paths.filter((each) => !isLikely(each))];
}

/** Returns the effective namespace of a kustomization file's resources, which a parent kustomization may override. */
function namespaceIn({ folders }: Built, kustomization: TextFile | undefined): Namespace | undefined {
  if (kustomization === undefined) return undefined;
  const folder = cleanPath(dirname(kustomization.path));
  return folders.find(({ path }) => path === folder)?.namespace ?? namespaceSetBy(kustomization);
}

/**
 * Orders the paths so that the directory's own files come first. A file there that the unit isn't known to build is
 * included too, with the directory's namespace.
 */
function folderFirst(
  built: readonly BuiltPath[],
  inFolder: readonly string[],
  namespace: Namespace | undefined,
): readonly BuiltPath[] {
  const notBuilt = inFolder.filter((path) => !built.some((each) => each.path === path));
  return [
    ...built.filter(({ path }) => inFolder.includes(path)),
    ...notBuilt.map((path) => ({ path, namespace })),
    ...built.filter(({ path }) => !inFolder.includes(path)),
  ];
}

async function manifestsInFolder(repository: RepositoryReader, folder: string): Promise<readonly string[]> {
  const entries = (await repository.listFolder(folder === '.' ? '' : folder)) ?? [];
  return entries
    .filter(({ kind, name }) => kind === 'file' && isManifestName(name))
    .map(({ name }) => join(folder, name));
}

async function readManifests(
  repository: RepositoryReader,
  { path, namespace, component }: BuiltPath,
  unit?: DeployUnit,
): Promise<ManifestFile | undefined> {
  const text = await repository.readFile(path);
  if (text === undefined) return undefined;
  const isInChart = await isChartTemplate(repository, path);
  const objects = objectsIn(isInChart ? renderForReading(text, unit) : text, namespace).map((each) => ({
    namespace: unit?.defaultNamespace,
    ...each,
  }));
  return { path, text, component, isInChart, objects };
}

/** Parses the objects in a file. Pass `namespace` if the unit or a kustomization sets one for the whole file. */
export function objectsIn(text: string, namespace?: Namespace): readonly FoundObject[] {
  return (plainDocuments(text) ?? []).flatMap((plain, at) => readObject(plain, at, namespace) ?? []);
}

function readObject(
  plain: unknown,
  documentIndex: number,
  fromAbove: Namespace | undefined,
): FoundObject | undefined {
  if (!isRecord(plain) || !isRecord(plain['metadata'])) return undefined;
  const { kind, apiVersion, metadata } = plain;
  const { name } = metadata;
  const namespace = fromAbove ?? metadata['namespace'];
  if (typeof kind !== 'string' || typeof apiVersion !== 'string' || typeof name !== 'string')
    return undefined;
  return {
    documentIndex,
    kind,
    apiVersion,
    name,
    plain,
    ...(typeof namespace === 'string' && { namespace }),
  };
}

/**
 * Whether a file in one of the path's ancestor directories creates this namespace. This detects a namespace that is
 * merged but not yet applied. A kustomization that sets `namespace` also renames any Namespace object that it lists.
 */
export async function createsNamespace(
  repository: RepositoryReader,
  path: string,
  namespace: Namespace,
): Promise<boolean> {
  for (let folder = dirname(path); ; folder = dirname(folder)) {
    const kustomization = await kustomizationIn(repository, folder);
    const files =
      kustomization === undefined
        ? await manifestsInFolder(repository, folder)
        : await filesListed(repository, kustomization);
    const setHere = namespaceSetBy(kustomization);
    const found = await Promise.all(
      files.map((each) => readManifests(repository, { path: each, namespace: undefined })),
    );
    const created = found
      .flatMap((file) => file?.objects ?? [])
      .filter(({ kind }) => kind === 'Namespace')
      .map(({ name }) => setHere ?? name);
    if (created.includes(namespace)) return true;
    if (folder === '.') return false;
  }
}

/** The files that a kustomization lists itself, and those of its components. */
async function filesListed(
  repository: RepositoryReader,
  kustomization: TextFile,
): Promise<readonly string[]> {
  const folder = dirname(kustomization.path);
  const components = await Promise.all(
    localEntries(kustomization, 'components').map((each) => kustomizationIn(repository, join(folder, each))),
  );
  return [kustomization, ...components.filter((each) => each !== undefined)].flatMap((file) =>
    localEntries(file, 'resources')
      .filter(isYaml)
      .map((each) => join(dirname(file.path), each)),
  );
}

/** Throws manifest-refused if the object would get a different name or namespace in this directory. */
export function checkPlace({ kustomization, namespace, folder }: Survey, target: PlainObjectName): void {
  const activity = `checking ${folder}`;
  if (namespace !== undefined && namespace !== target.namespace) {
    throw planRefused({
      code: 'manifest-refused',
      activity,
      problem: `everything in ${folder} is deployed to the namespace ${namespace}, not ${target.namespace}`,
      next: 'Create the secret in the namespace that the directory is deployed to, or set gitops.paths in the configuration to a different directory.',
    });
  }
  if (kustomization === undefined) return;
  const { plain } = openKustomization(kustomization);
  const renaming = ['namePrefix', 'nameSuffix'].find((each) => each in plain);
  if (renaming !== undefined) {
    throw planRefused({
      code: 'manifest-refused',
      activity,
      problem: `the ${renaming} setting in ${kustomization.path} would rename the new resource`,
      next: 'Set gitops.paths in the configuration to a different directory, or write the manifest yourself.',
    });
  }
}
