/** Checks that Flux or Argo CD will pick up a new file, and will apply it for the intended app only. */

import { basename, dirname, join, relative } from 'node:path/posix';
import { capitalise } from '../../../core/cards/card.ts';
import { isInside } from '../../../core/directories.ts';
import { isSelectedFile, matchesSegments } from '../../../core/directory-filter.ts';
import type { PlainObjectName } from '../../../core/names/names.ts';
import type { DeployUnit } from '../../../core/ports/deployer.ts';
import { listSome } from '../../../core/ports/doctor.ts';
import { describeUnit, isFluxUnit } from '../../../repository/build-tool.ts';
import { cleanPath, kustomizationIn } from '../../../repository/built-paths.ts';
import { planRefused } from '../../../repository/errors.ts';
import type { RepositorySnapshot } from '../../../repository/manifests.ts';
import type { Survey } from '../../../repository/survey.ts';
import { sharedWith } from './find-object.ts';
import { chartRootOf } from './new-chart.ts';

/**
 * Throws manifest-refused if a new file at `path` wouldn't be deployed, would be renamed, or would also be deployed
 * for other apps.
 */
export async function checkApplied(
  snapshot: RepositorySnapshot,
  survey: Survey,
  path: string,
  target: PlainObjectName,
): Promise<void> {
  const { covering, folder } = survey;
  const problem =
    covering === undefined
      ? await uncoveredProblem(snapshot, survey, path)
      : (toolProblem(survey, covering, path) ??
        ownerProblem(survey, covering, target) ??
        (await renamingProblem(survey, covering)) ??
        (await helmIgnoreProblem(survey, covering, path)) ??
        (await sharingProblem(snapshot, survey, path, target)));
  if (problem === undefined) return;
  throw planRefused({
    code: 'manifest-refused',
    activity: `checking ${folder}`,
    problem: `can’t add ${path}. ${capitalise(problem)}`,
    next: `${await newAppAdvice(snapshot, survey, target)}To use a different directory, set gitops.paths in the configuration.`,
  });
}

/** Says what to create first, if no unit is meant for the directory. */
async function newAppAdvice(
  snapshot: RepositorySnapshot,
  { covering, folder, builtFolders }: Survey,
  { namespace }: PlainObjectName,
): Promise<string> {
  const root = chartRootOf(folder);
  const isBuilt = builtFolders.some(({ path }) => path === cleanPath(folder));
  if (isBuilt || covering?.path === root || (await snapshot.buildersOf(root)).length > 0) return '';
  const unit = (await snapshot.units()).every(isFluxUnit) ? 'a Flux Kustomization' : 'an Argo CD Application';
  return `If the secret belongs to an existing app, start its name with the app’s name. For a new app, add ${unit} first that deploys ${root} to the namespace ${namespace}, then try again. `;
}

/**
 * Returns the reason to refuse a path that no Flux Kustomization or Argo CD Application is known to build. If none is
 * known for the whole repository, any path is accepted, and `listFile` adds a warning.
 */
async function uncoveredProblem(
  snapshot: RepositorySnapshot,
  survey: Survey,
  path: string,
): Promise<string | undefined> {
  const units = await snapshot.units();
  if (units.length === 0) return undefined;
  const builders = await sharedWith(snapshot, survey, { path });
  if (builders !== undefined) return `that directory is shared, because ${builders}`;
  // With Flux, accept a directory that looks like it is meant to be deployed. Flux may get it from an artifact that
  // `git.artifacts` doesn't list, or it may be an app whose Kustomization will be added later.
  const exists = (await snapshot.repository.listFolder(survey.folder)) !== undefined;
  const isPlausible =
    survey.kustomization !== undefined || (exists && units.some((unit) => isAlike(unit.path, survey.folder)));
  if (units.every(isFluxUnit) && isPlausible) return undefined;
  return (await snapshot.whyUncovered(path)) ?? 'nothing deploys that directory';
}

/** Whether two directories are equally deep in the same top-level directory. */
function isAlike(one: string, other: string): boolean {
  const [first, second] = [cleanPath(one).split('/'), other.split('/')];
  return first.length === second.length && first[0] === second[0];
}

function toolProblem(survey: Survey, unit: DeployUnit, path: string): string | undefined {
  const name = describeUnit(unit);
  const root = cleanPath(unit.path) || 'the repository root';
  switch (survey.tool) {
    case 'plugin':
      return `${name} builds ${root} with a plugin, so Chatelaine can’t tell whether the file would be deployed`;
    case 'helm':
      return isInside(`${cleanPath(unit.path)}/templates`.replace(/^\//, ''), path) && survey.isInChart
        ? undefined
        : `${name} builds ${root} with Helm, which only reads the templates/ directory of an existing chart`;
    case 'directory':
      return directoryProblem(unit, relative(unit.path, path));
    case 'kustomize':
      return isListed(survey, unit)
        ? undefined
        : `${name} builds ${root} with Kustomize, and the build doesn’t include the file’s directory`;
    default:
      return undefined;
  }
}

function directoryProblem(unit: DeployUnit, file: string): string | undefined {
  if (isSelectedFile(file, unit.directory)) return undefined;
  return file.includes('/') && unit.directory?.recurse !== true
    ? `${describeUnit(unit)} doesn’t read subdirectories, because directory.recurse isn’t set`
    : `${describeUnit(unit)} would skip the file because of its directory.include or directory.exclude setting`;
}

/**
 * Whether Kustomize will include the new file's directory. A directory without a kustomization file is accepted only
 * if an ApplicationSet will pick it up, because the plan then creates that file.
 */
function isListed({ kustomization, builtFolders, folder, isInChart }: Survey, unit: DeployUnit): boolean {
  if (isInChart) return false;
  if (kustomization === undefined) return unit.id.kind === 'ApplicationSet' && folder === unit.path;
  return builtFolders.some(({ path }) => path === cleanPath(dirname(kustomization.path)));
}

/**
 * Returns a problem if the Application that would apply the file seems unrelated to the target namespace. Threat: two
 * apps in different namespaces have the same name, and the file ends up in the wrong app's Application.
 */
function ownerProblem(
  { files, isComplete }: Survey,
  unit: DeployUnit,
  target: PlainObjectName,
): string | undefined {
  const { defaultNamespace, id, path } = unit;
  if (defaultNamespace === undefined || defaultNamespace === target.namespace) return undefined;
  const isUsed = files.some(({ objects }) => objects.some(({ namespace }) => namespace === target.namespace));
  const isNamed = path.split('/').includes(target.namespace);
  // These destination namespaces don't identify an app. They are typical of an Application that only holds secrets or
  // other Applications.
  const isGeneral = ['default', id.namespace, 'external-secrets'].includes(defaultNamespace);
  return isUsed || isNamed || isGeneral || !isComplete || id.kind === 'ApplicationSet'
    ? undefined
    : `${describeUnit(unit)} deploys to namespace ${defaultNamespace} and has no resources in namespace ${target.namespace}`;
}

/**
 * Returns a problem if the deploy unit or an overlay adds a prefix or suffix to names. `checkPlace` has already
 * checked the nearest kustomization file, so only those that include it are read here.
 */
async function renamingProblem(
  { repository, builtFolders, kustomization }: Survey,
  unit: DeployUnit,
): Promise<string | undefined> {
  if (unit.renames === true) return `${describeUnit(unit)} adds a prefix or suffix to every resource name`;
  const listing = kustomization && cleanPath(dirname(kustomization.path));
  const above = builtFolders.find(({ path }) => path === listing)?.via ?? [];
  const files = await Promise.all(above.map((folder) => kustomizationIn(repository, folder)));
  const renaming = files.find((file) => /^name(?:Prefix|Suffix):/m.test(file?.text ?? ''));
  return renaming && `${renaming.path} adds a prefix or suffix to every resource name`;
}

/**
 * Returns a problem if `.helmignore` makes Helm skip the file. A pattern without a slash matches the file name at any
 * depth. Other patterns are relative to the chart's directory.
 */
async function helmIgnoreProblem(
  { repository, tool }: Survey,
  unit: DeployUnit,
  path: string,
): Promise<string | undefined> {
  if (tool !== 'helm') return undefined;
  const file = join(unit.path, '.helmignore');
  const inChart = relative(unit.path, path);
  const isIgnored = ((await repository.readFile(file)) ?? '')
    .split('\n', maxIgnoreRules)
    .map((line) => line.trim())
    .some((rule) => matchesSegments(rule.replace(/^\//, ''), rule.includes('/') ? inChart : basename(path)));
  return isIgnored ? `${file} makes Helm skip the file` : undefined;
}

const maxIgnoreRules = 500;

async function sharingProblem(
  snapshot: RepositorySnapshot,
  survey: Survey,
  path: string,
  target: PlainObjectName,
): Promise<string | undefined> {
  const listing = cleanPath(dirname(survey.kustomization?.path ?? path));
  const namespaces = survey.builtFolders
    .filter((each) => each.path === listing)
    .map(({ namespace }) => namespace);
  if (namespaces.length > 1)
    return `the directory is deployed to several namespaces: ${listSome(
      namespaces.map((each) => each ?? target.namespace),
      5,
    )}`;
  const shared = await sharedWith(snapshot, survey, { path });
  return shared && `that directory is shared, because ${shared}`;
}
