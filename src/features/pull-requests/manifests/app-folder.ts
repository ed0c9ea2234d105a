/**
 * Finds the directory of a deployed app, starting from the deploy unit (Flux Kustomization or Argo CD Application)
 * that applies the app.
 */

import { basename, dirname, join } from 'node:path/posix';
import { isInside } from '../../../core/directories.ts';
import { formatObjectName, type PlainObjectName } from '../../../core/names/names.ts';
import type { Applier, DeployUnit } from '../../../core/ports/deployer.ts';
import { isFluxUnit, toolOf } from '../../../repository/build-tool.ts';
import { type BuiltPath, cleanPath } from '../../../repository/built-paths.ts';
import { findFluxCharts } from '../../../repository/flux-charts.ts';
import type { RepositorySnapshot } from '../../../repository/manifests.ts';
import { kustomizationsReferencing } from '../../../repository/references.ts';
import { type Survey, surveyAround } from '../../../repository/survey.ts';
import { isSameObject } from './find-object.ts';

export interface AppFolder {
  readonly folder: string;
  /** The unit known to build the directory. Its own path may be elsewhere, if the directory is a shared base. */
  readonly builtBy?: DeployUnit;
}

/** The kinds of object that define an app. Those most likely to have the app's exact name come first. */
const appKinds = [
  { kind: 'HelmRelease', group: 'helm.toolkit.fluxcd.io' },
  { kind: 'Deployment', group: 'apps' },
  { kind: 'StatefulSet', group: 'apps' },
  { kind: 'Rollout', group: 'argoproj.io' },
  { kind: 'DaemonSet', group: 'apps' },
  { kind: 'CronJob', group: 'batch' },
  { kind: 'Cluster', group: 'postgresql.cnpg.io' },
  { kind: 'ExternalSecret', group: 'external-secrets.io' },
];

/**
 * Returns the deploy units whose files may define an object. An Argo CD Application with several sources gives one
 * unit for each, because Argo CD doesn't record which source an object came from.
 */
export function unitsOfApplier(applier: Applier | undefined): readonly DeployUnit[] {
  return applier?.covering === undefined ? [] : [applier.covering, ...(applier.alsoCovering ?? [])];
}

/** Yields the directories that belong to the app with this name, most likely first. */
export async function* foldersOfApp(
  snapshot: RepositorySnapshot,
  app: PlainObjectName,
): AsyncGenerator<AppFolder> {
  const surveyOf = (unit: DeployUnit): Promise<Survey> =>
    surveyAround(snapshot, join(unit.path, '_'), app, unit);
  for (const { kind, group } of appKinds) {
    const units = unitsOfApplier(await snapshot.appliedBy({ kind, group, ...app }));
    const surveys = await Promise.all(units.map(surveyOf));
    for (const survey of surveys) yield* await nextToObject(survey, kind, app);
    // No file has to define the object, because it may come from a chart or a generator. So also try the directories
    // that are named after the app.
    yield* surveys.flatMap((survey) => namedFolders(survey, app, { isApplier: true }));
  }
  for (const unit of await snapshot.units()) {
    if (isNamedAfter(unit, app)) yield* namedFolders(await surveyOf(unit), app, { isApplier: false });
  }
}

/** Returns the templates of the only chart that is deployed to a namespace, unless it is also deployed elsewhere. */
export async function onlyChartOf(
  snapshot: RepositorySnapshot,
  { namespace }: PlainObjectName,
): Promise<AppFolder | undefined> {
  const units = [...(await snapshot.units()), ...(await findFluxCharts(snapshot, namespace))];
  const here = units.filter(({ defaultNamespace }) => defaultNamespace === namespace);
  const tools = await Promise.all(here.map((unit) => toolOf(snapshot.repository, unit)));
  const [chart, another] = here.filter((_, at) => tools[at] === 'helm');
  if (chart === undefined || another !== undefined) return undefined;
  const isShared = units.some((unit) => unit !== chart && unit.path === chart.path);
  return isShared ? undefined : { folder: join(cleanPath(chart.path), 'templates'), builtBy: chart };
}

/** Whether a deployer has applied an app with one of these names. */
export async function isDeployed(
  snapshot: RepositorySnapshot,
  apps: readonly PlainObjectName[],
): Promise<boolean> {
  const objects = apps.flatMap((app) => appKinds.map((kind) => ({ ...kind, ...app })));
  return (await Promise.all(objects.map((each) => snapshot.appliedBy(each)))).some(
    (each) => each !== undefined,
  );
}

/** Explains why a deployed app has no directory in this repository. Undefined if there is no such app. */
export async function explainExternalApp(
  snapshot: RepositorySnapshot,
  app: PlainObjectName,
): Promise<string | undefined> {
  for (const { kind, group } of appKinds) {
    const applier = await snapshot.appliedBy({ kind, group, ...app });
    if (applier?.kind === 'Application' && applier.covering === undefined)
      return `Application ${formatObjectName(applier)} deploys ${app.name} from ${applier.source ?? 'another source'}, so there is no directory in this branch to add the manifest to`;
  }
  return undefined;
}

function hasSegment(path: string, name: string): boolean {
  return path.split('/').includes(name);
}

function isNamedAfter({ id, path, releaseName }: DeployUnit, { name }: PlainObjectName): boolean {
  return id.name === name || releaseName === name || appNameIn(path) === name;
}

/** Directory names that describe a part or an environment of an app, not the app itself. */
const partNames =
  /^(?:apps?|base|charts?|configs?|deploy|helm|k8s|manifests|resources|secrets|dev|staging|prod|production)$/;

/** Returns `jellyfin` for `apps/media/jellyfin/app` and for `jellyfin/overlays/home`. */
function appNameIn(path: string): string | undefined {
  const segments = path.replace(/(?:^|\/)overlays?\/.*$/, '').split('/');
  return segments.findLast((each) => !partNames.test(each));
}

async function nextToObject(
  survey: Survey,
  kind: string,
  app: PlainObjectName,
): Promise<readonly AppFolder[]> {
  const file = survey.files.find(
    ({ component, objects }) =>
      component === undefined && objects.some((each) => isSameObject(survey, each, kind, app)),
  );
  if (file === undefined || survey.tool === 'helm') return [];
  const overlay = await overlayOf(survey, file.path, app);
  return [{ folder: overlay ?? dirname(file.path), builtBy: survey.covering }];
}

/**
 * Finds the Kustomize overlay through which this cluster builds an app, if other overlays use the same base. A new
 * secret belongs in that overlay: in the base, it would be created in every environment, and all of them would read
 * the same Vault path.
 */
async function overlayOf(survey: Survey, path: string, app: PlainObjectName): Promise<string | undefined> {
  const isHere = ({ namespace }: BuiltPath): boolean =>
    namespace === undefined || namespace === app.namespace;
  const chain = survey.built.find((each) => each.path === path && isHere(each))?.via ?? [];
  const isOverlay = (folder: string): boolean =>
    !isInside(folder, path) && [app.name, 'overlays', 'overlay'].some((name) => hasSegment(folder, name));
  const at = chain.findLastIndex(isOverlay);
  const base = chain[at + 1];
  if (at < 0 || base === undefined) return undefined;
  const users = await kustomizationsReferencing(survey.repository, base);
  return users.length > 1 ? chain[at] : undefined;
}

/** Lists a unit's directories that have the app's name, then the unit's own directory if it is the app's. */
function namedFolders(
  survey: Survey,
  app: PlainObjectName,
  { isApplier }: { readonly isApplier: boolean },
): readonly AppFolder[] {
  const { covering: unit, builtFolders, tool } = survey;
  if (unit === undefined || !(isApplier || deploysTo(survey, unit, app))) return [];
  const root = cleanPath(unit.path);
  if (tool === 'helm')
    return isGenericChart(unit, app) ? [] : [{ folder: join(root, 'templates'), builtBy: unit }];
  const named = builtFolders.filter(
    ({ path, component, namespace = app.namespace }) =>
      path !== root && basename(path) === app.name && component === undefined && namespace === app.namespace,
  );
  const isOwn = isNamedAfter(unit, app) || (isApplier && !isFluxUnit(unit));
  const folders = isNamedAfter(unit, app)
    ? [root]
    : [...named.map(({ path }) => path), ...(isOwn ? [root] : [])];
  return folders.map((folder) => ({ folder: folder || '.', builtBy: unit }));
}

function deploysTo({ namespace, files }: Survey, unit: DeployUnit, app: PlainObjectName): boolean {
  return (
    (namespace ?? unit.defaultNamespace) === app.namespace ||
    files.some(({ objects }) => objects.some((each) => each.namespace === app.namespace))
  );
}

/** Whether a chart is a general one, such as `charts/web-app`, that gets the app's values from another directory. */
function isGenericChart({ path, valueFiles = [] }: DeployUnit, { name }: PlainObjectName): boolean {
  return !path.includes(name) && valueFiles.some((file) => !isInside(path, file));
}
