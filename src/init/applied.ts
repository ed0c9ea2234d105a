/** Builds the clone's files in the way that the deployer would, to find out what each unit applies. */

import { basename, dirname, join } from 'node:path/posix';
import type { DeployUnit } from '../ports/deployer.ts';
import { toolOf } from '../proposals/manifests/build-tool.ts';
import type { Built } from '../proposals/manifests/built-paths.ts';
import { cleanPath, isInside, pathsBuilt } from '../proposals/manifests/built-paths.ts';
import { unescapeHelm } from '../proposals/manifests/helm-chart.ts';
import type { TextFile } from '../proposals/manifests/kustomization.ts';
import { kustomizationNames } from '../proposals/manifests/kustomization.ts';
import type { RepositoryView } from '../proposals/manifests/manifests.ts';
import type { FoundObject } from '../proposals/manifests/survey.ts';
import { objectsIn } from '../proposals/manifests/survey.ts';
import { isRecord, textOf } from '../proposals/manifests/yaml.ts';
import type { Checkout } from './checkout.ts';

export type Files = Checkout['files'];

export interface BuiltObject extends FoundObject {
  readonly path: string;
}

export interface BuiltUnit extends Built {
  readonly unit: DeployUnit;
  /** The tool that builds it, after looking at its files. */
  readonly tool: Awaited<ReturnType<typeof toolOf>>;
  /** Only the workloads, the namespaces, and the objects that declare other units. */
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

/** Other files aren't parsed, because a repository can have thousands of them. */
const parsedKinds =
  /^kind:[ \t]*["']?(?:HelmRelease|Deployment|StatefulSet|DaemonSet|Namespace|Kustomization|Application|ApplicationSet)\b/m;

export function objectsInFile({ path, text }: TextFile): readonly BuiltObject[] {
  if (!parsedKinds.test(text)) return [];
  const rendered = /(?:^|\/)templates\//.test(path) ? unescapeHelm(text).text : text;
  return objectsIn(rendered).map((object) => ({ ...object, path }));
}

export function isWorkload({ kind }: FoundObject): boolean {
  return ['HelmRelease', 'Deployment', 'StatefulSet', 'DaemonSet'].includes(kind);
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

export function valueAt(value: unknown, ...keys: readonly string[]): unknown {
  return keys.reduce<unknown>((at, key) => (isRecord(at) ? at[key] : undefined), value);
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

/** Nearest first. The last one is the root, which is an empty string. */
export function foldersAbove(path: string): readonly string[] {
  const segments = path.split('/');
  return segments.map((_, index) => segments.slice(0, segments.length - 1 - index).join('/'));
}

function viewOf(files: Files): RepositoryView {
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
