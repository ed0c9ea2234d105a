/**
 * Chooses the view in which a command runs, if several clusters, Vaults or mounts are configured. A view is one KV
 * mount together with the clusters that read it.
 */

import { closestMatch } from '../../../core/closest-match.ts';
import { amendError, type ChatelaineError, errorBeforeChange, isKnownError } from '../../../core/errors.ts';
import { clusterOf, inCluster, withoutCluster } from '../../../core/names/cluster-prefix.ts';
import { locateName, noFocus } from '../../../core/names/locate.ts';
import { type Actor, type ClusterName, formatObjectName } from '../../../core/names/names.ts';
import { type FleetMount, type Stage, type ViewName, viewOfMount } from '../../../core/ports/fleet.ts';
import { quote } from '../../../core/sanitize.ts';
import type { Fleet } from '../../../engine/operation.ts';
import type { Permission } from '../../../engine/permissions/permissions.ts';
import { differentPerCluster } from '../../../engine/permissions/same-name.ts';
import { type Secret, secretsIn } from '../../../engine/permissions/visible-secrets.ts';

export interface Route {
  readonly view: ViewName;
  /**
   * Set if the target has different values in different clusters. It lists those secrets in rollout order, and `view`
   * is then the view of the first.
   */
  readonly stages?: readonly Stage[];
  /** Set if the command is known to be about this view's Vault, because its target is there. */
  readonly hasTarget?: true;
  /** The target, if no secret has that name. */
  readonly unknownTarget?: string;
}

export interface TargetRequest {
  readonly actor: Actor;
  readonly target: string;
  readonly permission: Permission;
}

/** The result of looking for the target in one mount. */
interface Lookup {
  readonly view: ViewName;
  readonly mount: FleetMount;
  /** The matching secrets, each named with its cluster. */
  readonly names: readonly string[];
  readonly secret?: Secret;
  readonly error?: ChatelaineError;
}

/**
 * Finds the Vault mount that the target secret reads from. If there is none, returns the mount in which the command
 * will give the most helpful error, or may find a certificate of that name. Uses only caches. Throws bad-argument,
 * ambiguous-secret.
 */
export function routeTarget(fleet: Fleet, request: TargetRequest): Route {
  const only = clusterNamedBy(fleet, request.target);
  const lookups = fleet.mounts
    .filter(({ clusters }) => only === undefined || clusters.includes(only))
    .map((mount) => lookUp(fleet, mount, { ...viewOfMount(mount), ...(only && { only }) }, request));
  const matching = lookups.filter(({ names }) => names.length > 0);
  const found = withoutRepeatedRoles(inOwnMounts(fleet, matching));
  const unclear = lookups.filter(
    ({ names, error }) => names.length === 0 && error?.code === 'ambiguous-secret',
  );
  const [first] = found;
  if (first === undefined) {
    const { view, error } = mostHelpful(lookups);
    return { view, ...(error?.code === 'no-such-secret' && { unknownTarget: request.target }) };
  }
  const stages = found
    .flatMap(({ view, names }) => names.map((target) => ({ view, target, ...locateName(noFocus, target) })))
    .toSorted((a, b) => positionOf(fleet, a) - positionOf(fleet, b));
  assertOneName(request.target, [...stages.map(({ target }) => target), ...unclear.flatMap(candidatesOf)]);
  assertOneMount(found);
  if (only === undefined) assertNoneMissed(fleet, lookups, stages);
  return { view: stages[0]?.view ?? first.view, ...(stages.length > 1 ? { stages } : { hasTarget: true }) };
}

/** Returns the cluster in front of a typed name, if there is one. Throws bad-argument if it isn't configured. */
export function clusterNamedBy(
  { clusters }: Pick<Fleet, 'clusters'>,
  target: string,
): ClusterName | undefined {
  const cluster = clusterOf(target);
  if (cluster === undefined || clusters.includes(cluster)) return cluster;
  const likely = closestMatch(cluster, clusters);
  const known =
    clusters.length === 0
      ? 'No named clusters are configured.'
      : `Available clusters: ${clusters.join(', ')}.`;
  throw errorBeforeChange({
    code: 'bad-argument',
    activity: `looking for ${quote(target)}`,
    problem: `there is no cluster named ${quote(cluster)}`,
    next: likely === undefined ? known : `Did you mean ${likely}?`,
  });
}

function lookUp(fleet: Fleet, mount: FleetMount, view: ViewName, request: TargetRequest): Lookup {
  try {
    const secret = secretsIn(fleet.viewOf(view), request.actor).identify(request.target, request.permission);
    return { view, mount, secret, names: [formatObjectName(secret.target)] };
  } catch (error) {
    if (!isKnownError(error)) throw error;
    const isPerCluster = error.code === 'ambiguous-secret' && haveOneName(error.candidates ?? []);
    return { view, mount, error, names: isPerCluster ? candidatesOf({ error }) : [] };
  }
}

/**
 * Database roles belong to a Vault, so every mount of that Vault finds the ExternalSecrets that read them. A result
 * without a KV path is dropped if another mount has the same secret.
 */
function withoutRepeatedRoles(found: readonly Lookup[]): readonly Lookup[] {
  const hasPath = ({ secret }: Lookup): boolean => secret === undefined || secret.paths.length > 0;
  const keyOf = ({ mount, secret, names: [name = ''] }: Lookup): string =>
    // A static role has one password for all clusters, whereas a dynamic role creates credentials for each.
    JSON.stringify([
      mount.vault,
      secret?.dynamicRoles.length === 0 ? withoutCluster(name) : name,
      secret?.staticRoles,
    ]);
  return [...Map.groupBy(found, keyOf).values()].flatMap((same) =>
    same.some(hasPath) ? same.filter(hasPath) : same.slice(0, 1),
  );
}

/**
 * If several mounts found the same ExternalSecret, keeps it only in those whose `externalSecrets()` lists it. For a
 * user pair (two alternating database users), that is the mount whose metadata records the active user.
 */
function inOwnMounts(fleet: Fleet, found: readonly Lookup[]): readonly Lookup[] {
  if (found.length < 2) return found;
  return found.flatMap((lookup) => {
    const listed = fleet.viewOf(lookup.view).secretSync.externalSecrets();
    const names = lookup.names.filter((name) => listed.some((each) => formatObjectName(each) === name));
    return names.length === 0 ? [] : { ...lookup, names };
  });
}

function candidatesOf({ error }: Pick<Lookup, 'error'>): readonly string[] {
  return error?.candidates ?? [];
}

function haveOneName(names: readonly string[]): boolean {
  return new Set(names.map(withoutCluster)).size === 1;
}

function positionOf({ clusters }: Fleet, { cluster }: Stage): number {
  return cluster === undefined ? -1 : clusters.indexOf(cluster);
}

/**
 * Lookup errors, the most helpful first. cache-not-ready comes before no-such-secret, because the secret may be in
 * the cluster that isn't loaded.
 */
const errorsByHelpfulness = ['ambiguous-secret', 'cache-not-ready', 'no-such-secret', 'not-permitted'];

function mostHelpful(lookups: readonly Lookup[]): Lookup {
  const rank = ({ error }: Lookup): number => {
    const index = errorsByHelpfulness.indexOf(error?.code ?? '');
    return (index < 0 ? errorsByHelpfulness.length : index) - (error?.candidates === undefined ? 0 : 0.5);
  };
  return lookups.reduce((best, each) => (rank(each) < rank(best) ? each : best));
}

function assertOneName(target: string, names: readonly string[]): void {
  if (haveOneName(names)) return;
  const error = choose(target, `${names.length} secrets have that name (${names.join(', ')})`, names);
  throw amendError(error, { unknownNames: { words: [target], form: 'secret' } });
}

/**
 * Throws ambiguous-secret if the ExternalSecret reads several mounts. A command changes only one mount, so the user
 * must select it by giving a Vault path.
 */
function assertOneMount(found: readonly Lookup[]): void {
  const [[name, mounts] = []] = [...Map.groupBy(found, ({ names }) => names[0])].filter(
    ([, all]) => all.length > 1,
  );
  if (name === undefined || mounts === undefined) return;
  const paths = mounts.flatMap(({ mount, secret }) =>
    (secret?.paths ?? []).map((path) => inCluster(clusterOf(name), `${mount.mount}/${path}`)),
  );
  throw choose(name, `the secret reads from several Vault mounts: ${paths.join(', ')}`, paths);
}

/**
 * Throws ambiguous-secret if the bot has never loaded a cluster of another mount. That cluster may have a secret of
 * this name with its own value, and a result for only the loaded clusters would look as if it covered all of them.
 */
function assertNoneMissed(fleet: Fleet, lookups: readonly Lookup[], stages: readonly Stage[]): void {
  const unloaded = (some: readonly Lookup[]): readonly ClusterName[] =>
    some.flatMap(({ view }) => fleet.viewOf(view).cluster.health().unloaded ?? []);
  // Unloaded clusters of the mounts that the command runs in are no reason to refuse, because the delivery reports
  // them.
  const reported = unloaded(lookups.filter(({ view }) => stages.some((stage) => stage.view === view)));
  const missed = unloaded(lookups).find((cluster) => !reported.includes(cluster));
  if (missed === undefined) return;
  const names = stages.map(({ target }) => target);
  const name = stages[0]?.name ?? '';
  throw choose(
    name,
    `Chatelaine has no current data from cluster ${missed}, so it can’t tell whether ${name} exists there too`,
    names,
  );
}

function choose(target: string, problem: string, candidates: readonly string[]): ChatelaineError {
  return errorBeforeChange({
    code: 'ambiguous-secret',
    activity: `looking for ${quote(target)}`,
    problem,
    next: `Run the command again with the full name: ${candidates.slice(0, 5).join(' or ')}.`,
    candidates,
    argument: 'target',
  });
}

/**
 * Throws ambiguous-secret if the target has different values in different clusters. For commands that work on one
 * value at a time.
 */
export function assertOneStage({ stages }: Route): void {
  if (stages !== undefined) throw differentPerCluster(stages.map(({ target }) => target));
}
