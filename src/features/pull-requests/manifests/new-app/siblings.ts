/** Finds the apps that have their own Flux Kustomization or Argo CD Application, as models for a new app. */

import type { Namespace } from '../../../../core/names/names.ts';
import { templatePattern } from '../../../../core/names/path-templates.ts';
import { type DeployUnit, unitObject } from '../../../../core/ports/deployer.ts';
import { cleanPath, pathsBuilt } from '../../../../repository/built-paths.ts';
import { isChartTemplate } from '../../../../repository/helm-chart.ts';
import type { TextFile } from '../../../../repository/kustomization.ts';
import type { RepositorySnapshot } from '../../../../repository/manifests.ts';
import { readText } from '../../../../repository/references.ts';
import { objectsIn } from '../../../../repository/survey.ts';
import type { PlainMap } from '../../../../repository/yaml.ts';
import { unitsOfApplier } from '../app-folder.ts';

export interface Sibling {
  readonly unit: DeployUnit;
  /** The app's name in the unit's path. */
  readonly app: string;
  /** The namespace that the app is deployed to, if its unit or its path says so. */
  readonly namespace: string | undefined;
}

/** A sibling with the file that declares its unit, and the unit that applies that file. */
export interface DeclaredSibling extends Sibling, TextFile {
  readonly manifest: PlainMap;
  readonly parent: DeployUnit;
}

/** These limit the number of requests to the Git host. */
const maxSiblingsRead = 12;
const maxFilesPerSibling = 4;

/** Lists the units whose directories match a template, starting with those that deploy to the namespace. */
export async function findSiblings(
  snapshot: RepositorySnapshot,
  template: string,
  namespace: Namespace,
): Promise<readonly Sibling[]> {
  const pattern = templatePattern(template);
  return (await snapshot.units())
    .flatMap((unit) => {
      const { app, namespace: inPath } = pattern.exec(cleanPath(unit.path))?.groups ?? {};
      return app === undefined
        ? []
        : { unit, app, namespace: unit.targetNamespace ?? unit.defaultNamespace ?? inPath };
    })
    .toSorted((a, b) => Number(b.namespace === namespace) - Number(a.namespace === namespace));
}

/**
 * Reads the declarations of the first siblings. Threat: someone creates a unit in the cluster, or leaves an unused
 * file in Git, so that the bot copies it. A sibling only counts if another unit applies it from the base branch.
 */
export async function readDeclarations(
  snapshot: RepositorySnapshot,
  siblings: readonly Sibling[],
): Promise<readonly DeclaredSibling[]> {
  const found = await Promise.all(
    siblings.slice(0, maxSiblingsRead).map(async (sibling) => {
      const parents = unitsOfApplier(await snapshot.appliedBy(unitObject(sibling.unit.id)));
      return Promise.all(parents.map((parent) => declarationIn(snapshot, parent, sibling)));
    }),
  );
  return found.flat().filter((each) => each !== undefined);
}

async function declarationIn(
  { repository }: RepositorySnapshot,
  parent: DeployUnit,
  sibling: Sibling,
): Promise<DeclaredSibling | undefined> {
  const { kind, name, namespace } = unitObject(sibling.unit.id);
  // Many namespaces can have an app of this name.
  const isOwn = (path: string): number => Number(path.includes(sibling.namespace ?? ''));
  const named = (await pathsBuilt(repository, parent)).files
    .filter(({ path }) => path.includes(sibling.app))
    .toSorted((a, b) => isOwn(b.path) - isOwn(a.path) || a.path.length - b.path.length);
  for (const { path, namespace: fromAbove } of named.slice(0, maxFilesPerSibling)) {
    const text = (await readText(repository, path)) ?? '';
    const object = objectsIn(text, fromAbove).find(
      (each) => each.kind === kind && each.name === name && (each.namespace ?? namespace) === namespace,
    );
    if (object !== undefined && !(await isChartTemplate(repository, path)))
      return { ...sibling, path, text, manifest: object.plain, parent };
  }
  return undefined;
}
