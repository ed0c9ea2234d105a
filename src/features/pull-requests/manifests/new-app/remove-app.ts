/**
 * Plans the removal of an app that consists only of one secret and the files that the bot added for it.
 *
 * Threat: deleting a Kustomization or Application deletes everything that it has applied. So the bot only removes files
 * that it would write the same way again, and only if the unit has applied nothing else.
 */

import { basename, dirname, join } from 'node:path/posix';
import type { ChatelaineError } from '../../../../core/errors.ts';
import { fillPath, PathTemplate } from '../../../../core/names/path-templates.ts';
import type { AppliedObject, DeployUnit, UnitName } from '../../../../core/ports/deployer.ts';
import { listSome } from '../../../../core/ports/doctor.ts';
import { describeUnit } from '../../../../repository/build-tool.ts';
import { planRefused } from '../../../../repository/errors.ts';
import { localEntries, removeResource, type TextFile } from '../../../../repository/kustomization.ts';
import type {
  Declaration,
  ManifestSettings,
  PlannedFile,
  PlannedObject,
  RepositoryReader,
  RepositorySnapshot,
} from '../../../../repository/manifests.ts';
import type { Note } from '../../../../repository/notes.ts';
import { type Survey, surveyAround } from '../../../../repository/survey.ts';
import { parsesTo, plainDocuments, textOf, valueAt } from '../../../../repository/yaml.ts';
import { generatedKustomization, resourceEntry } from '../listing.ts';
import { chartFiles, chartRootOf } from '../new-chart.ts';
import { otherClusterNotes } from '../other-clusters.ts';
import { withoutApp, withPlanned } from '../plan/planned-snapshot.ts';
import { planNewApp } from './new-app.ts';
import { type DeclaredSibling, readDeclarations } from './siblings.ts';

/** The files without the secret's own, which the caller removes. */
export interface AppRemoval {
  readonly files: readonly PlannedFile[];
  readonly notes: readonly Note[];
  readonly declaration: Declaration;
}

/** Call it for the last object of a directory. Throws manifest-not-editable, with what to edit, if the app has to stay. */
export async function planAppRemoval(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  unit: DeployUnit | undefined,
  object: PlannedObject,
): Promise<AppRemoval> {
  const folder = chartRootOf(dirname(object.path));
  const contents = unit?.path === folder ? await snapshot.contentsOf(unit) : undefined;
  if (unit === undefined || contents === undefined)
    throw cannotRemove(object, unit, 'an empty directory can’t be deployed');
  const { objects, dependants, generatedBy } = contents;
  if (!objects.every((each) => isSameObject(each, object)))
    throw cannotRemove(object, unit, `the ${describeUnit(unit)} has also applied other resources`);
  if (dependants.length > 0)
    throw cannotRemove(
      object,
      unit,
      `the ${describeUnit(unit)} is a dependency of ${listSome(dependants, 5)}`,
    );
  const app = { unit, object, paths: await filesUnder(snapshot.repository, folder) };
  const removal = await (generatedBy === undefined
    ? removeDeclared(settings, snapshot, app)
    : removeGenerated(snapshot, app, generatedBy));
  if (removal === undefined)
    throw cannotRemove(
      object,
      unit,
      'the app’s other files differ from those that Chatelaine adds for a new app',
    );
  const beforeMerge = `Check that nothing has been added to ${folder}. This also removes the ${describeUnit(unit)}, which only deploys this secret.`;
  return { ...removal, notes: [{ beforeMerge }, ...removal.notes] };
}

function isSameObject(applied: AppliedObject, { kind, target }: PlannedObject): boolean {
  return applied.kind === kind && applied.namespace === target.namespace && applied.name === target.name;
}

function cannotRemove({ path }: PlannedObject, unit: DeployUnit | undefined, why: string): ChatelaineError {
  const folder = chartRootOf(dirname(path));
  const reference =
    unit?.path === folder ? `the ${describeUnit(unit)} with every reference to it` : 'every reference to it';
  return planRefused({
    code: 'manifest-not-editable',
    activity: `changing ${path}`,
    problem: `${path} is the last resource in its directory, and ${why}`,
    next: `In your own pull request, delete ${folder} and ${reference}. To keep the directory, add another resource to it first, and run this command again.`,
  });
}

async function filesUnder(repository: RepositoryReader, folder: string): Promise<readonly string[]> {
  const below = ((await repository.listFolder(folder)) ?? []).map(async ({ name, kind }) =>
    kind === 'folder' ? filesUnder(repository, join(folder, name)) : join(folder, name),
  );
  return (await Promise.all(below)).flat();
}

interface App {
  readonly unit: DeployUnit;
  readonly object: PlannedObject;
  /** Every file in the unit's directory. */
  readonly paths: readonly string[];
}

/** An ApplicationSet deletes the Application once its directory is gone. */
async function removeGenerated(
  { repository }: RepositorySnapshot,
  { unit, object, paths }: App,
  set: UnitName,
): Promise<AppRemoval | undefined> {
  const others = paths.filter((path) => path !== object.path);
  const expected = [generatedKustomization(object.path), ...chartFiles(unit)];
  if (!(await areAmong(repository, others, expected))) return undefined;
  return { files: others.map(removed), notes: [], declaration: { path: unit.path, builtBy: set } };
}

async function removeDeclared(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  { unit, object, paths }: App,
): Promise<AppRemoval | undefined> {
  const { target } = object;
  const [declared] = await readDeclarations(snapshot, [
    { unit, app: target.name, namespace: target.namespace },
  ]);
  const template = Object.values(settings.paths)
    .flatMap((each) => PathTemplate.safeParse(join(dirname(each), basename(object.path))).data ?? [])
    .find((each) => fillPath(each, target) === object.path);
  if (declared === undefined || template === undefined) return undefined;
  const listing = await unlistDeclaration(snapshot, declared);
  const gone = [...paths, declared.path, ...listing.own];
  const before = withPlanned(withoutApp(snapshot, unit, gone), listing.edited);
  const again = await planNewApp(before, template, target);
  const others = gone.filter((path) => path !== object.path);
  if (again === undefined || !(await areAmong(snapshot.repository, others, again.files))) return undefined;
  return {
    files: [...others.map(removed), ...listing.edited],
    notes: [
      ...(await otherClusterNotes(snapshot, declared.path, listing.survey)),
      ...leftBehindNotes(declared, object),
    ],
    declaration: { path: declared.path, builtBy: declared.parent.id },
  };
}

function removed(path: string): PlannedFile {
  return { path, remove: true };
}

/** `own` is a kustomization file that only lists the declaration. `edited` is the one that lists other apps too. */
async function unlistDeclaration(
  snapshot: RepositorySnapshot,
  { path, unit, parent }: DeclaredSibling,
): Promise<{
  readonly survey: Survey;
  readonly own: readonly string[];
  readonly edited: readonly TextFile[];
}> {
  const survey = await surveyAround(snapshot, path, unit.id, parent);
  const nearest = survey.kustomization;
  const isOwn =
    nearest !== undefined &&
    dirname(nearest.path) === dirname(path) &&
    localEntries(nearest, 'resources').length === 1;
  const entry = isOwn ? dirname(path) : path;
  const list = isOwn ? (await surveyAround(snapshot, entry, unit.id, parent)).kustomization : nearest;
  return {
    survey,
    own: isOwn ? [nearest.path] : [],
    edited: list === undefined ? [] : [{ ...list, text: removeResource(list, resourceEntry(list, entry)) }],
  };
}

/** Formatting and the schema comment may differ, because they follow whichever app is nearest. Other comments may not. */
async function areAmong(
  repository: RepositoryReader,
  paths: readonly string[],
  expected: readonly TextFile[],
): Promise<boolean> {
  const matches = paths.map(async (path) => {
    const wanted = expected.find((each) => each.path === path);
    const text = wanted && (await repository.readFile(path));
    if (wanted === undefined || text === undefined) return false;
    return (
      !/(?:^|\s)#(?! yaml-language-server:)/.test(text) && parsesTo(text, plainDocuments(wanted.text) ?? [])
    );
  });
  return (await Promise.all(matches)).every(Boolean);
}

/** Without Flux's `prune` or Argo CD's finalizer, a deleted unit leaves its objects in the cluster. */
function leftBehindNotes({ unit, manifest }: DeclaredSibling, { kind }: PlannedObject): readonly Note[] {
  const finalizers = [valueAt(manifest, 'metadata', 'finalizers')].flat().map(textOf);
  const cascades =
    valueAt(manifest, 'spec', 'prune') === true ||
    finalizers.some((each) => each.startsWith('resources-finalizer.argocd.argoproj.io'));
  const beforeMerge = `Deleting the ${describeUnit(unit)} leaves the ${kind} in the cluster, so you will be asked to delete that yourself.`;
  return cascades ? [] : [{ beforeMerge }];
}
