/** Finds the places from which Flux would install the bot. */

import { basename, dirname, join } from 'node:path/posix';
import { isDeepStrictEqual } from 'node:util';
import { mostCommon } from '../../../core/majority.ts';
import type { Namespace } from '../../../core/names/names.ts';
import { type DeployUnit, deployerOf } from '../../../core/ports/deployer.ts';
import { cleanPath } from '../../../repository/built-paths.ts';
import { inferFormatting, writeManifest } from '../../../repository/formatting.ts';
import { kustomizationNames, localEntries } from '../../../repository/kustomization.ts';
import { isRecord, type PlainMap, valueAt } from '../../../repository/yaml.ts';
import { isSharedNamespace, releaseName } from '../../../setup/release.ts';
import type { Release } from '../chart-source.ts';
import {
  type BuiltObject,
  declaredPath,
  isFluxUnit,
  isUnder,
  isWorkload,
  objectsInFile,
} from '../site/applied.ts';
import { appDirectoryPattern, declarationPattern, fillPattern } from '../site/path-patterns.ts';
import { type PlannedChange, ranks, type Site, type SiteContext, type SitePlan } from '../site/site.ts';
import { type ClassifiedUnit, isInfrastructure } from '../site/unit-roles.ts';
import {
  type AppFile,
  type AppLayout,
  appDirectoryOf,
  perAppLayout,
  readAppFiles,
  sharedLayout,
} from './layout.ts';
import { listAbove, newKustomization, type PlanOptions, planFiles, planFolder } from './plan.ts';

export const fluxValuesKeys = ['spec', 'values', 'config'];

export const fluxDeploySteps = ['Commit and push. Flux will install the bot at its next reconciliation.'];

interface Search extends SiteContext {
  readonly namespace: Namespace;
  readonly applied: readonly DeployUnit[];
  readonly manifests: readonly AppFile[];
  /** Every Flux Kustomization in the repository, including those of other clusters. */
  readonly declarations: readonly BuiltObject[];
}

function startSearch(context: SiteContext, namespace: Namespace): Search {
  const units = context.units.filter(({ unit }) => deployerOf(unit.id) === 'Flux');
  const { files } = context.checkout;
  const applied = units.map(({ unit }) => unit);
  const manifests = readAppFiles(files, applied);
  const declarations = [...files]
    .filter(([, text]) => text.includes('kustomize.toolkit.fluxcd.io/'))
    .flatMap(([path, text]) => objectsInFile({ path, text }).filter(isFluxUnit));
  return { ...context, units, namespace, applied, manifests, declarations };
}

/** Lists the candidate places for the bot's directory. The caller must still check each one with `findSiteProblem`. */
export function findFluxSites(context: SiteContext, namespace: Namespace): readonly Site[] {
  const search = startSearch(context, namespace);
  const hosts = search.units.filter((each) => each.role !== 'app' && !isRestricted(search, each));
  const perApp = perAppLayout(search.manifests, search.applied);
  const host = hosts.find(({ unit }) => unit === perApp?.covering);
  return [
    ...(perApp === undefined || host === undefined
      ? []
      : [
          {
            ...layoutSite(search, withParentDecryption(search, perApp, host.unit)),
            rank: rankOf(search, host, perApp.root, ranks.namespaceAndApp),
          },
        ]),
    ...hosts.flatMap((parent) => ownUnitSites(search, parent)),
    ...hosts.map((each) => directSite(search, each)),
  ];
}

function declarationsOf({ declarations }: Search, unit: DeployUnit): readonly BuiltObject[] {
  return declarations.filter((each) => each.name === unit.id.name && declaredPath(each) === unit.path);
}

/** Only a Flux Kustomization in the parent's namespace can use this, because `secretRef` has no namespace. */
function parentDecryption(search: Search, parent: DeployUnit): PlainMap | undefined {
  if (search.ignoresParentDecryption === true || parent.decrypts !== true) return undefined;
  const all = declarationsOf(search, parent).map(({ plain }) => valueAt(plain, 'spec', 'decryption'));
  const [first] = all;
  // Another cluster may declare the same Kustomization with another key.
  return isRecord(first) && all.every((each) => isDeepStrictEqual(each, first)) ? first : undefined;
}

function withParentDecryption(search: Search, layout: AppLayout, parent: DeployUnit): AppLayout {
  const { namespace } = parent.id;
  const apps = search.applied.filter((each) => each !== parent && isUnder(each.path, layout.root));
  // Apps in the directory of that namespace don't show where the Kustomization of another namespace would be.
  const isBesideParent =
    apps.every(({ id }) => id.namespace === namespace) &&
    apps.some(({ path }) => !isUnder(path, join(layout.root, namespace)));
  return isBesideParent
    ? { ...layout, decryption: layout.decryption ?? parentDecryption(search, parent) }
    : layout;
}

/**
 * Guesses the bot's directory from the repository alone. Used if the cluster doesn't show which directories Flux
 * applies from this repository.
 */
export function guessFluxSite(context: SiteContext, namespace: Namespace): Site {
  const search = startSearch({ ...context, units: [] }, namespace);
  const perApp = perAppLayout(search.manifests, []);
  const isUsual = perApp !== undefined && /^app(?:lication)?s$/.test(basename(perApp.root));
  return layoutSite(search, isUsual ? perApp : sharedLayout(search.manifests, undefined));
}

/**
 * Whether a Flux Kustomization deploys to another cluster (`kubeConfig`), or with a tenant's permissions
 * (`serviceAccountName`). Such a Kustomization can't install the bot in this cluster.
 */
function isRestricted(search: Search, { unit }: ClassifiedUnit): boolean {
  return declarationsOf(search, unit).some(
    (each) =>
      valueAt(each.plain, 'spec', 'kubeConfig') !== undefined ||
      ![undefined, 'kustomize-controller'].includes(
        valueAt(each.plain, 'spec', 'serviceAccountName') as string,
      ),
  );
}

/**
 * Whether other clusters appear to build this Flux Kustomization's directory too. Threat: if the bot were added
 * there, each of those clusters would run a copy with this cluster's configuration.
 */
function isSharedWithOtherClusters(
  { checkout, units, declarations }: Search,
  { unit }: ClassifiedUnit,
): boolean {
  const isBuiltHere = (folder: string): boolean =>
    units.some(({ folders }) => folders.some(({ path }) => path === folder));
  const declaring = new Set(
    declarations
      .filter((each) => declaredPath(each) === unit.path)
      .map(({ path }) => cleanPath(dirname(path))),
  );
  if (declaring.size > 1 && ![...declaring].every(isBuiltHere)) return true;
  return [...checkout.files].some(
    ([path, text]) =>
      kustomizationNames.includes(basename(path)) &&
      !isBuiltHere(cleanPath(dirname(path))) &&
      localEntries({ path, text }, 'resources').some(
        (entry) => cleanPath(join(dirname(path), entry)) === unit.path,
      ),
  );
}

function rankOf(search: Search, host: ClassifiedUnit, folder: string, best: Site['rank']): Site['rank'] {
  const isDoubtful =
    (best !== ranks.entryPoint && isInfrastructure(folder)) || isSharedWithOtherClusters(search, host);
  return isDoubtful ? ranks.doubtful : best;
}

/**
 * Returns the site in which an existing Flux Kustomization (`host`) builds the bot's directory, so that the bot needs
 * none of its own.
 */
function directSite(search: Search, host: ClassifiedUnit): Site {
  const site = layoutSite(search, sharedLayout(search.manifests, host.unit));
  const apps = host.objects.filter((each) => isWorkload(each) && each.namespace !== 'flux-system').length;
  if (host.role === 'collection' || apps > 0)
    return { ...site, apps, rank: rankOf(search, host, host.unit.path, ranks.withApps) };
  const isDeclared = search.units.some(
    (other) =>
      other !== host &&
      other.objects.some((each) => isFluxUnit(each) && declaredPath(each) === host.unit.path),
  );
  return {
    ...site,
    rank: isDeclared ? ranks.doubtful : rankOf(search, host, host.unit.path, ranks.entryPoint),
    appDirectory: appDirectoryPattern(search.units) ?? site.appDirectory,
  };
}

/**
 * Returns the site that follows the layout of the other apps, normally `ROOT/NAMESPACE/chatelaine`. If apps have no
 * directories of their own, the bot's files go directly in `ROOT/NAMESPACE`, unless that directory already exists.
 */
function layoutSite(search: Search, layout: AppLayout): Site {
  const { checkout, namespace } = search;
  const own = join(layout.root, namespace);
  const isWhole = !layout.hasAppFolders && ![...checkout.files.keys()].some((path) => isUnder(path, own));
  const folder = join(own, isWhole ? '' : releaseName, layout.each?.folder ?? '');
  return {
    ...siteAt(search, folder, layout.decryption !== undefined),
    unit: layout.covering,
    appDirectory: appDirectoryOf(layout),
    plan: (release) => planAt(folder, planFiles(planOptions(search, { layout, folder }, release))),
  };
}

function siteAt({ namespace }: Search, folder: string, decrypts: boolean) {
  const sopsFolder = decrypts ? folder : undefined;
  return { deployer: 'Flux', path: folder, namespace, rank: ranks.doubtful, apps: 0, sopsFolder } as const;
}

function planAt(folder: string, changes: readonly PlannedChange[]): SitePlan {
  const values = { path: join(folder, 'helmrelease.yaml'), keys: fluxValuesKeys };
  return { changes, values, deploySteps: fluxDeploySteps };
}

function planOptions(
  { checkout, survey, units, namespace }: Search,
  { layout, folder }: { readonly layout: AppLayout; readonly folder: string },
  release: Release,
): PlanOptions {
  const isDefined = units.some(({ objects }) =>
    objects.some(({ kind, name }) => kind === 'Namespace' && name === namespace),
  );
  const isShared = isSharedNamespace(survey, namespace);
  return {
    ...release,
    checkout,
    layout,
    location: { namespace, folder },
    hasNamespace: isDefined || isShared,
  };
}

/** An app with its own Flux Kustomization, whose manifest (`declaration`) is applied by a parent Kustomization. */
interface Child {
  readonly declaration: BuiltObject;
  readonly app: ClassifiedUnit;
}

/**
 * Returns the sites in which the bot gets its own Flux Kustomization, applied by `parent`. There is one for each
 * directory pattern among the apps whose Kustomizations `parent` already applies.
 */
function ownUnitSites(search: Search, parent: ClassifiedUnit): readonly Site[] {
  const children = parent.objects.filter(isFluxUnit).flatMap((declaration): readonly Child[] => {
    const app = search.units.find(
      ({ unit }) => unit.id.name === declaration.name && unit.path === declaredPath(declaration),
    );
    // Only use an app as a model if its Kustomization is in the parent's namespace. A Kustomization in the bot's own
    // namespace couldn't be applied, because that namespace doesn't exist yet.
    const isUsable =
      app?.pattern !== undefined &&
      declaration.namespace === parent.unit.id.namespace &&
      !isInsideApp(search, app.pattern);
    return isUsable && !isRestricted(search, app) ? [{ declaration, app }] : [];
  });
  return [...Map.groupBy(children, ({ app }) => app.pattern ?? '')].map(([pattern, siblings]) => {
    const folder = fillPattern(pattern, search.namespace);
    const model = siblings.reduce((best, each) => (best.app.unit.decrypts === true ? best : each));
    const layout = sharedLayout(search.manifests, parent.unit);
    const path = declarationPath(search, parent, siblings);
    const hasModel = model.app.unit.decrypts === true;
    const decryption = hasModel ? undefined : parentDecryption(search, parent.unit);
    return {
      ...siteAt(search, folder, hasModel || decryption !== undefined),
      unit: parent.unit,
      rank: siblings.length > 1 ? rankOf(search, parent, folder, ranks.withApps) : ranks.doubtful,
      apps: siblings.length,
      appDirectory: pattern,
      plan(release) {
        const options = planOptions(search, { layout, folder }, release);
        const own = ownUnit(search, model, { path, folder, decryption });
        return planAt(folder, [
          ...planFolder(options, !options.hasNamespace),
          own,
          ...listOwnUnit(options, path),
        ]);
      },
    };
  });
}

/**
 * Whether a directory pattern lies inside one app's directory, like `apps/cert-manager/{app}`. It then describes the
 * parts of that app, and isn't a pattern for other apps.
 */
function isInsideApp({ units }: Search, pattern: string): boolean {
  const folders = pattern.slice(0, pattern.indexOf('{')).split('/');
  return units.some(({ objects }) => objects.some((each) => isWorkload(each) && folders.includes(each.name)));
}

function declarationPath(
  { namespace }: Search,
  { unit }: ClassifiedUnit,
  siblings: readonly Child[],
): string {
  const patterns = siblings
    .map(({ declaration, app }) => declarationPattern(declaration, app.objects.find(isWorkload)?.namespace))
    .filter((pattern) => isUnder(pattern, unit.path));
  return fillPattern(mostCommon(patterns) ?? join(unit.path, '{app}.yaml'), namespace);
}

function ownUnit(
  { checkout }: Search,
  { declaration }: Child,
  {
    path,
    folder,
    decryption,
  }: { readonly path: string; readonly folder: string; readonly decryption: PlainMap | undefined },
): PlannedChange {
  const copied = (key: string): unknown => valueAt(declaration.plain, 'spec', key);
  const manifest = {
    apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
    kind: 'Kustomization',
    metadata: { name: releaseName, namespace: declaration.namespace },
    spec: {
      interval: copied('interval') ?? '1h',
      path: `./${folder}`,
      prune: true,
      sourceRef: copied('sourceRef'),
      serviceAccountName: copied('serviceAccountName'),
      decryption: decryption ?? copied('decryption'),
    },
  };
  const style = inferFormatting([
    { path: declaration.path, text: checkout.files.get(declaration.path) ?? '' },
  ]);
  return { path, text: writeManifest(manifest, style), why: 'the Flux Kustomization that deploys the bot' };
}

/**
 * Returns the changes that make the parent apply the bot's Flux Kustomization, whose file is at `path`. A new
 * directory for that file gets a kustomization file that lists nothing else. Otherwise the parent would also apply
 * the bot's manifests, if they are in a subdirectory.
 */
function listOwnUnit({ checkout, layout, location }: PlanOptions, path: string): readonly PlannedChange[] {
  const folder = cleanPath(dirname(path));
  const isNew = ![...checkout.files.keys()].some((each) => isUnder(each, folder));
  if (!isNew || folder === location.folder) return listAbove(checkout, path, layout.root);
  return [
    newKustomization(layout, folder, { names: [basename(path)] }),
    ...listAbove(checkout, folder, layout.root),
  ];
}
