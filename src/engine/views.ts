/**
 * Makes stored work run against the Vault mount and clusters for which it was requested. That combination is called a
 * view (see ports/fleet.ts).
 */

import { type Card, withVault } from '../core/cards/card.ts';
import { targetCommandsInCard } from '../core/cards/commands.ts';
import { amendError, ChatelaineError } from '../core/errors.ts';
import { locate, locateName, noFocus, qualifiedNamespace } from '../core/names/locate.ts';
import type { Actor, ClusterName } from '../core/names/names.ts';
import {
  defaultView,
  type FleetLayout,
  isFleetOfOne,
  shownVaultName,
  type ViewName,
  viewOfMount,
} from '../core/ports/fleet.ts';
import { plural } from '../core/text.ts';
import type { Fleet, View } from './operation.ts';
import type { Touched } from './permissions/freeze-scope.ts';
import { type Permission, visibleNamespaces } from './permissions/permissions.ts';

/**
 * Returns the clients and permissions for the view that a record names, or the default ones if it names none. Throws
 * config-invalid if that mount or cluster is no longer configured. `touched` lists the objects that the work changes,
 * so that the error can name their clusters.
 */
export function openStoredView(
  fleet: Fleet,
  name: ViewName | undefined,
  touched: () => Touched = () => [],
): View {
  if (name === undefined) return fleet.viewOf(defaultView(fleet));
  if (isFleetOfOne(fleet)) throw fleetNotConfigured(name, touched());
  return fleet.viewOf(name);
}

/**
 * The error for work that was saved while several clusters or mounts were configured, now that only one of each is. It
 * lists all the clusters in the saved work, because the bot can no longer tell which name meant its own cluster.
 */
function fleetNotConfigured(name: ViewName, touched: Touched = []): ChatelaineError {
  const changed = touched.map((each) => locateName(noFocus, each).cluster);
  const clusters = [...new Set([name.focus, name.only, ...changed])].filter((each) => each !== undefined);
  const error = viewNotConfigured(name);
  if (clusters.length === 0) return error;
  const involved = `${plural(clusters.length, 'cluster', 'clusters')} ${clusters.join(', ')}`;
  return amendError(error, {
    problem: `the “clusters” section was removed from the configuration while this operation was running in ${involved}`,
  });
}

export function viewNotConfigured({ vault, mount }: ViewName, cluster?: ClusterName): ChatelaineError {
  const where = `mount \`${mount}\` in Vault \`${vault}\``;
  return new ChatelaineError({
    code: 'config-invalid',
    activity: `working on ${where}`,
    problem:
      cluster === undefined
        ? `the configuration for ${where} has changed since this operation started`
        : `cluster ${cluster} is no longer configured for ${where}`,
    state: 'The operation was not resumed. Completed steps were not undone.',
    next: 'Check the secret’s status, and run a sync if any workload is out of date.',
  });
}

/** Returns the view of each configured mount, in rollout order. None of them singles out a cluster. */
export function mountViews(fleet: Fleet): readonly View[] {
  return fleet.mounts.map((mount) => fleet.viewOf(viewOfMount(mount)));
}

/** Leaves out the mounts whose clusters aren't loaded. If none is, it returns all, so that a lookup says why it fails. */
export function loadedMountViews(fleet: Fleet): readonly View[] {
  const views = mountViews(fleet);
  const loaded = views.filter(({ cluster }) => cluster.health().ready);
  return loaded.length > 0 ? loaded : views;
}

/**
 * Returns a test for whether the actor may see the objects in a namespace. A namespace without a cluster prefix is
 * taken to be in the cluster that `view` names, by default the bot's own. Never throws.
 */
export function visibleInView(
  { fleet }: View,
  { actor, view }: { readonly actor: Actor; readonly view?: ViewName | undefined },
): (namespace: string) => boolean {
  // Permission in any mount is enough, because an operation's card can show objects from several mounts.
  const tests = mountViews(fleet).map(({ permissions }) => visibleNamespaces(permissions, actor));
  const own = view ?? defaultView(fleet);
  return (namespace) => tests.some((maySee) => maySee(qualifiedNamespace(locate(own, { namespace }))));
}

/**
 * Points the shell commands on a card at the Vault and the cluster of the view in which its work runs. If the card
 * reports an error, pass the error's code.
 */
export function cardInView(fleet: FleetLayout, name: ViewName | undefined, card: Card, code?: string): Card {
  const { vault, focus } = name ?? defaultView(fleet);
  return withVault(targetCommandsInCard(card, { cluster: focus }), shownVaultName(fleet, vault), code);
}

/** Throws not-permitted unless the actor has the permission for something, in any cluster. */
export function requireSomewhere(home: View, actor: Actor, permission: Permission): void {
  if (mountViews(home.fleet).some(({ permissions }) => permissions.allows(actor, permission, {}))) return;
  home.permissions.require(actor, permission, {});
}
