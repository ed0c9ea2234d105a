/** Ties stored work to the view in which it was requested (ports/fleet.ts). */

import { clusterOf, inCluster } from '../core/cluster-names.ts';
import { amendError, ChatelaineError } from '../core/errors.ts';
import type { Actor, ClusterName } from '../core/names.ts';
import { plural } from '../core/text.ts';
import type { Touched } from '../permissions/freeze-scope.ts';
import { visibleNamespaces } from '../permissions/permissions.ts';
import type { ViewName } from '../ports/fleet.ts';
import { defaultView, viewOfMount } from '../ports/fleet.ts';
import type { Fleet, Operations, View } from './operation.ts';

/** The default view, from which the others can be opened. */
export type DefaultView = View & { readonly fleet?: Fleet | undefined };

/**
 * Opens the view that a record names. A record without one belongs to the default view. Throws config-invalid if the
 * view is no longer configured. The error names the clusters of `touched`, the objects that the work changes.
 */
export function openStoredView(
  home: DefaultView,
  name: ViewName | undefined,
  touched: () => Touched = () => [],
): View {
  if (name === undefined) return home;
  if (home.fleet === undefined) throw fleetNotConfigured(name, touched());
  return home.fleet.viewOf(name);
}

/** The configuration no longer says which of the clusters is the bot's own, so the error names all of them. */
function fleetNotConfigured(name: ViewName, touched: Touched = []): ChatelaineError {
  const clusters = [...new Set([name.focus, name.only, ...touched.map(clusterOf)])].filter(
    (each) => each !== undefined,
  );
  const error = viewNotConfigured(name);
  if (clusters.length === 0) return error;
  const involved = `${plural(clusters.length, 'cluster', 'clusters')} ${clusters.join(', ')}`;
  return amendError(error, {
    wrong: `it involves ${involved}, but the configuration no longer lists several clusters`,
  });
}

export function viewNotConfigured({ vault, mount }: ViewName, cluster?: ClusterName): ChatelaineError {
  const where = `mount ${mount} of Vault ${vault}`;
  return new ChatelaineError({
    code: 'config-invalid',
    doing: `working on ${where}`,
    wrong:
      cluster === undefined
        ? `the configuration of ${where} has changed since this operation started`
        : `cluster ${cluster} is no longer configured for ${where}`,
    state: 'The operation was not resumed. Completed steps were not undone.',
    next: 'Check the secret’s status, and run a sync if any workload is out of date.',
  });
}

/** Makes every operation that is started through the result run in this view, unless it names its own. */
export function operationsInView<T extends Pick<Operations, 'start'>>(
  operations: T,
  view: ViewName | undefined,
): T {
  if (view === undefined) return operations;
  const start: Operations['start'] = (request) =>
    operations.start({ ...request, view: request.view ?? view });
  return { ...operations, start };
}

/** Whether the actor may see the objects in a namespace, as a record in this view names it. Never throws. */
export function visibleInView(
  { fleet, permissions }: DefaultView,
  { actor, view }: { readonly actor: Actor; readonly view?: ViewName | undefined },
): (namespace: string) => boolean {
  if (fleet === undefined) return visibleNamespaces(permissions, actor);
  // An operation's card can have objects from several mounts.
  const tests = fleet.mounts.map((mount) =>
    visibleNamespaces(fleet.viewOf(viewOfMount(mount)).permissions, actor),
  );
  const { focus } = view ?? defaultView(fleet);
  return (namespace) => tests.some((maySee) => maySee(inCluster(focus, namespace)));
}
