/** Looks up objects among the manifests that `surveyAround` has read. */

import { dirname } from 'node:path/posix';
import { isInside } from '../../../core/directories.ts';
import { formatObjectName, type PlainObjectName } from '../../../core/names/names.ts';
import { deployerOf } from '../../../core/ports/deployer.ts';
import { listInProse } from '../../../core/text.ts';
import { cleanPath } from '../../../repository/built-paths.ts';
import { HelmRefusal, planRefused } from '../../../repository/errors.ts';
import { findFluxCharts, isFluxChart } from '../../../repository/flux-charts.ts';
import { unescapeHelm } from '../../../repository/helm-chart.ts';
import type { ManifestKind, ObjectInGit, RepositorySnapshot } from '../../../repository/manifests.ts';
import { kustomizationsReferencing, mentions } from '../../../repository/references.ts';
import type { FoundObject, ManifestFile, Survey } from '../../../repository/survey.ts';
import { unitsBuildingBase } from '../../../repository/units-building.ts';
import { describeInvalidYaml, plainDocuments, recordAt, valueAt } from '../../../repository/yaml.ts';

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
  const others = found.map(({ file }) => file.path).join(', ');
  throw planRefused({
    code: first === undefined ? 'manifest-missing' : 'manifest-not-editable',
    activity: `looking for the ${kind} ${formatObjectName(target)} in the repository`,
    problem:
      first === undefined
        ? `there is no ${kind} ${formatObjectName(target)} in ${survey.folder}${survey.covering === undefined ? '' : ` or in any related directory that ${deployerOf(survey.covering.id)} deploys`}`
        : `several files define the ${kind} ${formatObjectName(target)}: ${others}`,
    next:
      first === undefined
        ? 'If the resource exists in the cluster, check its annotations to see whether another tool, such as Helm, created it.'
        : 'Check which file is deployed, and edit it in your own pull request.',
  });
}

/** Throws manifest-missing if a Helm template that the bot can't evaluate may produce the object. */
export function assertNotInHelmTemplate(files: readonly ManifestFile[], { kind, target }: ObjectInGit): void {
  const templates = files.filter(
    ({ isInChart, text }) =>
      isInChart && text.includes(`kind: ${kind}`) && unescapeHelm(text).expressions.length > 0,
  );
  if (templates.length === 0) return;
  throw new HelmRefusal({
    code: 'manifest-missing',
    activity: `looking for the ${kind} ${formatObjectName(target)} in the repository`,
    problem: `the ${kind} may come from a Helm template that Chatelaine can’t evaluate: ${[...new Set(templates.map(({ path }) => path))].join(', ')}`,
    next: 'Edit the template in your own pull request.',
  });
}

/** Throws manifest-missing, with the file and line, if a file that can't be parsed may define the object. */
export function assertNotInInvalidFile(files: readonly ManifestFile[], { kind, target }: ObjectInGit): void {
  const file = files.find(
    ({ isInChart, text }) =>
      !isInChart && mentions(text, kind) && text.includes(target.name) && plainDocuments(text) === undefined,
  );
  if (file === undefined) return;
  throw planRefused({
    code: 'manifest-missing',
    activity: `looking for the ${kind} ${formatObjectName(target)} in the repository`,
    problem: `can’t read ${file.path}, because ${describeInvalidYaml(file.text)}`,
    next: 'Fix the file, then try again.',
  });
}

/**
 * Returns a phrase that describes what else uses a file, or undefined if it isn't known to be shared. Threat: a
 * change approved for one app also affects others.
 */
export async function sharedWith(
  snapshot: RepositorySnapshot,
  { covering, built }: Survey,
  { path, component }: Pick<ManifestFile, 'path' | 'component'>,
): Promise<string | undefined> {
  if (component !== undefined) {
    const users = await Promise.all([
      kustomizationsReferencing(snapshot.repository, component),
      snapshot.buildersOf(component),
    ]);
    const count = users.flat().length;
    return count > 1
      ? `it belongs to the component ${component}, which is used in ${count} places`
      : undefined;
  }
  if (built.filter((each) => each.path === path).length > 1) return 'it is deployed to several namespaces';
  const builders = [...new Set(await buildersOfFile(snapshot, covering, path))];
  return builders.length > 1 ? `it is deployed by ${listInProse(builders)}` : undefined;
}

async function buildersOfFile(
  snapshot: RepositorySnapshot,
  covering: Survey['covering'],
  path: string,
): Promise<readonly string[]> {
  if (covering === undefined) return snapshot.buildersOf(cleanPath(dirname(path)));
  if (isFluxChart(covering)) {
    const charts = await findFluxCharts(snapshot, covering.defaultNamespace ?? covering.id.namespace);
    return charts.filter((each) => each.path === covering.path).map(({ release }) => release);
  }
  const root = cleanPath(covering.path);
  const throughBase = isInside(root, path) ? [] : await unitsBuildingBase(snapshot, path);
  return [...(await snapshot.buildersOf(root)), ...throughBase.map(({ id }) => formatObjectName(id))];
}

function allObjects({ files }: Survey): readonly LocatedObject[] {
  return files.flatMap((file) => file.objects.map((object) => ({ file, object })));
}

/** Compares an object with a target, using the object's effective namespace and substituting Flux variables. */
export function isSameObject(
  survey: Survey,
  object: FoundObject,
  kind: string,
  target: PlainObjectName,
): boolean {
  const filled = (text: string): string => substituteVariables(text, survey.covering?.substitute);
  const namespace = object.namespace === undefined ? target.namespace : filled(object.namespace);
  return object.kind === kind && filled(object.name) === target.name && namespace === target.namespace;
}

/** Substitutes `${NAME}` and `${NAME:-default}`. Unknown variables without a default are left unchanged. */
export function substituteVariables(
  text: string,
  variables: Readonly<Record<string, string>> | undefined,
): string {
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
  target: PlainObjectName,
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
    activity: `proposing the ${kind} ${formatObjectName(target)}`,
    problem: isSame
      ? `the ${kind} ${formatObjectName(target)} is already defined in ${file.path}`
      : `the ${object.kind} in ${file.path} already creates the Secret ${secret}`,
    next: 'Use a different name, or add a key to the existing secret.',
  });
}

function isInNamespace(survey: Survey, object: FoundObject, target: PlainObjectName): boolean {
  return isSameObject(survey, { ...object, name: target.name }, object.kind, target);
}

/** The Secret that an object produces, if any. */
export function secretNameOf(survey: Survey, { kind, name, plain }: FoundObject): string | undefined {
  const named = (value: unknown): string | undefined => (typeof value === 'string' ? value : undefined);
  const target = recordAt(plain, 'spec', 'target');
  const secret = new Map([
    ['Secret', name],
    ['ExternalSecret', target['creationPolicy'] === 'Merge' ? undefined : (named(target['name']) ?? name)],
    ['Certificate', named(valueAt(plain, 'spec', 'secretName'))],
  ]).get(kind);
  return secret === undefined ? undefined : substituteVariables(secret, survey.covering?.substitute);
}
