/** Chooses the cluster and the mount that a pull request is for. */

import { z } from 'zod';
import { type ChatelaineError, errorBeforeChange, isKnownError } from '../../src/core/errors.ts';
import { inCluster, withoutCluster } from '../../src/core/names/cluster-prefix.ts';
import { isInFocus } from '../../src/core/names/locate.ts';
import type { Actor, ClusterName } from '../../src/core/names/names.ts';
import {
  defaultView,
  type FleetMount,
  isFleetOfOne,
  type ViewName,
  viewOfMount,
} from '../../src/core/ports/fleet.ts';
import { quote } from '../../src/core/sanitize.ts';
import { unusedFlagLines } from '../../src/core/unused-flags.ts';
import type { Fleet } from '../../src/engine/operation.ts';
import type { Permission } from '../../src/engine/permissions/permissions.ts';
import { secretsIn } from '../../src/engine/permissions/visible-secrets.ts';
import type { CommandContext } from '../../src/interfaces/dispatcher/command.ts';
import { clusterNamedBy } from '../../src/interfaces/dispatcher/routing/route.ts';
import type { Category } from '../../src/repository/manifests.ts';
import { parseTarget } from '../../src/workflows/proposals/parse-target.ts';
import { isStoredInVault } from '../../src/workflows/proposals/request.ts';

export function mountArgument() {
  return z
    .string()
    .max(200)
    .regex(/^[\w.:/-]+$/, 'is not a valid mount name')
    .optional()
    .meta({
      title: 'Mount',
      description:
        'Name of the KV mount in Vault. Only needed if the cluster uses more than one mount. To specify the Vault server too, use the form VAULT:MOUNT',
      isAskedLater: true,
    });
}

interface ChangeArguments {
  readonly target: string;
  readonly mount?: string | undefined;
  /** Absent if the command only works on ExternalSecrets, and finds them by any of their names. */
  readonly category?: Category;
}

export function unusedMountLines({ mount, category = 'application' }: ChangeArguments): readonly string[] {
  return unusedFlagLines('not-in-vault', { mount: mount !== undefined && !isStoredInVault(category) });
}

interface ChangeRequest extends ChangeArguments {
  readonly actor: Actor;
  readonly permission: Permission;
}

/**
 * Chooses the Vault mount and the cluster (`focus`) that the pull request is for. Throws bad-argument,
 * ambiguous-secret.
 */
export function viewForChange(fleet: Fleet, request: ChangeRequest): ViewName {
  const { target, mount, category } = request;
  const named = clusterNamedBy(fleet, target);
  if (category !== undefined) parseTarget(withoutCluster(target));
  const cluster = named ?? chooseCluster(fleet, request);
  const views = viewsOf(fleet, cluster);
  const reading = views.filter((view) => hasSecret(fleet, view, request));
  if (mount === undefined) return onlyOrMain(fleet, reading) ?? views[0] ?? defaultView(fleet);
  const chosen = namedMount(views, mount);
  if (reading.length > 0 && !reading.includes(chosen))
    throw mountUnclear(`the secret isn’t stored in the Vault mount “${mount}”`, reading);
  return chosen;
}

/** Lists the Vault mounts that the cluster `focus` uses, with the main mount first. */
function viewsOf(fleet: Fleet, focus: ClusterName | undefined): readonly ViewName[] {
  const isMain = (mount: FleetMount): number => Number(isSameMount(mount, fleet.main));
  return fleet.mounts
    .filter(({ clusters }) => focus === undefined || clusters.includes(focus))
    .toSorted((a, b) => isMain(b) - isMain(a))
    .map((mount) => ({ ...viewOfMount(mount), ...(focus && { focus }) }));
}

function isSameMount(a: ViewName, b: ViewName): boolean {
  return a.vault === b.vault && a.mount === b.mount;
}

/**
 * Chooses the cluster if the user named none. With several clusters, exactly one must have the secret. Otherwise
 * throws ambiguous-secret, which asks the user to choose.
 */
function chooseCluster(fleet: Fleet, request: ChangeRequest): ClusterName | undefined {
  if (fleet.clusters.length < 2) return fleet.home;
  const { actor, permission, target } = request;
  const allowed = fleet.clusters.filter((cluster) =>
    viewsOf(fleet, cluster).some((view) => fleet.viewOf(view).permissions.allows(actor, permission, {})),
  );
  const owners = allowed.filter((cluster) =>
    viewsOf(fleet, cluster).some((view) => hasSecret(fleet, view, request)),
  );
  const unloaded = allowed.filter((cluster) =>
    viewsOf(fleet, cluster).some((view) => !fleet.viewOf(view).cluster.health().ready),
  );
  if (owners.length === 1 && unloaded.length === 0) return owners[0];
  const candidates = (owners.length > 1 && unloaded.length === 0 ? owners : allowed).map((cluster) =>
    inCluster(cluster, target),
  );
  throw errorBeforeChange({
    code: 'ambiguous-secret',
    activity: `choosing a cluster for ${quote(target)}`,
    problem: whyUnclear(owners, unloaded),
    next: `To choose a cluster, run the command again with ${candidates.slice(0, 5).join(' or ')}.`,
    candidates,
    argument: 'target',
  });
}

function whyUnclear(owners: readonly ClusterName[], [unloaded]: readonly ClusterName[]): string {
  if (owners.length > 1) return `the secret exists in more than one cluster (${owners.join(', ')})`;
  return owners.length === 1
    ? `Chatelaine has no current data from cluster ${unloaded}, so it can’t tell whether the secret exists there too`
    : 'more than one cluster is configured, and you didn’t specify which one to use';
}

/** Whether the cluster `name.focus` has an ExternalSecret with the target's name that reads the mount `name.mount`. */
function hasSecret(
  fleet: Fleet,
  name: ViewName,
  { target, category, actor, permission }: ChangeRequest,
): boolean {
  if (category !== undefined && !isStoredInVault(category)) return false;
  try {
    if (category !== undefined) {
      const { secretSync, permissions } = fleet.viewOf(name);
      const object = parseTarget(withoutCluster(target));
      const isAllowed = permissions.allows(actor, permission, { namespace: object.namespace });
      return isAllowed && secretSync.externalSecret(object) !== undefined;
    }
    secretsIn(fleet.viewOf(viewOfMount(name)), actor).identify(inCluster(name.focus, target), permission);
    return true;
  } catch (error) {
    if (!isKnownError(error)) throw error;
    return error.code === 'ambiguous-secret';
  }
}

function onlyOrMain(fleet: Fleet, views: readonly ViewName[]): ViewName | undefined {
  const [first] = views;
  if (first === undefined || views.length === 1 || isSameMount(first, fleet.main)) return first;
  throw mountUnclear(
    'the cluster uses more than one Vault mount, and you didn’t specify which one to use',
    views,
  );
}

function namedMount(views: readonly ViewName[], typed: string): ViewName {
  const [view, ...more] = views.filter(
    ({ vault, mount }) => typed === mount || typed === `${vault}:${mount}`,
  );
  if (view === undefined) throw mountUnclear(`the cluster doesn’t use a Vault mount named “${typed}”`, views);
  if (more.length > 0) throw mountUnclear(`several Vaults have a mount named ${typed}`, [view, ...more]);
  return view;
}

function mountUnclear(problem: string, views: readonly ViewName[]): ChatelaineError {
  const flags = views.map(({ vault, mount }) => `\`--mount ${vault}:${mount}\``);
  return errorBeforeChange({
    code: 'bad-argument',
    activity: 'choosing a Vault mount',
    problem,
    next: flags.length === 0 ? 'Omit `--mount`.' : `Run the command again with ${flags.join(' or ')}.`,
  });
}

/**
 * Returns the target prefixed with the pull request's cluster, for messages and suggested commands. Throws
 * bad-argument.
 */
export function targetOfChange(
  { fleet, view, vault }: CommandContext,
  { target, mount }: ChangeArguments,
): string {
  if (isFleetOfOne(fleet) && mount !== undefined && mount !== vault.mount)
    throw mountUnclear(`only the mount ${vault.mount} is configured`, []);
  return inCluster(view.focus, target);
}

/**
 * Chooses the Vault mount for a new secret, and returns the context for that mount. Prefers a mount that the
 * configured secret store reads, then one that any store available in the namespace reads. Returns `context` unchanged
 * if the user named a mount, or if no choice is needed or possible.
 */
export function inMountOfStore(
  context: CommandContext,
  { target, mount, category, store: typed }: ChangeArguments & { readonly store?: string | undefined },
): CommandContext {
  const { fleet, view, gitops } = context;
  if (mount !== undefined || category === undefined || !isStoredInVault(category)) return context;
  const views = viewsOf(fleet, view.focus);
  if (views.length < 2) return context;
  const { namespace } = parseTarget(withoutCluster(target));
  const storesOf = (name: ViewName) =>
    fleet
      .viewOf(name)
      .secretSync.stores()
      .filter(
        (store) =>
          store.cluster === undefined && isInFocus(name, { namespace: store.namespace ?? namespace }),
      )
      .filter((store) => (store.namespace ?? namespace) === namespace);
  const configured = views.filter((name) =>
    storesOf(name).some(({ kind, name }) =>
      typed === undefined ? kind === gitops?.store?.kind && name === gitops.store.name : name === typed,
    ),
  );
  const usable = configured.length > 0 ? configured : views.filter((name) => storesOf(name).length > 0);
  const chosen = onlyOrMain(fleet, usable);
  return chosen === undefined ? context : context.inView(chosen);
}
