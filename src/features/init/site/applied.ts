/**
 * Works out which files and objects each deploy unit (a Flux Kustomization or an Argo CD Application) applies from
 * the local clone, by following the same rules as Flux and Argo CD.
 */

import { basename, dirname, join } from 'node:path/posix';
import { isInside } from '../../../core/directories.ts';
import type { DeployUnit } from '../../../core/ports/deployer.ts';
import { toolOf } from '../../../repository/build-tool.ts';
import { type Built, cleanPath, pathsBuilt } from '../../../repository/built-paths.ts';
import { unescapeHelm } from '../../../repository/helm-chart.ts';
import { kustomizationNames, type TextFile } from '../../../repository/kustomization.ts';
import type { RepositoryReader } from '../../../repository/manifests.ts';
import { type FoundObject, objectsIn } from '../../../repository/survey.ts';
import { textOf, valueAt } from '../../../repository/yaml.ts';
import { releaseName } from '../../../setup/release.ts';
import type { Checkout } from '../checkout.ts';

export type Files = Checkout['files'];

export interface BuiltObject extends FoundObject {
  readonly path: string;
}

export interface BuiltUnit extends Built {
  readonly unit: DeployUnit;
  /**
   * The tool that builds the unit's directory. If the unit doesn't name a tool, it is detected from the files there.
   */
  readonly tool: Awaited<ReturnType<typeof toolOf>>;
  /**
   * The objects that the unit applies, as far as `init` needs them: only files with a workload, a Namespace, a
   * Kustomization, an Application or an ApplicationSet are parsed.
   */
  readonly objects: readonly BuiltObject[];
}

export function buildUnits(files: Files, units: readonly DeployUnit[]): Promise<readonly BuiltUnit[]> {
  const repository = viewOf(files);
  return Promise.all(
    units.map(async (unit) => {
      const [tool, built] = await Promise.all([toolOf(repository, unit), pathsBuilt(repository, unit)]);
      const objects = built.files.flatMap(({ path, namespace }) =>
        objectsInFile({ path, text: files.get(path) ?? '' }).map((object) => ({
          ...object,
          namespace: namespace ?? object.namespace ?? unit.defaultNamespace,
        })),
      );
      return { ...built, unit, tool, objects };
    }),
  );
}

/**
 * Whether a file is worth parsing, because it may define one of these kinds, in any YAML style. A repository can have
 * thousands of other files.
 */
export function mayDefine(text: string, kinds: readonly string[]): boolean {
  return kinds.some((kind) => text.includes(kind));
}

/** Returns the objects of one kind in the whole repository. */
export function objectsOfKind(files: Files, kind: string): readonly BuiltObject[] {
  return [...files]
    .flatMap(([path, text]) => objectsInFile({ path, text }, [kind]))
    .filter((each) => each.kind === kind);
}

export const appWorkloadKinds = ['HelmRelease', 'Deployment', 'StatefulSet', 'DaemonSet'];

const parsedKinds = [...appWorkloadKinds, 'Namespace', 'Kustomization', 'Application'];

export function objectsInFile({ path, text }: TextFile, kinds = parsedKinds): readonly BuiltObject[] {
  if (!mayDefine(text, kinds)) return [];
  return objectsIn(asRendered({ path, text })).map((object) => ({ ...object, path }));
}

/** Resolves Helm's escapes if the file is a chart's template. */
export function asRendered({ path, text }: TextFile): string {
  return /(?:^|\/)templates\//.test(path) ? unescapeHelm(text).text : text;
}

export function isWorkload({ kind }: FoundObject): boolean {
  return appWorkloadKinds.includes(kind);
}

/** Whether this is the Flux Kustomization that installs the bot. */
export function isBotFluxUnit(object: FoundObject): boolean {
  return isFluxUnit(object) && object.name === releaseName;
}

export function isFluxUnit({ apiVersion }: FoundObject): boolean {
  return apiVersion.startsWith('kustomize.toolkit.fluxcd.io/');
}

export function isApplication({ apiVersion, kind }: FoundObject): boolean {
  return kind === 'Application' && apiVersion.startsWith('argoproj.io/');
}

/** The directory that a Flux Kustomization builds. */
export function declaredPath({ plain }: FoundObject): string {
  return cleanPath(textOf(valueAt(plain, 'spec', 'path')));
}

export function isUnder(path: string, folder: string): boolean {
  return isInside(folder, path);
}

export function kustomizationAt(files: Files, folder: string): TextFile | undefined {
  const path = kustomizationNames.map((name) => join(folder, name)).find((each) => files.has(each));
  return path === undefined ? undefined : { path, text: files.get(path) ?? '' };
}

/** Lists the kustomization files in the directories above a path, nearest first, up to and including `top`. */
export function kustomizationsAbove(files: Files, path: string, top: string): readonly TextFile[] {
  return foldersAbove(path)
    .filter((folder) => isUnder(folder, top))
    .flatMap((folder) => kustomizationAt(files, folder) ?? []);
}

/** Lists the directories that contain a path, nearest first. The last one is the repository root, written as ''. */
export function foldersAbove(path: string): readonly string[] {
  const segments = path.split('/');
  return segments.map((_, index) => segments.slice(0, segments.length - 1 - index).join('/'));
}

function viewOf(files: Files): RepositoryReader {
  const folders = new Map<string, Map<string, 'file' | 'folder'>>();
  for (const file of files.keys()) {
    for (const path of [file, ...foldersAbove(file).slice(0, -1)]) {
      const parent = cleanPath(dirname(path));
      const entries = folders.get(parent) ?? new Map();
      folders.set(parent, entries.set(basename(path), path === file ? 'file' : 'folder'));
    }
  }
  return {
    readFile: async (path) => files.get(path),
    async listFolder(path) {
      const entries = folders.get(path);
      return entries && [...entries].map(([name, kind]) => ({ name, kind }));
    },
  };
}
