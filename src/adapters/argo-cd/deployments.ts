/** Answers the Deployer port's questions from Argo CD's Applications and ApplicationSets. */

import { isInside } from '../../core/directories.ts';
import { formatObjectName } from '../../core/names/names.ts';
import { isSameRepository } from '../../core/names/repository-url.ts';
import type {
  AppliedObject,
  Applier,
  DeployCoverage,
  Deployments,
  DeployUnit,
  GitBranch,
  GitLocation,
  RemoteDestination,
  UnitName,
} from '../../core/ports/deployer.ts';
import {
  appliedTwice,
  buildsDirectory,
  closestUnits,
  firstApplier,
  isAppliedSecret,
  isSameAppliedObject,
} from '../deployers/matching.ts';
import { destinationKey, localDestinations } from './destinations.ts';
import { futureUnits, type LocalObjects } from './new-directories.ts';
import type { Application, ArgoObjects } from './objects.ts';
import { tracksBranch, unitsOf } from './units.ts';

/**
 * Keeps only the Applications that deploy to this cluster. Those for other clusters may list objects with the same
 * names, which would be mistaken for objects in this cluster.
 */
export function localObjects(argo: ArgoObjects): LocalObjects {
  const isLocal = localDestinations(argo);
  const applications = argo.applications.filter(({ destination }) => isLocal(destination));
  return { applications, sets: argo.sets, isLocal };
}

/** Describes what Argo CD deploys to one cluster, by default this one. */
export function argoDeployments(argo: ArgoObjects, local: LocalObjects = localObjects(argo)): Deployments {
  const { applications } = local;
  const following = (branch: GitBranch): readonly DeployUnit[] =>
    applications.flatMap((each) => unitsOf(unitName(each), each, branch));
  const remote = argo.applications.filter(({ destination }) => !local.isLocal(destination));
  return {
    deployers: applications.length + argo.sets.length === 0 ? [] : ['Argo CD'],
    coverageOf: (location) =>
      findCoverage([...following(location), ...futureUnits(local, location)], location) ?? {
        state: 'uncovered',
        why: explainUncovered(argo, local, location),
      },
    unitsBuilding: (location) => following(location).filter((unit) => buildsDirectory(unit, location.path)),
    unitsFollowing: following,
    deployedElsewhere: (location) =>
      remote
        .filter((each) => unitsOf(unitName(each), each, location).some(({ path }) => path === location.path))
        .map((each) => `Application ${formatObjectName(each)}`),
    remotes: () => remoteDestinations(argo, remote),
    hasUnit: (unit) =>
      unit.kind === 'Application' && argo.applications.map(formatObjectName).includes(formatObjectName(unit)),
    contentsOf(unit, location) {
      const found = applications.find((each) => formatObjectName(each) === formatObjectName(unit));
      if (unit.kind !== 'Application' || found === undefined) return undefined;
      const generated = futureUnits(local, location).find(
        ({ id, path }) => id.name === found.generatedBy && path === location.path,
      );
      return { objects: found.resources, dependants: [], generatedBy: generated?.id };
    },
    followedBranch: (url) => mostFollowedBranch(applications, url),
    applierOf: (object, branch) => findApplier(applications, object, branch),
    // Argo CD finds its credentials by label, so no Application names a Secret.
    usersOfSecret: () => [],
    decryptionSecrets: () => [],
    // An Application doesn't say whether a plugin, such as KSOPS, decrypts its files.
    appliedSecrets: () =>
      applications.flatMap((each) =>
        each.resources
          .filter(isAppliedSecret)
          .map(({ namespace, name }) => ({ namespace, name, unit: { id: unitName(each) } })),
      ),
  };
}

function remoteDestinations(argo: ArgoObjects, remote: readonly Application[]): readonly RemoteDestination[] {
  return [...Map.groupBy(remote, ({ destination }) => destinationKey(destination))].map(
    ([key, applications]) => ({
      server: applications[0]?.destination.server,
      name: applications[0]?.destination.name,
      externalSecrets: applications
        .flatMap(({ resources }) => resources)
        .filter(({ kind, status }) => kind === 'ExternalSecret' && status === 'Synced'),
      deployments: argoDeployments(argo, {
        applications,
        sets: argo.sets,
        isLocal: (destination) => destinationKey(destination) === key,
      }),
    }),
  );
}

function unitName({ namespace, name }: Application): UnitName {
  return { kind: 'Application', namespace, name };
}

/**
 * Finds the Application that manages an object. It searches each Application's list of resources instead of reading
 * the object's tracking annotation. The list works in every tracking mode, and someone who can only write the object
 * can't change the list.
 */
function findApplier(
  applications: readonly Application[],
  object: AppliedObject,
  branch: GitBranch | undefined,
): Applier | undefined {
  const lists = (isPruned: boolean) => (application: Application) =>
    application.resources.some(
      (each) => isSameAppliedObject(each, object) && each.requiresPruning === isPruned,
    );
  // Prefer an Application that still has the object in Git. When an object moves to another Application, the old one
  // keeps listing it until it is pruned.
  const inGit = applications.filter(lists(false));
  const found = inGit.length > 0 ? inGit : applications.filter(lists(true));
  return firstApplier(found.map((each) => toApplier(each, branch)));
}

function toApplier(found: Application, branch: GitBranch | undefined): Applier {
  const { namespace, name, sources } = found;
  const [covering, ...alsoCovering] = branch === undefined ? [] : unitsOf(unitName(found), found, branch);
  const source = sources.find(({ path }) => path !== undefined) ?? sources[0];
  return {
    kind: 'Application',
    namespace,
    name,
    source: source && `${source.url} at ${source.revision}`,
    covering,
    alsoCovering,
    ...(found.selfHeals && { selfHeals: true }),
  };
}

/**
 * Picks the Application source with the longest path that contains the file. On a tie, an existing Application wins
 * over one that an ApplicationSet is predicted to generate.
 */
function findCoverage(units: readonly DeployUnit[], { path }: GitLocation): DeployCoverage | undefined {
  const closest = closestUnits(units, path);
  const [unit] = closest;
  if (unit === undefined) return undefined;
  const names = closest.filter(({ id }) => id.kind === unit.id.kind).map(({ id }) => formatObjectName(id));
  const [first = '', second] = new Set(names);
  return second === undefined ? { state: 'covered', unit } : appliedTwice(first, second, unit.path);
}

function explainUncovered(argo: ArgoObjects, { isLocal }: LocalObjects, location: GitLocation): string {
  const [near] = argo.applications
    .flatMap((application) => application.sources.map((source) => ({ application, source })))
    .filter(({ source: { url, path } }) => path !== undefined && isSameRepository(url, location.url))
    .filter(({ source }) => isInside(source.path ?? '', location.path))
    .toSorted(
      (a, b) => Number(isLocal(b.application.destination)) - Number(isLocal(a.application.destination)),
    );
  if (near === undefined) return `no Argo CD Application deploys ${location.path || 'the repository root'}`;
  const what = `Application ${formatObjectName(near.application)}`;
  return tracksBranch(near.source, location)
    ? `${what} deploys this directory to another cluster`
    : `${what} tracks ${near.source.revision}, not the branch ${location.branch}`;
}

/**
 * Guesses which branch of a repository Argo CD deploys. A target revision's name doesn't show whether it is a tag or
 * a branch, so this picks the revision that the most sources use. The result may be `HEAD`.
 */
function mostFollowedBranch(applications: readonly Application[], url: string): GitBranch | undefined {
  const sources = applications
    .flatMap((each) => each.sources)
    .filter(
      (each) =>
        isSameRepository(each.url, url) && !/^(?:[0-9a-f]{40,64}|refs\/tags\/.*)$/.test(each.revision),
    );
  const [[found] = []] = [...Map.groupBy(sources, ({ revision }) => revision).values()].toSorted(
    (a, b) => b.length - a.length,
  );
  return found && { url: found.url, branch: found.revision.replace(/^refs\/heads\//, '') };
}
