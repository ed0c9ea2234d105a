/** Reads the manifests that Flux builds together with a given path. */

import { dirname, join, normalize, relative } from 'node:path/posix';
import { formatObjectName, type Namespace, type ObjectName } from '../../core/names.ts';
import { trimSlashes } from '../../core/text.ts';
import { isChartTemplate, unescapeHelm } from './helm-chart.ts';
import {
  addResource,
  kustomizationNames,
  localEntries,
  openKustomization,
  removeResource,
  type TextFile,
} from './kustomization.ts';
import {
  type CoveringKustomization,
  type ManifestKind,
  notEditable,
  type ObjectInGit,
  type PlannedFile,
  planRefused,
  type RepositorySnapshot,
  type RepositoryView,
} from './manifests.ts';
import { kustomizationsNaming } from './references.ts';
import { isRecord, plainDocuments } from './yaml.ts';

/** The manifests and kustomization around a path in the repository. */
export interface Survey {
  readonly repository: RepositoryView;
  readonly folder: string;
  /** Whether Helm renders the files in the folder. No kustomization applies to them then. */
  readonly isInChart: boolean;
  readonly covering: CoveringKustomization | undefined;
  /**
   * The nearest kustomization file. Undefined if Flux builds every file, or if nothing is known to build the
   * directory.
   */
  readonly kustomization: TextFile | undefined;
  /** The files that Flux builds for the same namespace as the path, starting with those in the same directory. */
  readonly files: readonly ManifestFile[];
  /** The paths that Flux builds for all namespaces. These files have not been read. */
  readonly built: readonly BuiltPath[];
  /** The namespace that Flux or the kustomization sets for everything that is built here. */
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
  /** The namespace set by Flux or a kustomization file, or else the one written in the manifest. */
  readonly namespace?: string;
  readonly plain: Readonly<Record<string, unknown>>;
}

/** The maximum number of files to read for one namespace of a Kustomization. */
const maxFilesRead = 150;

/** Pass `builtBy` if the Flux Kustomization that builds the path is already known. */
export async function surveyAround(
  snapshot: RepositorySnapshot,
  path: string,
  target: ObjectName,
  builtBy?: CoveringKustomization,
): Promise<Survey> {
  const { repository } = snapshot;
  const folder = dirname(path);
  const covering = builtBy ?? (await snapshot.covering(path));
  const root = covering === undefined ? folder : cleanPath(covering.path);
  const isInChart = await isChartTemplate(repository, path);
  const [kustomization, inFolder, built] = await Promise.all([
    // A base or component lies outside the Kustomization's path, so search up to the repository root for its
    // kustomization file.
    isInChart
      ? undefined
      : nearestKustomization(repository, folder, `${folder}/`.startsWith(`${root}/`) ? root : ''),
    manifestsInFolder(repository, folder),
    covering === undefined ? nothingBuilt : pathsBuilt(repository, covering),
  ]);
  const namespace = covering?.targetNamespace ?? namespaceIn(built, kustomization);
  const paths = folderFirst(built.files, inFolder, namespace).filter(
    (each) => each.namespace === undefined || each.namespace === target.namespace,
  );
  const files = await Promise.all(
    likeliestFirst(paths, target)
      .slice(0, maxFilesRead)
      .map((each) => readManifests(repository, each)),
  );
  return {
    repository,
    folder,
    isInChart,
    covering,
    kustomization,
    files: files.filter((each) => each !== undefined),
    built: built.files,
    namespace,
    isComplete: covering !== undefined && paths.length <= maxFilesRead,
  };
}

/**
 * If there are too many files to read, prefers paths that contain the first word of the object's name: `n8n` for
 * `n8n-secrets`.
 */
function likeliestFirst(paths: readonly BuiltPath[], { name }: ObjectName): readonly BuiltPath[] {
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

/** Puts the directory's own files first. Those that nothing is known to build get the directory's namespace. */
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

/** Normalises a path: `./kubernetes/apps/` becomes `kubernetes/apps`, and the root becomes ''. */
export function cleanPath(path: string): string {
  const clean = trimSlashes(normalize(path));
  return clean === '.' ? '' : clean;
}

async function nearestKustomization(
  repository: RepositoryView,
  folder: string,
  root: string,
): Promise<TextFile | undefined> {
  for (let at = folder; ; at = dirname(at)) {
    const found = await kustomizationIn(repository, at);
    if (found !== undefined) return found;
    const isBelow = root === '' ? at !== '.' : at.startsWith(`${root}/`);
    if (!isBelow) return undefined;
  }
}

async function kustomizationIn(repository: RepositoryView, folder: string): Promise<TextFile | undefined> {
  const entries = await repository.listFolder(folder === '.' ? '' : folder);
  const name = kustomizationNames.find((each) => entries?.some((entry) => entry.name === each));
  if (name === undefined) return undefined;
  const path = join(folder, name);
  const text = await repository.readFile(path);
  return text === undefined ? undefined : { path, text };
}

async function manifestsInFolder(repository: RepositoryView, folder: string): Promise<readonly string[]> {
  const entries = (await repository.listFolder(folder === '.' ? '' : folder)) ?? [];
  return entries
    .filter(({ kind, name }) => kind === 'file' && isManifestName(name))
    .map(({ name }) => join(folder, name));
}

function isManifestName(name: string): boolean {
  return /\.ya?ml$/.test(name) && !kustomizationNames.includes(name) && !name.startsWith('.');
}

/** A path that Flux builds, with the namespace that Flux or a parent kustomization sets for it. */
interface BuiltPath {
  readonly path: string;
  readonly namespace: Namespace | undefined;
  /** The directory of the component that the path belongs to, if any. */
  readonly component?: string | undefined;
}

interface Built {
  readonly files: readonly BuiltPath[];
  readonly folders: readonly BuiltPath[];
}

const nothingBuilt: Built = { files: [], folders: [] };

/** The maximum number of paths to collect for one Kustomization. */
const maxPathsBuilt = 2_000;

/** Directories are read in batches of this size, so one batch may go past `maxPathsBuilt`. */
const maxConcurrentFolders = 8;

/**
 * Collects the paths that a Flux Kustomization builds, including its components. For each directory, these are the
 * entries of its kustomization file, or everything in it if there is none. If several levels set a namespace, the
 * outermost wins.
 */
async function pathsBuilt(
  repository: RepositoryView,
  { path, components = [], targetNamespace: namespace }: CoveringKustomization,
): Promise<Built> {
  const files: BuiltPath[] = [];
  const roots: readonly BuiltPath[] = [
    { path: cleanPath(path), namespace },
    ...components.map((component) => ({ path: component, namespace, component })),
  ];
  const folders = new Map(roots.map((each) => [keyOf(each), each]));
  let searched = 0;
  while (searched < folders.size && files.length <= maxPathsBuilt) {
    const batch = [...folders.values()].slice(searched, searched + maxConcurrentFolders);
    searched += batch.length;
    const contents = await Promise.all(batch.map((folder) => contentsBuilt(repository, folder)));
    for (const each of contents) {
      if (files.length > maxPathsBuilt) break;
      files.push(...each.files);
      for (const folder of each.folders) folders.set(keyOf(folder), folder);
    }
  }
  return {
    files: [...new Map(files.map((each) => [keyOf(each), each])).values()],
    folders: [...folders.values()],
  };
}

/** A shared file is built once for each namespace. */
function keyOf({ path, namespace = '' as Namespace }: BuiltPath): string {
  return `${namespace}:${path}`;
}

async function contentsBuilt(
  repository: RepositoryView,
  { path: folder, namespace: fromAbove, component }: BuiltPath,
): Promise<Built> {
  const kustomization = await kustomizationIn(repository, folder);
  const namespace = fromAbove ?? namespaceSetBy(kustomization);
  const built = (path: string): BuiltPath => ({ path, namespace, component });
  if (kustomization !== undefined) {
    const entriesOf = (key: 'resources' | 'components'): readonly string[] =>
      localEntries(kustomization, key)
        .map((each) => cleanPath(join(folder, each)))
        .filter((each) => !each.startsWith('..'));
    const resources = entriesOf('resources');
    return {
      files: resources.filter(isYaml).map(built),
      folders: [
        ...resources.filter((each) => !isYaml(each)).map(built),
        ...entriesOf('components').map((path) => ({ path, namespace, component: path })),
      ],
    };
  }
  const entries = (await repository.listFolder(folder)) ?? [];
  return {
    files: entries
      .filter(({ kind, name }) => kind === 'file' && isManifestName(name))
      .map(({ name }) => built(join(folder, name))),
    folders: entries.filter(({ kind }) => kind === 'folder').map(({ name }) => built(join(folder, name))),
  };
}

function isYaml(path: string): boolean {
  return /\.ya?ml$/.test(path);
}

async function readManifests(
  repository: RepositoryView,
  { path, namespace, component }: BuiltPath,
): Promise<ManifestFile | undefined> {
  const text = await repository.readFile(path);
  if (text === undefined) return undefined;
  const isInChart = await isChartTemplate(repository, path);
  const objects = objectsIn(isInChart ? unescapeHelm(text).text : text, namespace);
  return { path, text, component, isInChart, objects };
}

/** Parses the objects in a file. Pass `namespace` if Flux or a kustomization sets one for the whole file. */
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

function namespaceSetBy(kustomization: TextFile | undefined): Namespace | undefined {
  if (kustomization === undefined) return undefined;
  const plain = plainDocuments(kustomization.text)?.[0];
  const namespace = isRecord(plain) ? plain['namespace'] : undefined;
  return typeof namespace === 'string' ? (namespace as Namespace) : undefined;
}

/**
 * Whether a file in one of the path's ancestor directories creates this namespace. This detects a namespace that is
 * merged but not yet applied. A kustomization that sets `namespace` also renames any Namespace object that it lists.
 */
export async function createsNamespace(
  repository: RepositoryView,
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
async function filesListed(repository: RepositoryView, kustomization: TextFile): Promise<readonly string[]> {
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
export function checkPlace({ kustomization, namespace, folder }: Survey, target: ObjectName): void {
  const doing = `looking at ${folder}`;
  if (namespace !== undefined && namespace !== target.namespace) {
    throw planRefused({
      code: 'manifest-refused',
      doing,
      wrong: `everything in this folder goes to the namespace ${namespace}, not to ${target.namespace}`,
      next: 'Ask for it in that namespace, or set gitops.paths in the configuration to another place.',
    });
  }
  if (kustomization === undefined) return;
  const { plain } = openKustomization(kustomization);
  const renaming = ['namePrefix', 'nameSuffix'].find((each) => each in plain);
  if (renaming !== undefined) {
    throw planRefused({
      code: 'manifest-refused',
      doing,
      wrong: `${kustomization.path} renames what it lists (${renaming})`,
      next: 'Set gitops.paths in the configuration to another place, or write the manifest by hand.',
    });
  }
}

export interface LocatedObject {
  readonly file: ManifestFile;
  readonly object: FoundObject;
}

/**
 * Finds an object in the surveyed files. Throws manifest-missing, or manifest-not-editable if several files define
 * it.
 */
export function requireObject(survey: Survey, { kind, target }: ObjectInGit): LocatedObject {
  const found = allObjects(survey).filter(({ object }) => isSameObject(survey, object, kind, target));
  const [first] = found;
  if (first !== undefined && found.length === 1) return first;
  if (first === undefined) assertNotInHelmTemplate(survey, { kind, target });
  const others = found.map(({ file }) => file.path).join(', ');
  throw planRefused({
    code: first === undefined ? 'manifest-missing' : 'manifest-not-editable',
    doing: `looking for the ${kind} ${formatObjectName(target)} in the repository`,
    wrong:
      first === undefined
        ? `there is no ${kind} ${formatObjectName(target)} in ${survey.folder}${survey.covering === undefined ? '' : `, nor in what Flux builds with it`}`
        : `several files make the ${kind} ${formatObjectName(target)}: ${others}`,
    next:
      first === undefined
        ? 'If the cluster has it, see who made it: the annotation meta.helm.sh/release-name is that of a chart.'
        : 'See which of them makes it, and change it by hand in a pull request of your own.',
  });
}

/** Throws manifest-missing if a Helm template that the bot can't evaluate may produce the object. */
function assertNotInHelmTemplate({ files }: Survey, { kind, target }: ObjectInGit): void {
  const templates = files.filter(
    ({ isInChart, text }) =>
      isInChart && text.includes(`kind: ${kind}`) && unescapeHelm(text).expressions.length > 0,
  );
  if (templates.length === 0) return;
  throw planRefused({
    code: 'manifest-missing',
    doing: `looking for the ${kind} ${formatObjectName(target)} in the repository`,
    wrong: `it may come from a Helm template that Chatelaine can’t evaluate: ${templates.map(({ path }) => path).join(', ')}`,
    next: 'Edit the template in your own pull request.',
  });
}

/**
 * Returns a phrase that describes what else uses a file, or undefined if it isn't known to be shared. Threat: a
 * change approved for one app also affects others.
 */
export async function sharedWith(
  snapshot: RepositorySnapshot,
  { covering, built }: Survey,
  { path, component }: ManifestFile,
): Promise<string | undefined> {
  if (component !== undefined) {
    const users = await Promise.all([
      kustomizationsNaming(snapshot.repository, component),
      snapshot.buildersOf(component),
    ]);
    const count = users.flat().length;
    return count > 1 ? `it belongs to the component ${component}, which is used ${count} times` : undefined;
  }
  if (built.filter((each) => each.path === path).length > 1) return 'it is built for several namespaces';
  const builders = covering === undefined ? [] : await snapshot.buildersOf(cleanPath(covering.path));
  return builders.length > 1 ? `${builders.join(' and ')} build it` : undefined;
}

function allObjects({ files }: Survey): readonly LocatedObject[] {
  return files.flatMap((file) => file.objects.map((object) => ({ file, object })));
}

/** Compares an object with a target, using the object's effective namespace and substituting Flux variables. */
export function isSameObject(survey: Survey, object: FoundObject, kind: string, target: ObjectName): boolean {
  const filled = (text: string): string => fillVariables(text, survey.covering?.substitute);
  const namespace = object.namespace === undefined ? target.namespace : filled(object.namespace);
  return object.kind === kind && filled(object.name) === target.name && namespace === target.namespace;
}

/** Substitutes `${NAME}` and `${NAME:-default}`. Unknown variables without a default are left unchanged. */
export function fillVariables(text: string, variables: Readonly<Record<string, string>> | undefined): string {
  if (variables === undefined) return text;
  return text.replace(
    /\$\{(\w+)(?::?[-=]([^${}]*))?\}/g,
    (whole, name: string, otherwise: string | undefined) => variables[name] ?? otherwise ?? whole,
  );
}

/** Throws manifest-exists if the object already exists, or if another object already produces its Secret. */
export function checkNameIsFree(
  survey: Survey,
  kind: ManifestKind,
  target: ObjectName,
  secret: string,
): void {
  const taken = allObjects(survey).find(
    ({ object }) =>
      isSameObject(survey, object, kind, target) ||
      (isInNamespace(survey, object, target) && secretNameOf(survey, object) === secret),
  );
  if (taken === undefined) return;
  const { file, object } = taken;
  const isSame = isSameObject(survey, object, kind, target);
  throw planRefused({
    code: 'manifest-exists',
    doing: `proposing the ${kind} ${formatObjectName(target)}`,
    wrong: isSame
      ? `${file.path} has one of this name already`
      : `the Secret ${secret} is made already, by the ${object.kind} of ${file.path}`,
    next: 'Choose another name, or add a property to the one that is there.',
  });
}

function isInNamespace(survey: Survey, object: FoundObject, target: ObjectName): boolean {
  return isSameObject(survey, { ...object, name: target.name }, object.kind, target);
}

/** The Secret that an object produces, if any. */
export function secretNameOf(survey: Survey, { kind, name, plain }: FoundObject): string | undefined {
  const spec = isRecord(plain['spec']) ? plain['spec'] : {};
  const named = (value: unknown): string | undefined => (typeof value === 'string' ? value : undefined);
  const target = isRecord(spec['target']) ? spec['target'] : {};
  const secrets: Readonly<Record<string, () => string | undefined>> = {
    Secret: () => name,
    ExternalSecret: () =>
      target['creationPolicy'] === 'Merge' ? undefined : (named(target['name']) ?? name),
    Certificate: () => named(spec['secretName']),
  };
  const secret = Object.hasOwn(secrets, kind) ? secrets[kind]?.() : undefined;
  return secret === undefined ? undefined : fillVariables(secret, survey.covering?.substitute);
}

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
      `No Kustomization of Flux is known to build ${folder}, and nothing there lists files: see that it is applied.`,
    ],
  };
}

const chartNote =
  'This file is part of a Helm chart. If the chart is deployed by version, raise the version in Chart.yaml.';

/**
 * Threat: if the directory later gets its own Flux Kustomization, both would apply the same object and keep
 * overwriting each other.
 */
function listedAboveNote({ folder }: Survey, { path }: TextFile): string {
  return `${folder} has no kustomization.yaml, so the file is listed in ${path}. There is nothing to do about that now; only if the folder gets its own Flux Kustomization one day, remove that line first.`;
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
      notes: [`${kustomization.path} doesn’t list ${path}: see whether something else does.`],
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
    `it is the last thing that ${where} builds, and Flux refuses to build nothing: it would never be taken out`,
  );
}
