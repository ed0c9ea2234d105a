/** Answers the Deployer port's questions from Flux's Kustomizations and sources. */

import { isInside } from '../../core/directories.ts';
import { type CommitId, formatObjectName, type ObjectName } from '../../core/names/names.ts';
import { isSameRepository } from '../../core/names/repository-url.ts';
import type {
  AppliedObject,
  Applier,
  DeployCoverage,
  Deployments,
  DeployUnit,
  GitBranch,
  GitLocation,
} from '../../core/ports/deployer.ts';
import {
  appliedTwice,
  buildsDirectory,
  closestUnits,
  firstApplier,
  isAppliedSecret,
  isSameAppliedObject,
} from '../deployers/matching.ts';
import type { GitSource, Kustomization } from './objects.ts';
import type { FluxObjects, FluxStatus } from './status.ts';

export function fluxDeployments(status: FluxStatus): Deployments {
  const isInstalled = status.state === 'installed';
  const flux: FluxObjects = isInstalled ? status : { kustomizations: [], sources: [] };
  const following = (branch: GitBranch): readonly Kustomization[] =>
    flux.kustomizations.filter((each) => isBuiltFrom(flux, each, branch));
  return {
    deployers: flux.kustomizations.length + flux.sources.length === 0 ? [] : ['Flux'],
    coverageOf: (location) =>
      isInstalled ? findCoverage(flux, location) : uncovered('Flux is not installed in this cluster'),
    unitsBuilding: (location) =>
      following(location)
        .filter((each) => buildsDirectory(each, location.path))
        .map((each) => toUnit(flux, each)),
    unitsFollowing: (branch) => following(branch).map((each) => toUnit(flux, each)),
    hasUnit: (unit) =>
      unit.kind === undefined && flux.kustomizations.map(formatObjectName).includes(formatObjectName(unit)),
    contentsOf(unit) {
      const found = flux.kustomizations.find((each) => formatObjectName(each) === formatObjectName(unit));
      if (unit.kind !== undefined || found === undefined) return undefined;
      return { objects: found.inventory, dependants: dependantsOf(flux, found) };
    },
    followedBranch(url) {
      const found = flux.sources.find((each) => each.branch !== undefined && isSameRepository(each.url, url));
      return found?.branch === undefined ? undefined : { url: found.url, branch: found.branch };
    },
    applierOf: (object, branch) => findApplier(flux, object, branch),
    usersOfSecret: (secret, which = 'all') => usersOfSecret(flux, secret, which),
    decryptionSecrets: () =>
      flux.kustomizations.flatMap(({ namespace, name, decryption }) =>
        decryption?.secret
          ? { secret: { namespace, name: decryption.secret }, unit: { namespace, name } }
          : [],
      ),
    commitsOf(unit) {
      const found = flux.kustomizations.find((each) => formatObjectName(each) === formatObjectName(unit));
      if (unit.kind !== undefined || found?.applied === undefined) return [];
      return [...new Set([found.applied, found.attempted ?? found.applied])];
    },
    appliedSecrets: () =>
      flux.kustomizations.flatMap((each) =>
        each.inventory
          .filter(isAppliedSecret)
          .map(({ namespace, name }) => ({ namespace, name, unit: toUnit(flux, each) })),
      ),
  };
}

function dependantsOf({ kustomizations }: FluxObjects, { namespace, name }: Kustomization): string[] {
  return kustomizations
    .filter(({ dependsOn }) => dependsOn.some((each) => each.namespace === namespace && each.name === name))
    .map(formatObjectName);
}

function toUnit(flux: FluxObjects, kustomization: Kustomization): DeployUnit {
  const { namespace, name, path, components, decryption, targetNamespace, variables, waits } = kustomization;
  return {
    id: { namespace, name },
    runsAs: kustomization.serviceAccount,
    path,
    components,
    decrypts: decryption?.provider === 'sops',
    targetNamespace,
    holdsUp: waits ? dependantsOf(flux, kustomization) : [],
    substitute: variables,
    overrides: kustomization.overrides,
  };
}

/** Finds the Kustomization that has this object in its inventory. */
export function findApplyingKustomization(
  { kustomizations }: FluxObjects,
  object: AppliedObject,
): Kustomization | undefined {
  return kustomizations.find((each) => hasApplied(each, object));
}

function findApplier(flux: FluxObjects, object: AppliedObject, branch?: GitBranch): Applier | undefined {
  const appliers = flux.kustomizations.filter((each) => hasApplied(each, object));
  return firstApplier(appliers.map((each) => toApplier(flux, each, branch)));
}

function hasApplied({ inventory }: Kustomization, object: AppliedObject): boolean {
  return inventory.some((each) => isSameAppliedObject(each, object));
}

function toApplier(flux: FluxObjects, found: Kustomization, branch: GitBranch | undefined): Applier {
  const { namespace, name, source } = found;
  return {
    kind: 'Kustomization',
    namespace,
    name,
    source: `${source.kind} ${formatObjectName(source)}`,
    isFromArtifact: source.kind === 'OCIRepository',
    covering: branch !== undefined && isBuiltFrom(flux, found, branch) ? toUnit(flux, found) : undefined,
  };
}

/** Among the Kustomizations that follow the branch, picks the one with the longest path that contains the file. */
function findCoverage(flux: FluxObjects, location: GitLocation): DeployCoverage {
  const sources = flux.sources.filter(({ url }) => isSameRepository(url, location.url));
  const following = sources.filter(({ branch }) => branch === location.branch);
  if (following.length === 0) return uncovered(explainMissingSource(flux, sources, location));
  const sourceOf = (kustomization: Kustomization) =>
    following.find((each) => isSourceOf(each, kustomization));
  const [found, next] = closestUnits(flux.kustomizations.filter(sourceOf), location.path);
  const source = found && sourceOf(found);
  if (found === undefined || source === undefined) {
    return uncovered(
      `no Flux Kustomization deploys ${location.path || 'the repository root'} from ${following.map(formatObjectName).join(', ')}`,
    );
  }
  if (next !== undefined) return appliedTwice(formatObjectName(found), formatObjectName(next), found.path);
  if (!isFetched(source, location.path)) {
    return uncovered(`GitRepository ${formatObjectName(source)} excludes this directory (sparseCheckout)`);
  }
  return { state: 'covered', unit: toUnit(flux, found) };
}

function explainMissingSource(
  flux: FluxObjects,
  sources: readonly GitSource[],
  { branch }: GitBranch,
): string {
  if (sources.length > 0) {
    const followed = sources.map(
      (source) => `${formatObjectName(source)} tracks ${source.branch ?? 'a tag or a commit'}`,
    );
    return `no GitRepository tracks the branch ${branch} of this repository (${followed.join(', ')})`;
  }
  const others = [...new Set(flux.kustomizations.map(({ source }) => source.kind))].filter(
    (kind) => kind !== 'GitRepository',
  );
  const hint =
    others.length === 0
      ? ''
      : `; the bot can’t track which commit Flux applies from ${others.join(', ')}${others.includes('OCIRepository') ? ' unless git.artifacts specifies the source of the artifact' : ''}`;
  return `no GitRepository points at this repository${hint}`;
}

function usersOfSecret(
  { kustomizations, sources }: FluxObjects,
  { namespace, name }: ObjectName,
  which: 'all' | 'working',
): readonly string[] {
  const counts = (each: Kustomization | GitSource, lastCommit: CommitId | undefined): boolean =>
    each.namespace === namespace &&
    (which === 'all' || lastCommit !== undefined || each.ready.status === 'True');
  return [
    ...kustomizations
      .filter((each) => counts(each, each.applied) && each.secrets.includes(name))
      .map((each) => `Kustomization ${formatObjectName(each)}`),
    ...sources
      .filter((each) => counts(each, each.fetched) && each.secret === name)
      .map((each) => `${each.kind} ${formatObjectName(each)}`),
  ];
}

function isBuiltFrom(
  { sources }: FluxObjects,
  kustomization: Kustomization,
  { url, branch }: GitBranch,
): boolean {
  const source = sources.find((each) => isSourceOf(each, kustomization));
  return source !== undefined && source.branch === branch && isSameRepository(source.url, url);
}

function isSourceOf(source: GitSource, kustomization: Kustomization): boolean {
  const named = kustomization.origin ?? kustomization.source;
  return named.kind === source.kind && named.namespace === source.namespace && named.name === source.name;
}

function isFetched({ folders }: GitSource, path: string): boolean {
  return folders.length === 0 || folders.some((folder) => isInside(folder, path));
}

function uncovered(why: string): DeployCoverage {
  return { state: 'uncovered', why };
}
