/** Infers how a Flux repository organises its apps from the manifests already in it. */

import { basename, dirname, join, relative } from 'node:path/posix';
import { majorityValue, mostCommon } from '../../../core/majority.ts';
import { templatePattern } from '../../../core/names/path-templates.ts';
import type { DeployUnit } from '../../../core/ports/deployer.ts';
import { trimSlashes } from '../../../core/text.ts';
import { kustomizationNames, localEntries, type TextFile } from '../../../repository/kustomization.ts';
import { isRecord, type PlainMap, plainDocuments, textOf, valueAt } from '../../../repository/yaml.ts';
import type { Checkout } from '../checkout.ts';
import { appWorkloadKinds, isUnder, mayDefine } from '../site/applied.ts';

/**
 * How a cluster's apps are organised in its repository. There are two styles:
 * - `kubernetes/apps/media/jellyfin/{ks.yaml,app/…}`, where each app has its own Flux Kustomization;
 * - `apps/media/jellyfin/…` or `apps/media/…`, where one Flux Kustomization applies all apps.
 */
export interface AppLayout {
  /** The directory with one subdirectory per namespace: `kubernetes/apps`. */
  readonly root: string;
  /** Set if each app has its own Flux Kustomization: its file name (see `unitFileOf`), and the subdirectory that it builds, if any. */
  readonly each?: { readonly file: string; readonly folder: string };
  /** Whether each app has its own directory under its namespace's directory. */
  readonly hasAppFolders: boolean;
  /** The manifests that this cluster applies. */
  readonly files: readonly AppFile[];
  /** The Flux Kustomization that applies the root, if known. */
  readonly covering?: DeployUnit;
  /**
   * How Flux will decrypt a new app's files. 'inherited' means that decryption is already set up for every app. A map is
   * the `spec.decryption` to copy from another app's Kustomization, or the parent. Absent if Flux can't decrypt them.
   */
  readonly decryption?: 'inherited' | PlainMap;
}

/** An app's manifest, with the namespace and app name inferred from its path. */
export interface AppFile extends TextFile {
  /**
   * The path used to infer the layout. For a file in a shared base, this is the equivalent path in this cluster's own
   * directory.
   */
  readonly place: string;
  readonly kind: string;
  readonly manifest: PlainMap;
  readonly app?: string;
  readonly namespace?: string;
}

const defaultRoot = 'kubernetes/apps';

/**
 * Reads the manifests that Flux applies in this cluster, including those in shared bases. Other files are skipped,
 * because they may belong to another cluster. If `applied` is empty, the whole repository is read.
 */
export function readAppFiles(files: Checkout['files'], applied: readonly DeployUnit[]): readonly AppFile[] {
  const isOwn = (path: string): boolean =>
    applied.length === 0 || applied.some((each) => isUnder(path, each.path));
  const bases = findBases(files, applied, isOwn);
  return [...files].flatMap(([path, text]) => {
    const base = isOwn(path)
      ? { folder: '', equivalentFolder: '' }
      : bases.find(({ folder }) => isUnder(path, folder));
    if (base === undefined) return [];
    return readManifests({ path, text }, join(base.equivalentFolder, relative(base.folder, path)));
  });
}

interface Base {
  readonly folder: string;
  /** The equivalent directory of this cluster: `apps/home/media` for `apps/base/media`. */
  readonly equivalentFolder: string;
}

/**
 * Finds the bases shared with other clusters: directories that this cluster's kustomization files reference outside
 * its own paths.
 */
function findBases(
  files: Checkout['files'],
  applied: readonly DeployUnit[],
  isOwn: (path: string) => boolean,
): readonly Base[] {
  const lists = [...files].filter(([path]) => kustomizationNames.includes(basename(path)) && isOwn(path));
  return lists.flatMap(([path, text]) =>
    (['resources', 'bases'] as const)
      .flatMap((key) => localEntries({ path, text }, key))
      .map((entry) => trimSlashes(join(dirname(path), entry)))
      .filter((folder) => !isOwn(folder) && !files.has(folder))
      .map((folder, _, all) => {
        const overlay = dirname(path);
        const isOnlyBase = all.length === 1 && !applied.some((unit) => unit.path === overlay);
        if (isOverlayOf(overlay, folder, isOnlyBase)) return { folder, equivalentFolder: overlay };
        // If a base directory has manifests besides its kustomization file, it represents one namespace or app.
        // Otherwise each of its subdirectories represents one.
        const isSingleUnit = [...files.keys()].some(
          (each) => dirname(each) === folder && !kustomizationNames.includes(basename(each)),
        );
        return { folder, equivalentFolder: join(overlay, isSingleUnit ? basename(folder) : '') };
      }),
  );
}

/** Whether a directory stands for the base itself, as `home/wiki` does for `base/wiki`, and not for its parent. */
function isOverlayOf(overlay: string, base: string, isOnlyBase: boolean): boolean {
  return (
    basename(overlay) === basename(base) || (isOnlyBase && basename(overlay) !== basename(dirname(base)))
  );
}

function unitApplying(applied: readonly DeployUnit[], folder: string): DeployUnit | undefined {
  return applied
    .filter(({ path }) => isUnder(folder, path))
    .toSorted((a, b) => b.path.length - a.path.length)[0];
}

/**
 * Detects the layout `ROOT/NAMESPACE/APP/ks.yaml`, in which each app has its own Flux Kustomization. Undefined if no
 * app follows it.
 */
export function perAppLayout(
  manifests: readonly AppFile[],
  applied: readonly DeployUnit[],
): AppLayout | undefined {
  const pattern = mostCommon(manifests.flatMap(perAppPattern));
  if (pattern === undefined) return undefined;
  const [root = '', file = '', folder = ''] = pattern.split('|');
  const siblings = applied.filter(
    ({ path }) =>
      templatePattern(join(root, '{namespace}/{app}', folder)).test(path) || path.endsWith(`/${folder}`),
  );
  const decrypting = siblings.filter(({ decrypts }) => decrypts === true);
  return {
    root,
    each: { file, folder },
    hasAppFolders: true,
    files: manifests.map((each) => withNamesFromPath(each, root)),
    covering: unitApplying(applied, root),
    decryption: decrypting.length > siblings.length / 2 ? 'inherited' : manifests.flatMap(decryptionIn)[0],
  };
}

/** The layout of a directory whose apps are all applied by one Flux Kustomization. */
export function sharedLayout(manifests: readonly AppFile[], covering: DeployUnit | undefined): AppLayout {
  const root = covering?.path ?? defaultRoot;
  const depths = manifests
    .filter(({ kind, place }) => appKinds.has(kind) && isUnder(place, root))
    .map(({ place }) => String(depthBelow(dirname(place), root)));
  return {
    root,
    covering,
    hasAppFolders: Number(mostCommon(depths) ?? 2) >= 2,
    files: manifests.map((each) => withNamesFromPath(each, root)),
    decryption: covering === undefined || covering.decrypts === true ? 'inherited' : undefined,
  };
}

/** Returns the directory pattern for an app's manifests: `kubernetes/apps/{namespace}/{app}/app`. */
export function appDirectoryOf({ root, each, hasAppFolders, files }: AppLayout): string {
  if (!hasAppFolders && hasOneAppPerFolder(files)) return join(root, '{app}');
  return join(root, '{namespace}', hasAppFolders ? '{app}' : '', each?.folder ?? '');
}

/** Whether most workloads are named after their directory under the root, which is then not that of a namespace. */
function hasOneAppPerFolder(files: readonly AppFile[]): boolean {
  const workloads = files.filter(
    ({ kind, namespace }) => namespace !== undefined && appWorkloadKinds.includes(kind),
  );
  // An app that only has a base has no directory under the root.
  const folders = new Set(
    files.filter(({ path, place }) => path === place).map(({ namespace }) => namespace),
  );
  const named = workloads.filter(
    ({ manifest, namespace: folder }) =>
      folders.has(folder) && `${textOf(valueAt(manifest, 'metadata', 'name'))}-`.startsWith(`${folder}-`),
  );
  return named.length > 1 && named.length > workloads.length / 2;
}

function decryptionIn({ manifest }: AppFile): readonly PlainMap[] {
  const { decryption } = (manifest['spec'] ?? {}) as PlainMap;
  return isRecord(decryption) && decryption['provider'] === 'sops' ? [decryption] : [];
}

const appKinds = new Set([...appWorkloadKinds, 'ExternalSecret']);

function depthBelow(path: string, folder: string): number {
  return path.slice(folder.length).split('/').filter(Boolean).length;
}

/** Skips invalid YAML and documents that aren't Kubernetes objects. */
function readManifests(file: TextFile, place: string): readonly AppFile[] {
  // Kustomize doesn't require a kind in its own files.
  const isList = kustomizationNames.includes(basename(file.path));
  if (!isList && !mayDefine(file.text, parsedKinds)) return [];
  return (plainDocuments(file.text) ?? [])
    .filter(isRecord)
    .map((manifest) => ({
      ...file,
      place,
      manifest,
      kind: textOf(manifest['kind']) || (isList ? 'Kustomization' : ''),
    }))
    .filter(({ kind }) => parsedKinds.includes(kind));
}

/** Only these kinds are parsed, because a repository can have thousands of other files. */
const parsedKinds = [...appKinds, 'Kustomization', 'Namespace', 'OCIRepository', 'Component'];

/**
 * For a Flux Kustomization that builds its own directory or one next to its file, returns the pattern as root, file name and
 * directory: `kubernetes/apps|ks.yaml|app`.
 */
function perAppPattern({ path, place, manifest }: AppFile): readonly string[] {
  if (!textOf(manifest['apiVersion']).startsWith('kustomize.toolkit.fluxcd.io/')) return [];
  const { path: builds } = (manifest['spec'] ?? {}) as PlainMap;
  const built = trimSlashes(join('.', textOf(builds)));
  const folder = dirname(path);
  const root = dirname(dirname(dirname(place)));
  if (!isUnder(built, folder) || root === '.') return [];
  return [[root, unitFileOf(path), built.slice(folder.length + 1)].join('|')];
}

/** Returns the name of a file in an app's directory, with `{app}` in place of the app's name. */
export function unitFileOf(path: string): string {
  return basename(path).replace(basename(dirname(path)), '{app}');
}

function withNamesFromPath(file: AppFile, root: string): AppFile {
  if (!isUnder(file.place, root)) return file;
  const [namespace, app, ...rest] = file.place.slice(root.length + 1).split('/');
  return rest.length > 0
    ? { ...file, namespace, app }
    : { ...file, namespace: app === undefined ? undefined : namespace };
}

/** An app's namespace and name, which recur throughout its manifests. */
interface Names {
  readonly namespace: string;
  readonly app: string;
}

/**
 * Returns the fields on which more than half of these manifests agree, with each app's own names replaced by `names`.
 * This gives a new manifest the same interval, source, decryption and labels as its neighbours.
 */
export function commonManifest(files: readonly AppFile[], names: Names): PlainMap {
  const named = files.filter(({ namespace }) => namespace !== undefined);
  // Prefer apps whose name differs from their namespace: in `cert-manager/cert-manager` the two can't be told apart.
  const distinct = named.filter(({ namespace, app }) => namespace !== app);
  const forms = (distinct.length > 0 ? distinct : named).map(({ manifest, namespace = '', app = '' }) =>
    replaceNames(manifest, [
      [namespace, '{namespace}'],
      [app, '{app}'],
    ]),
  );
  const common = majorityValue(forms);
  const filled = replaceNames(common ?? {}, [
    ['{namespace}', names.namespace],
    ['{app}', names.app],
  ]);
  return filled as PlainMap;
}

type Replacement = readonly [name: string, by: string];

/**
 * Replaces names in every string of a manifest. Only whole strings or path segments are replaced, so `plex` doesn't
 * match `plexamp`.
 */
function replaceNames(value: unknown, replacements: readonly Replacement[]): unknown {
  if (typeof value === 'string') {
    const named = (part: string): string =>
      replacements.find(([name]) => name !== '' && name === part)?.[1] ?? part;
    return value.split('/').map(named).join('/');
  }
  if (Array.isArray(value)) return value.map((each) => replaceNames(each, replacements));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, each]) => [key, replaceNames(each, replacements)]),
  );
}
