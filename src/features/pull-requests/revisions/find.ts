/** Finds the ExternalSecret of a pull request that someone has edited, by comparing it with the bot's draft. */

import { basename, dirname } from 'node:path/posix';
import { isDeepStrictEqual } from 'node:util';
import { isInside } from '../../../core/directories.ts';
import type { DeployUnit } from '../../../core/ports/deployer.ts';
import { cleanPath, isManifestName } from '../../../repository/built-paths.ts';
import { renderForReading, unescapeHelm } from '../../../repository/helm-chart.ts';
import { kustomizationNames } from '../../../repository/kustomization.ts';
import type { RepositorySnapshot } from '../../../repository/manifests.ts';
import { readText } from '../../../repository/references.ts';
import { objectsIn, placeOf } from '../../../repository/survey.ts';
import { isRecord, type PlainMap, plainDocuments, textOf, valueAt } from '../../../repository/yaml.ts';
import type { ProposedObject } from '../../../workflows/proposals/proposal.ts';
import { substituteVariables } from '../manifests/find-object.ts';
import { unclearEdit } from './errors.ts';

/** An ExternalSecret as it would be applied. Its names are not validated. */
export interface Definition {
  readonly file: string;
  readonly unit: DeployUnit | undefined;
  /** Whether `unit` builds the file. A unit's directory can also have files that nothing lists. */
  readonly isDeployed: boolean;
  readonly namespace: string | undefined;
  readonly name: string;
  readonly secret: string;
  readonly spec: PlainMap;
}

export interface EditedDefinition {
  readonly now: Definition;
  /** The same object in the bot's commit, even if it had another name there. */
  readonly before: Definition | undefined;
  /** False if the edit moved the keys into an ExternalSecret that the bot's commit didn't change. */
  readonly isPlanned: boolean;
  /** Whether the edit also adds or changes other ExternalSecrets. */
  readonly hasOthers: boolean;
}

export interface Comparison {
  readonly planned: ProposedObject;
  /** The repository at the bot's commit. */
  readonly draft: RepositorySnapshot;
  readonly edited: RepositorySnapshot;
  /** The files that the pull request changes. */
  readonly files: readonly string[];
}

interface Versions {
  readonly path: string;
  readonly before: string;
  readonly now: string;
}

/** Each file costs two requests to the Git host. */
const maxFiles = 100;

/** Returns undefined if the edit leaves the ExternalSecret as planned. Throws manifest-refused if the result is unclear. */
export async function findEditedDefinition(comparison: Comparison): Promise<EditedDefinition | undefined> {
  const { planned, draft, edited } = comparison;
  const versions = await readVersions(comparison);
  const changed = versions.filter(({ before, now }) => before !== now);
  if (changed.length === 0) return undefined;
  const relevant = versions.filter((each) => each.path === planned.path || changed.includes(each));
  const [old, current] = await Promise.all([
    readFiles(draft, planned, relevant, 'before'),
    readFiles(edited, planned, relevant, 'now'),
  ]);
  const drafted = old.flatMap(({ definitions }) => definitions);
  const own = findPlanned(drafted, planned);
  const touched = current
    .flatMap(({ definitions }) => definitions)
    .filter((each) => !drafted.some((other) => other !== own && isSame(each, other)));
  const now = choose(touched, planned, own);
  const unreadable = current.find(
    ({ path, isClear }) => !isClear && (now?.name !== planned.name || path === now.file),
  );
  if (unreadable !== undefined)
    throw unclearEdit(`${unreadable.path} has Helm logic or YAML that Chatelaine can’t evaluate`);
  if (now === undefined) throw noSingleDefinition(touched);
  assertNotTransformed(changed, now);
  const other = drafted.find((each) => each !== own && isEarlierVersion(each, now, planned));
  const compared = compareWithDraft(now, own, planned);
  return (
    compared && {
      ...compared,
      ...(other && { before: other }),
      isPlanned: other === undefined,
      hasOthers: touched.length > 1,
    }
  );
}

/** Threat: another cluster's manifest, or an archived one, makes its Vault path look like this ExternalSecret's own. */
function isEarlierVersion(drafted: Definition, now: Definition, planned: ProposedObject): boolean {
  // If no unit is known for the planned file either, the file's name is the only evidence.
  const isUnknown = drafted.unit === undefined && planned.builtBy === undefined;
  return isSameName(drafted, now) && (drafted.isDeployed || (isUnknown && drafted.file === now.file));
}

/** Returns undefined if nothing has changed. */
function compareWithDraft(
  now: Definition,
  own: Definition | undefined,
  { namespace }: ProposedObject,
): Pick<EditedDefinition, 'now' | 'before'> | undefined {
  if (own === undefined) return { now, before: undefined };
  if (own.file === now.file && isSame(own, now)) return undefined;
  // The unit that a pull request adds doesn't exist yet, so only the plan knows the namespace that it sets.
  const isAsDrafted = now.namespace === own.namespace && dirname(now.file) === dirname(own.file);
  return { now: isAsDrafted ? { ...now, namespace } : now, before: { ...own, namespace } };
}

async function readVersions({ planned, draft, edited, files }: Comparison): Promise<readonly Versions[]> {
  const paths = [...new Set([planned.path, ...files])].filter(
    (path) => isManifestName(basename(path)) || kustomizationNames.includes(basename(path)),
  );
  const versions = await Promise.all(
    paths.slice(0, maxFiles).map(async (path) => ({
      path,
      before: (await readText(draft.repository, path)) ?? '',
      now: (await readText(edited.repository, path)) ?? '',
    })),
  );
  if (paths.length > maxFiles && versions[0]?.before !== versions[0]?.now)
    throw unclearEdit(`the pull request changes more than ${maxFiles} manifests`);
  return versions;
}

interface ParsedFile {
  readonly path: string;
  readonly definitions: readonly Definition[];
  /** False if the file doesn't parse, or has gained a Helm expression whose output is unknown. */
  readonly isClear: boolean;
}

function readFiles(
  snapshot: RepositorySnapshot,
  planned: ProposedObject,
  files: readonly Versions[],
  version: 'before' | 'now',
): Promise<readonly ParsedFile[]> {
  const read = async ({ path, before, [version]: text }: Versions): Promise<ParsedFile> => {
    const { covering: unit, namespace, isInChart, built } = await placeOf(snapshot, path, planned);
    const rendered = substituteVariables(isInChart ? renderForReading(text, unit) : text, unit?.substitute);
    const definitions = objectsIn(rendered, namespace)
      .filter(({ kind }) => kind === 'ExternalSecret')
      .map(({ name, plain: { spec }, ...object }) => ({
        file: path,
        unit,
        isDeployed: built.files.some((each) => each.path === path),
        namespace: object.namespace ?? unit?.defaultNamespace,
        name,
        secret: textOf(valueAt(spec, 'target', 'name')) || name,
        spec: isRecord(spec) ? spec : {},
      }));
    const isKnown = (expression: string): boolean =>
      before.includes(expression) || renderForReading(expression, unit) !== expression;
    const hasLogic = isInChart && !unescapeHelm(text).expressions.every(isKnown);
    return { path, definitions, isClear: !hasLogic && plainDocuments(rendered) !== undefined };
  };
  return Promise.all(files.filter((each) => /\bExternalSecret\b/.test(each[version])).map(read));
}

function findPlanned(drafted: readonly Definition[], planned: ProposedObject): Definition | undefined {
  const named = drafted.filter(({ file, name }) => file === planned.path && name === planned.name);
  return named.find(({ namespace }) => namespace === planned.namespace) ?? named[0];
}

function isSameName(one: Definition, other: Definition): boolean {
  return one.name === other.name && one.namespace === other.namespace;
}

function isSame(one: Definition, other: Definition): boolean {
  return isSameName(one, other) && isDeepStrictEqual(one.spec, other.spec);
}

/**
 * Takes the one with the planned name, preferably in the planned file, or else the one that creates the planned Secret,
 * or else the only one.
 */
function choose(
  touched: readonly Definition[],
  { name, path }: ProposedObject,
  own: Definition | undefined,
): Definition | undefined {
  const best = [
    touched.filter((each) => each.name === name && each.file === path),
    touched.filter((each) => each.name === name),
    touched.filter(({ secret }) => secret === own?.secret),
    touched,
  ].find(({ length }) => length > 0);
  return best?.length === 1 ? best[0] : undefined;
}

function noSingleDefinition(touched: readonly Definition[]): Error {
  return unclearEdit(
    touched.length === 0
      ? 'the pull request no longer adds or changes an ExternalSecret'
      : `the pull request defines ${touched.length} ExternalSecrets, and it is unclear which should get the values`,
  );
}

/** The fields of a kustomization file, or of a Flux or Argo CD object's spec, that can change every object under it. */
const transformingFields = ['namePrefix', 'nameSuffix'];

/** The cluster still has the old version of a Flux or Argo CD object, so the effect of these fields is unknown. */
const unitFields = ['targetNamespace', 'destination', 'path'];

const patchFields = ['patches', 'patchesStrategicMerge', 'patchesJson6902', 'replacements'];

/** Throws if the edit changes the ExternalSecret from outside its file, in a way that the bot doesn't evaluate. */
function assertNotTransformed(changed: readonly Versions[], definition: Definition): void {
  for (const { path, before, now } of changed) {
    const [old, current] = [before, now].map((text) => transformations(path, text, definition));
    if (current?.some((each) => !old?.includes(each)) === true)
      throw unclearEdit(`${path} changes how the ExternalSecret is built, which Chatelaine can’t evaluate`);
  }
}

function transformations(path: string, text: string, { file, name }: Definition): readonly string[] {
  return (plainDocuments(text) ?? []).filter(isRecord).flatMap((document) => {
    const isList = kustomizationNames.includes(basename(path));
    const settings = isList ? document : document['spec'];
    const built = textOf(valueAt(settings, 'path') ?? valueAt(settings, 'source', 'path'));
    const isAbove = (isList || built !== '') && isInside(cleanPath(isList ? dirname(path) : built), file);
    const listed = (fields: readonly string[]): readonly string[] =>
      fields.flatMap((field) =>
        [valueAt(settings, field) ?? []]
          .flat()
          .filter((value) => !patchFields.includes(field) || !targetsAnotherName(value, name))
          .map((value) => JSON.stringify([field, value])),
      );
    return [
      ...(isAbove ? listed([...transformingFields, ...unitFields]) : []),
      ...listed(patchFields).filter((patch) => patch.includes('ExternalSecret')),
    ];
  });
}

/** Kustomize reads a target's name as a regular expression, so only a plain name rules an object out. */
function targetsAnotherName(patch: unknown, name: string): boolean {
  const names = targetNames(patch).map(textOf);
  return (
    names.length > 0 &&
    names.every((each) => /^[a-z0-9.-]+$/.test(each) && !new RegExp(`^${each}$`).test(name))
  );
}

/** A replacement has `targets`. A patch without a `target` applies to the objects that its text names. */
function targetNames(patch: unknown): readonly unknown[] {
  const [target, targets] = [valueAt(patch, 'target'), valueAt(patch, 'targets')];
  if (Array.isArray(targets)) return targets.map((each) => valueAt(each, 'select', 'name'));
  if (target !== undefined) return [valueAt(target, 'name')];
  const documents = plainDocuments(textOf(isRecord(patch) ? patch['patch'] : patch)) ?? [];
  return documents.map((each) => valueAt(each, 'metadata', 'name'));
}
