/** Checks that Flux or Argo CD would apply the bot's files, by simulating its build with the planned changes added. */

import { basename, dirname } from 'node:path/posix';
import { Namespace } from '../../../core/names/names.ts';
import type { DeployUnit } from '../../../core/ports/deployer.ts';
import { describeUnit } from '../../../repository/build-tool.ts';
import { kustomizationNames } from '../../../repository/kustomization.ts';
import { plainDocuments, valueAt } from '../../../repository/yaml.ts';
import { releaseName } from '../../../setup/release.ts';
import type { NewFile } from '../checkout.ts';
import {
  type BuiltObject,
  type BuiltUnit,
  buildUnits,
  declaredPath,
  type Files,
  isBotFluxUnit,
  isFluxUnit,
  isUnder,
  kustomizationsAbove,
  objectsInFile,
} from './applied.ts';
import type { Site, SiteContext, SitePlan } from './site.ts';

/**
 * Returns the reason why the plan wouldn't install the bot, as a sentence without its full stop. Undefined if the
 * plan would work.
 */
export async function findSiteProblem(
  context: SiteContext,
  site: Site,
  { changes, values }: SitePlan,
): Promise<string | undefined> {
  const { files: before } = context.checkout;
  const added = changes.filter(({ path }) => !before.has(path));
  const intruding = findIntrusion(context, site, added);
  if (intruding !== undefined || site.isManual) return intruding;
  if (site.unit === undefined) return `nothing in this cluster appears to deploy ${site.path}`;
  const files = new Map([...before, ...changes.map(({ path, text }) => [path, text] as const)]);
  if (values.keys[0] === releaseName)
    return site.unit.path === dirname(values.path) ? undefined : `nothing builds ${site.path} as a chart`;
  const built = await buildWithDeclared(files, site.unit);
  const paths = [values.path, ...added.filter(({ text }) => /^kind:/m.test(text)).map(({ path }) => path)];
  const problems = paths
    .filter((path) => !kustomizationNames.includes(basename(path)))
    .map((path) => findFileProblem(files, built, { path, site }));
  return problems.find((each) => each !== undefined) ?? findDropped(context, built);
}

/**
 * Works out which files a Flux Kustomization or Argo CD Application applies. If they define the bot's own Flux
 * Kustomization, the result has a second entry for that one.
 */
export async function buildWithDeclared(files: Files, unit: DeployUnit): Promise<readonly BuiltUnit[]> {
  const built = await buildUnits(files, [unit]);
  const declared = built
    .flatMap(({ objects }) => objects)
    .filter((object) => isBotFluxUnit(object) && declaredPath(object) !== unit.path)
    .map((object) => declaredUnit(object, unit));
  return [...built, ...(await buildUnits(files, declared))];
}

function declaredUnit(object: BuiltObject, { id }: DeployUnit): DeployUnit {
  const spec = valueAt(object.plain, 'spec');
  return {
    id: { namespace: Namespace.safeParse(object.namespace).data ?? id.namespace, name: releaseName },
    path: declaredPath(object),
    targetNamespace: Namespace.safeParse(valueAt(spec, 'targetNamespace')).data,
    decrypts: valueAt(spec, 'decryption', 'provider') === 'sops',
  };
}

function findIntrusion({ units }: SiteContext, site: Site, added: readonly NewFile[]): string | undefined {
  const parent = units.find(({ unit, role }) => unit === site.unit && role === 'parent')?.unit.path;
  // The bot's files must not go in another app's directory, with two exceptions. An app that is deployed from the
  // repository root doesn't own the whole repository. Nor does an app own a subdirectory from which a parent
  // Application deploys other apps: the Argo CD installation in `argocd` doesn't own `argocd/apps`.
  const owns = (home: string, path: string): boolean =>
    home !== '' &&
    isUnder(path, home) &&
    !(parent !== undefined && parent.startsWith(`${home}/`) && isUnder(path, parent));
  const owner = units.find(
    ({ home = '', unit }) => unit.id.name !== releaseName && added.some(({ path }) => owns(home, path)),
  );
  return owner && `${owner.home} belongs to the ${describeUnit(owner.unit)}`;
}

function findFileProblem(
  files: Files,
  built: readonly BuiltUnit[],
  { path, site }: { readonly path: string; readonly site: Site },
): string | undefined {
  const builder = built.findLast((each) => each.files.some((file) => file.path === path));
  if (builder === undefined) return `the ${describeUnit(site.unit as DeployUnit)} doesn’t pick up ${path}`;
  const renaming = kustomizationsAbove(files, path, builder.unit.path).find(({ text }) =>
    ['namePrefix', 'nameSuffix'].some((key) => valueAt(plainDocuments(text)?.[0], key) !== undefined),
  );
  if (renaming !== undefined) return `${renaming.path} renames its resources`;
  const forced = builder.files.find((file) => file.path === path)?.namespace;
  const [object] = objectsInFile({ path, text: files.get(path) ?? '' });
  const wanted = requiredNamespace(object, site);
  return forced === undefined || wanted === undefined || forced === wanted
    ? undefined
    : `the ${describeUnit(builder.unit)} moves ${path} to the namespace ${forced}`;
}

/**
 * Returns the namespace that one of the bot's objects must end up in. Undefined for a Flux Kustomization, which works
 * in any namespace. An Application must stay in the namespace that Argo CD watches.
 */
function requiredNamespace(object: BuiltObject | undefined, site: Site): string | undefined {
  if (object !== undefined && isFluxUnit(object)) return undefined;
  return object?.kind === 'Application' ? object.namespace : site.namespace;
}

/**
 * Reports a file that is applied now, but wouldn't be after the change. Threat: a new kustomization file excludes the
 * manifests that it doesn't list, and Flux or Argo CD then prunes their objects.
 */
function findDropped({ units }: SiteContext, [after]: readonly BuiltUnit[]): string | undefined {
  const before = units.find(({ unit }) => unit === after?.unit);
  const kept = new Set(after?.files.map(({ path }) => path));
  const dropped = before?.files.find(({ path }) => !kept.has(path));
  return dropped && `adding the bot’s manifests would drop ${dropped.path} from the build`;
}
