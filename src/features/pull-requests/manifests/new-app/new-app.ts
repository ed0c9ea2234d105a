/** Plans the Flux Kustomization or Argo CD Application of a new app, in a repository where each app has its own. */

import { basename, dirname, join } from 'node:path/posix';
import { isInside } from '../../../../core/directories.ts';
import { majorityOf } from '../../../../core/majority.ts';
import { Namespace, type PlainObjectName, ResourceName } from '../../../../core/names/names.ts';
import { fillPath, PathTemplate, templatePattern } from '../../../../core/names/path-templates.ts';
import { type DeployUnit, type UnitName, unitObject } from '../../../../core/ports/deployer.ts';
import { describeUnit } from '../../../../repository/build-tool.ts';
import { kustomizationIn, pathsBuilt } from '../../../../repository/built-paths.ts';
import { inferFormatting, writeManifest } from '../../../../repository/formatting.ts';
import {
  addResource,
  localEntries,
  newKustomization,
  type TextFile,
} from '../../../../repository/kustomization.ts';
import type { Declaration, RepositoryReader, RepositorySnapshot } from '../../../../repository/manifests.ts';
import { type Survey, surveyAround } from '../../../../repository/survey.ts';
import { textOf, valueAt } from '../../../../repository/yaml.ts';
import { resourceEntry } from '../listing.ts';
import { chartFile, chartRootOf } from '../new-chart.ts';
import { otherClusterNotes } from '../other-clusters.ts';
import { withPlanned } from '../plan/planned-snapshot.ts';
import { buildDeclaration } from './declaration.ts';
import { findPeers, matchesCluster } from './peers.ts';
import { type DeclaredSibling, findSiblings, readDeclarations, type Sibling } from './siblings.ts';

export interface NewApp {
  readonly unit: DeployUnit;
  readonly declaration: Declaration;
  /** Everything that the app needs, apart from the secret's own file. */
  readonly files: readonly TextFile[];
  readonly notes: readonly string[];
}

/** Plans a unit for the new file that a template describes. Undefined if the other apps show no clear pattern. */
export async function planNewApp(
  snapshot: RepositorySnapshot,
  template: PathTemplate,
  target: PlainObjectName,
): Promise<NewApp | undefined> {
  const { repository } = snapshot;
  const file = fillPath(template, target);
  const folder = chartRootOf(dirname(file));
  // Threat: the directory holds an app that someone has disabled, and a new unit would deploy all of it.
  if ((await repository.listFolder(folder)) !== undefined) return undefined;
  const peers = findPeers(await siblingsFor(snapshot, template, target), target.namespace);
  const site = chooseSite(peers, target);
  if (site === undefined || !matchesCluster(site.model, await snapshot.units(), target.namespace))
    return undefined;
  const { path, id, model } = site;
  const built = buildDeclaration(model, peers, { id, folder, namespace: target.namespace });
  const survey = await surveyAround(snapshot, path, id, model.parent);
  if (await isTaken(snapshot, survey, site)) return undefined;
  const files = [
    { path, text: writeManifest(built.manifest, inferFormatting([model])) },
    ...(await listDeclaration(survey, site)),
    ...(await buildFiles(repository, model, file)),
  ];
  if (!(await buildsOnlyDeclaration(withPlanned(snapshot, [...files, { path: file, text: '' }]), site, file)))
    return undefined;
  const project = textOf(valueAt(built.manifest, 'spec', 'project'));
  return {
    unit: built.unit,
    declaration: { path, builtBy: model.parent.id },
    files,
    notes: [describeNewUnit(built.unit, site, project), ...(await otherClusterNotes(snapshot, path, survey))],
  };
}

/** Returns no siblings if an existing unit already builds most directories like the new one. */
async function siblingsFor(
  snapshot: RepositorySnapshot,
  template: PathTemplate,
  target: PlainObjectName,
): Promise<readonly DeclaredSibling[]> {
  const covering = await snapshot.covering(fillPath(template, target));
  const folders = chartRootOf(dirname(template));
  const siblings = await findSiblings(snapshot, folders, target.namespace);
  if (siblings.length < 2 || covering?.id.kind === 'ApplicationSet') return [];
  const built = covering === undefined ? [] : (await pathsBuilt(snapshot.repository, covering)).folders;
  const pattern = templatePattern(folders);
  const withoutUnit = built.filter(
    ({ path }) => pattern.test(path) && siblings.every(({ unit }) => unit.path !== path),
  );
  return withoutUnit.length >= siblings.length ? [] : readDeclarations(snapshot, siblings);
}

/** Where the new unit is declared. `model` is a sibling that is declared in the same way. */
interface Site {
  readonly path: string;
  readonly id: UnitName;
  readonly model: DeclaredSibling;
}

/** Returns the file and the name that most siblings would have, if they were the new app. */
function chooseSite(siblings: readonly DeclaredSibling[], target: PlainObjectName): Site | undefined {
  const sites = siblings.map((each) => siteLike(each, target));
  const keys = sites.map((site) => JSON.stringify([site?.path, site?.id]));
  const own = keys.filter((_, at) => siblings[at]?.namespace === target.namespace);
  const usual = majorityOf(own.length > 1 ? own : keys);
  return usual === undefined ? undefined : sites[keys.indexOf(usual)];
}

function siteLike(model: DeclaredSibling, target: PlainObjectName): Site | undefined {
  const { id } = model.unit;
  const template = PathTemplate.safeParse(generalise(model.path, model)).data;
  const name = ResourceName.safeParse(fillPath(generaliseName(id.name, model) as PathTemplate, target)).data;
  const namespace = Namespace.parse(id.namespace === model.namespace ? target.namespace : id.namespace);
  // Both deployers put the name in a label, which is limited to 63 characters.
  if (template === undefined || name === undefined || name.length > 63) return undefined;
  return { path: fillPath(template, target), id: { ...id, namespace, name }, model };
}

/** Turns `apps/media/plex/plex.yaml` into `apps/{namespace}/{app}/{app}.yaml`. */
function generalise(path: string, { app, namespace }: Sibling): string {
  const folders = dirname(path).split('/');
  const appAt = folders.lastIndexOf(app);
  const named = folders.map((each) => (each === namespace ? '{namespace}' : each));
  return join(
    ...(appAt < 0 ? named : named.with(appAt, '{app}')),
    generaliseName(basename(path), { app, namespace }),
  );
}

function generaliseName(name: string, { app, namespace = app }: Pick<Sibling, 'app' | 'namespace'>): string {
  const qualified = `${namespace}-${app}`;
  return name.includes(qualified) ? name.replace(qualified, '{namespace}-{app}') : name.replace(app, '{app}');
}

/** Threat: the new unit replaces one with the same name, which then deletes everything that it had deployed. */
async function isTaken(
  snapshot: RepositorySnapshot,
  { files }: Survey,
  { path, id }: Site,
): Promise<boolean> {
  const { kind, name } = unitObject(id);
  return (
    files.some(({ objects }) => objects.some((each) => each.kind === kind && each.name === name)) ||
    (await snapshot.hasUnit(id)) ||
    (await snapshot.repository.readFile(path)) !== undefined
  );
}

/** Lists the declaration in the nearest kustomization file, through one of its own if the model has one too. */
async function listDeclaration(
  { repository, kustomization, folder }: Survey,
  { path, model }: Site,
): Promise<readonly TextFile[]> {
  const isNewFolder = (await repository.listFolder(folder)) === undefined;
  const own = isNewFolder && folder !== '.' ? await listLike(repository, dirname(model.path), path) : [];
  if (kustomization === undefined) return own;
  const entry = resourceEntry(kustomization, own.length === 0 ? path : folder);
  return [...own, { path: kustomization.path, text: addResource(kustomization, entry) }];
}

/** Returns the Chart.yaml or the kustomization file of the new directory, if it needs one. */
async function buildFiles(
  repository: RepositoryReader,
  { unit }: Sibling,
  file: string,
): Promise<readonly TextFile[]> {
  const root = chartRootOf(dirname(file));
  return root === dirname(file) ? listLike(repository, unit.path, file) : [chartFile(root)];
}

/** Returns a kustomization file that lists one file next to it, if the model directory has a kustomization file. */
async function listLike(
  repository: RepositoryReader,
  modelFolder: string,
  file: string,
): Promise<readonly TextFile[]> {
  const model = await kustomizationIn(repository, modelFolder);
  if (model === undefined) return [];
  const prefix = localEntries(model, 'resources').some((each) => each.startsWith('./')) ? './' : '';
  const list = newKustomization([`${prefix}${basename(file)}`]);
  return [
    { path: join(dirname(file), basename(model.path)), text: writeManifest(list, inferFormatting([model])) },
  ];
}

/** Whether the parent would create the unit once, in the expected namespace, and only that unit would apply the file. */
async function buildsOnlyDeclaration(
  planned: RepositorySnapshot,
  { path, id, model: { parent, manifest } }: Site,
  file: string,
): Promise<boolean> {
  const { files } = await pathsBuilt(planned.repository, parent);
  const written =
    valueAt(manifest, 'metadata', 'namespace') === undefined ? parent.defaultNamespace : id.namespace;
  const namespaces = files.filter((each) => each.path === path).map(({ namespace = written }) => namespace);
  const above = await pathsBuilt(planned.repository, (await planned.covering(file)) ?? parent);
  return (
    namespaces.join() === id.namespace &&
    !isInside(dirname(file), path) &&
    [...files, ...above.files].every((each) => each.path !== file)
  );
}

function describeNewUnit(unit: DeployUnit, { path, model }: Site, project: string): string {
  const { createsNamespace, defaultNamespace } = unit;
  const isUntried = !['', 'default'].includes(project) && model.namespace !== defaultNamespace;
  return [
    `This is a new app, so ${path} adds the ${describeUnit(unit)} for ${unit.path}.`,
    // Argo CD would create a misspelled namespace too.
    ...(createsNamespace === true
      ? [`It will create the namespace ${defaultNamespace} if it doesn’t exist.`]
      : []),
    ...(isUntried ? [`Check that its AppProject allows the namespace ${defaultNamespace}.`] : []),
  ].join(' ');
}
