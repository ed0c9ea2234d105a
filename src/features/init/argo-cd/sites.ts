/** Finds the places from which Argo CD would install the bot. */

import { basename, join } from 'node:path/posix';
import { matchesSegments } from '../../../core/directory-filter.ts';
import { mostCommon } from '../../../core/majority.ts';
import type { Namespace, PlainObjectName } from '../../../core/names/names.ts';
import { type DeployUnit, deployerOf } from '../../../core/ports/deployer.ts';
import type { ArgoApplication, DirectoryGenerator } from '../../../core/ports/survey.ts';
import { inferFormatting, writeManifest } from '../../../repository/formatting.ts';
import { escapeForHelm } from '../../../repository/helm-chart.ts';
import type { TextFile } from '../../../repository/kustomization.ts';
import { textOf, valueAt } from '../../../repository/yaml.ts';
import { isSharedNamespace, releaseName } from '../../../setup/release.ts';
import type { Release } from '../chart-source.ts';
import { listAbove, newKustomization } from '../flux/plan.ts';
import { foldersAbove, isApplication, isUnder, isWorkload, objectsOfKind } from '../site/applied.ts';
import { appDirectoryPattern, declarationPattern, fillPattern } from '../site/path-patterns.ts';
import { ranks, type Site, type SiteContext, type SitePlan } from '../site/site.ts';
import { type ClassifiedUnit, isInfrastructure } from '../site/unit-roles.ts';
import {
  type ApplicationSettings,
  applicationManifest,
  applicationSource,
  applicationValuesKeys,
  argoDeploySteps,
  canBeDependency,
  wrapperChart,
} from './application.ts';
import { projectBlockers } from './project.ts';

interface Search extends SiteContext {
  readonly namespace: Namespace;
  readonly applications: readonly ArgoApplication[];
}

function startSearch(context: SiteContext, namespace: Namespace): Search {
  const units = context.units.filter(({ unit }) => deployerOf(unit.id) === 'Argo CD');
  return { ...context, units, namespace, applications: context.survey.argoCd?.applications ?? [] };
}

/**
 * Lists the candidate places for the bot's files: under each Application that deploys several apps, and in a
 * directory that an ApplicationSet would pick up. The caller must still check each one with `findSiteProblem`.
 */
export function findArgoSites(context: SiteContext, namespace: Namespace): readonly Site[] {
  const search = startSearch(context, namespace);
  const hosts = search.units.filter(({ role, tool }) => role !== 'app' && tool !== 'plugin');
  return [
    ...hosts.map((host) => parentSite(search, host)),
    ...(context.survey.argoCd?.generators ?? []).flatMap(
      (generator) => generatedSite(search, generator) ?? [],
    ),
  ];
}

/**
 * Returns the fallback for when Argo CD wouldn't pick up a new Application from Git. The Application's file goes next
 * to those of other Applications, or else in the repository root, and the user applies it with kubectl.
 */
export function manualArgoSite(context: SiteContext, namespace: Namespace): Site {
  const search = startSearch(context, namespace);
  // An Application that the cluster doesn't have may be in a directory for disabled ones.
  const isInUse = ({ name }: { readonly name: string }): boolean =>
    search.applications.length === 0 || search.applications.some((each) => each.name === name);
  const others = objectsOfKind(context.checkout.files, 'Application').filter(isApplication).filter(isInUse);
  const patterns = others
    .map((each) => declarationPattern(each, undefined))
    .filter(
      (pattern) =>
        !/(?:^|\/)templates\//.test(pattern) &&
        !context.units.some(
          ({ home, unit }) => (home ?? unit.path) !== '' && isUnder(pattern, home ?? unit.path),
        ),
    );
  const pattern = mostCommon(patterns);
  const isTypical = patterns.filter((each) => each === pattern).length > 1;
  const path = fillPattern(pattern !== undefined && isTypical ? pattern : '{app}.yaml', namespace);
  return {
    ...siteAt(search, path),
    isManual: true,
    plan(release) {
      const { isAutomated, ...plan } = planApplication(search, release, {
        path,
        siblings: search.applications,
      });
      return { ...plan, deploySteps: argoDeploySteps({ manualPath: path, isAutomated }) };
    },
  };
}

function siteAt({ namespace, units }: Search, path: string) {
  const appDirectory = appDirectoryPattern(units);
  return { deployer: 'Argo CD', path, namespace, rank: ranks.doubtful, apps: 0, appDirectory } as const;
}

function applicationNamed(
  { applications }: Search,
  { namespace, name }: PlainObjectName,
): ArgoApplication | undefined {
  return applications.find((each) => each.namespace === namespace && each.name === name);
}

/**
 * Returns the site for the "app of apps" pattern, in which an existing Application (`host`) applies the bot's
 * Application.
 */
function parentSite(search: Search, host: ClassifiedUnit): Site {
  const { checkout, applications } = search;
  const parent = applicationNamed(search, host.unit.id);
  const children = applications.filter((each) => each !== parent && parent?.children.includes(each.name));
  const path = fillPattern(applicationPattern(host), search.namespace);
  const neighbours = host.objects
    .filter(isApplication)
    .map((each) => ({ path: each.path, text: checkout.files.get(each.path) ?? '' }));
  const isForApps = children.length > 0 && !host.objects.some(isWorkload);
  return {
    ...siteAt(search, path),
    unit: host.unit,
    apps: children.length,
    rank: isForApps && !isInfrastructure(path) ? ranks.withApps : ranks.doubtful,
    plan(release) {
      const siblings = children.length > 0 ? children : [parent].filter((each) => each !== undefined);
      const { changes, isAutomated, ...plan } = planApplication(search, release, {
        path,
        siblings,
        neighbours,
      });
      return {
        ...plan,
        changes:
          host.tool === 'helm'
            ? changes.map((change) => ({ ...change, text: escapeForHelm(change.text) }))
            : [...changes, ...(host.tool === 'kustomize' ? listAbove(checkout, path, host.unit.path) : [])],
        deploySteps: argoDeploySteps({ isAutomated: isAutomated && parent?.isAutomated === true }),
      };
    },
  };
}

/**
 * Returns the path pattern for a new Application's file, modelled on the Applications that the parent already
 * applies. Files outside the parent's own path are ignored, because they may be in a base that other clusters share.
 */
function applicationPattern({ unit, tool, objects }: ClassifiedUnit): string {
  const patterns = objects
    .filter((each) => isApplication(each) && each.name !== unit.id.name)
    .map((each) => declarationPattern(each, textOf(valueAt(each.plain, 'spec', 'destination', 'namespace'))))
    .filter((pattern) => isUnder(pattern, unit.path));
  const forApps = patterns.filter((each) => !isInfrastructure(each));
  return (
    mostCommon(forApps.length > 1 ? forApps : patterns) ??
    join(unit.path, tool === 'helm' ? 'templates' : '', '{app}.yaml')
  );
}

interface NewApplication {
  readonly path: string;
  readonly name?: string;
  /** The Applications whose namespace, project and sync policy the new one follows. */
  readonly siblings: readonly Pick<ArgoApplication, 'namespace' | 'project' | 'isAutomated'>[];
  readonly neighbours?: readonly TextFile[];
}

function planApplication(
  { survey, namespace }: Search,
  release: Release,
  { path, name = releaseName, siblings, neighbours = [] }: NewApplication,
): Omit<SitePlan, 'deploySteps'> & Pick<ApplicationSettings, 'isAutomated'> {
  const projects = survey.argoCd?.projects ?? [];
  const needs = { url: applicationSource(release.chart).repoURL, namespace, installsChart: true };
  const used = siblings.map((each) => each.project).filter((each) => !each.includes('{{'));
  const permitting = used.filter((each) => projectBlockers(projects, each, needs).length === 0);
  const namespaces = [...siblings, ...projects.slice(0, 1)].map((each) => each.namespace);
  const settings: ApplicationSettings = {
    name,
    argoNamespace: mostCommon(namespaces) ?? 'argocd',
    project: mostCommon(permitting.length > 0 ? permitting : used) ?? 'default',
    isAutomated: siblings.filter((each) => each.isAutomated).length >= siblings.length / 2,
    namespace,
    isNamespaceShared: isSharedNamespace(survey, namespace),
  };
  const text = writeManifest(applicationManifest(release, settings), inferFormatting(neighbours));
  return {
    changes: [{ path, text, why: 'the Application with the bot’s configuration' }],
    values: { path, keys: applicationValuesKeys },
    blockers: projectBlockers(projects, settings.project, needs),
    isAutomated: settings.isAutomated,
  };
}

/**
 * Returns the site for a new directory from which an ApplicationSet would generate an Application. Undefined if it
 * wouldn't generate one, or would build the directory with a plugin.
 */
function generatedSite(search: Search, generator: DirectoryGenerator): Site | undefined {
  const { set, deploysElsewhere } = generator;
  const siblings = search.units.filter(
    ({ unit }) => applicationNamed(search, unit.id)?.generatedBy === set.name,
  );
  const folder = generatedFolder(search, generator, siblings);
  const unit = predictUnit(search, generator, folder, siblings);
  if (unit === undefined || unit.tool === 'plugin') return undefined;
  return {
    ...siteAt(search, unit.path),
    unit,
    apps: siblings.length,
    // The ApplicationSet deploys any new directory that matches its pattern. If no existing app shows a pattern, the
    // bot's own path therefore serves as the pattern for other apps.
    appDirectory: appDirectoryPattern(siblings) ?? unit.path.replace(releaseName, '{app}'),
    rank: deploysElsewhere || isInfrastructure(unit.path) ? ranks.doubtful : ranks.withApps,
    plan: (release) => planGenerated(search, release, { generator, unit }),
  };
}

/**
 * Returns the bot's directory, by filling in the wildcards of the generator's pattern. The last wildcard becomes the
 * bot's name. An earlier one becomes the most common name that other apps have in that position. If they have their
 * own namespace there, or if there are no other apps, it becomes the bot's namespace.
 */
function generatedFolder(
  { namespace }: Search,
  { pattern }: DirectoryGenerator,
  siblings: readonly ClassifiedUnit[],
): string {
  const segments = pattern.split('/');
  const last = segments.findLastIndex((segment) => segment.includes('*'));
  const filled = segments.map((segment, index) => {
    if (index === last) return segment.replace(/\*+/, releaseName);
    if (!segment.includes('*')) return segment;
    const seen = siblings.map(({ unit }) => {
      const name = unit.path.split('/')[index] ?? '';
      return name === unit.defaultNamespace ? namespace : name;
    });
    return mostCommon(seen) ?? namespace;
  });
  return filled.join('/');
}

/**
 * Predicts the Application that the ApplicationSet would generate for `folder`, or returns undefined if there would
 * be none. The set's template may point to a subdirectory of `folder`, such as an overlay, which is inferred from the
 * existing Applications.
 */
function predictUnit(
  { survey, source }: Search,
  { set, pattern }: DirectoryGenerator,
  folder: string,
  siblings: readonly ClassifiedUnit[],
): DeployUnit | undefined {
  const suffixes = siblings.flatMap(({ unit: { path } }) => {
    const generated = [path, ...foldersAbove(path)].find((each) => matchesSegments(pattern, each));
    return generated === undefined ? [] : path.slice(generated.length);
  });
  const path = `${folder}${mostCommon(suffixes) ?? ''}`;
  if (source === undefined || !folder.includes(releaseName)) return undefined;
  const coverage = survey.argoCd?.deployments.coverageOf({ ...source, path: join(path, 'Chart.yaml') });
  if (coverage?.state !== 'covered') return undefined;
  const { id, path: built } = coverage.unit;
  return id.kind === 'ApplicationSet' && id.name === set.name && built === path ? coverage.unit : undefined;
}

/**
 * Plans the files in a directory from which an ApplicationSet generates an Application. If that Application can
 * install a chart in the bot's namespace, the directory gets a wrapper chart. Otherwise it gets the manifest of a
 * second Application, which installs the chart and needs a different name from the generated one.
 */
function planGenerated(
  search: Search,
  release: Release,
  { generator, unit }: { readonly generator: DirectoryGenerator; readonly unit: DeployUnit },
): SitePlan {
  const { namespace, survey } = search;
  const { set, project, isAutomated } = generator;
  const projects = survey.argoCd?.projects ?? [];
  const deploySteps = argoDeploySteps({ isAutomated });
  const buildsChart = unit.tool === 'auto' || unit.tool === 'helm';
  if (buildsChart && canBeDependency(release.chart) && unit.defaultNamespace === namespace) {
    return {
      changes: [...wrapperChart(unit.path, release, namespace), ...emptyValueFiles(search, unit)],
      values: { path: join(unit.path, 'values.yaml'), keys: [releaseName, 'config'] },
      deploySteps,
      blockers: projectBlockers(projects, project, { namespace, installsChart: true }),
    };
  }
  const path = join(unit.path, unit.tool === 'helm' ? 'templates' : '', 'application.yaml');
  const siblings = [{ namespace: set.namespace, project, isAutomated }];
  const own = planApplication(search, release, { path, name: `${releaseName}-bot`, siblings });
  return {
    changes: [...own.changes, ...buildFiles(search, unit, basename(path))],
    values: own.values,
    deploySteps,
    blockers: [
      ...(own.blockers ?? []),
      ...projectBlockers(projects, project, { namespace: set.namespace, installsChart: false }),
    ],
  };
}

/** Returns the extra files that Kustomize or Helm needs to build a directory whose only manifest is the file `name`. */
function buildFiles(search: Search, unit: DeployUnit, name: string): SitePlan['changes'] {
  if (unit.tool === 'kustomize') return [newKustomization({ files: [] }, unit.path, { names: [name] })];
  if (unit.tool !== 'helm') return [];
  const text = `apiVersion: v2\nname: ${releaseName}\nversion: 1.0.0\n`;
  const chart = { path: join(unit.path, 'Chart.yaml'), text, why: 'the ApplicationSet expects a chart' };
  return [chart, ...emptyValueFiles(search, unit, true)];
}

/**
 * Returns an empty file for each missing Helm value file that the ApplicationSet names, because Helm would fail
 * without it. The chart's own values.yaml is included only if `withDefault` is set.
 */
function emptyValueFiles(
  { checkout }: Search,
  { path, valueFiles = [] }: DeployUnit,
  withDefault = false,
): SitePlan['changes'] {
  return valueFiles
    .filter(
      (file) =>
        !checkout.files.has(file) &&
        !file.includes('{{') &&
        (withDefault || file !== join(path, 'values.yaml')),
    )
    .map((file) => ({ path: file, text: '{}\n', why: 'the ApplicationSet expects this value file' }));
}
