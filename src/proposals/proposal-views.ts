/** Relates stored proposals and deleted paths to clusters and mounts. A record without a view has the default view. */

import { clusterOf, inCluster, withoutCluster } from '../core/cluster-names.ts';
import { isKnownError } from '../core/errors.ts';
import type { Actor, Namespace, VaultPath } from '../core/names.ts';
import type { View } from '../engine/operation.ts';
import type { DefaultView } from '../engine/views.ts';
import { openStoredView } from '../engine/views.ts';
import type { FleetLayout, ViewName } from '../ports/fleet.ts';
import { defaultView, mountOf } from '../ports/fleet.ts';
import type { ProposalRecord } from './proposal.ts';

/** The view in which a record is looked at. Both fields are absent if only one cluster and one mount are configured. */
export interface Viewpoint {
  readonly view?: ViewName | undefined;
  readonly fleet?: FleetLayout | undefined;
}

type WithView = Pick<ProposalRecord, 'view'>;

/** Returns a target with its cluster. Records from before clusters were configured belong to the bot's own. */
export function qualifiedTarget({ fleet }: Viewpoint, { view }: WithView, target: string): string {
  return inCluster(view?.focus ?? fleet?.home, target);
}

/** Returns a proposal's target as the ports of this view name it. */
export function targetInView(from: Viewpoint, record: ProposalRecord): string {
  const target = qualifiedTarget(from, record, record.progress.target);
  return clusterOf(target) === from.view?.focus ? withoutCluster(target) : target;
}

/** Whether the record's path is in the view's mount. The same path in another mount is another secret. */
export function isInMount({ view, fleet }: Viewpoint, record: WithView): boolean {
  if (fleet === undefined) return record.view === undefined;
  const [own, other] = [view ?? fleet.main, record.view ?? fleet.main];
  return own.vault === other.vault && own.mount === other.mount;
}

/** Also true if the record's mount is no longer configured, because its Vault may only have been renamed. */
export function mayBeInMount(from: Viewpoint, record: WithView): boolean {
  if (isInMount(from, record)) return true;
  return record.view !== undefined && (from.fleet && mountOf(from.fleet, record.view)) === undefined;
}

/** Opens a record's view. Returns undefined if its cluster or mount is no longer configured. */
export function viewOfRecord(home: DefaultView, { view }: WithView): View | undefined {
  try {
    return openStoredView(home, view ?? (home.fleet && defaultView(home.fleet)));
  } catch (error) {
    if (!isKnownError(error, 'config-invalid')) throw error;
    return undefined;
  }
}

/** Whether the actor may read a record's secret in the record's cluster. */
export function mayReadRecord(
  home: DefaultView,
  actor: Actor,
  record: WithView & { readonly namespace: Namespace; readonly path?: VaultPath | undefined },
): boolean {
  const scope = { namespace: withoutCluster(record.namespace), path: record.path };
  return viewOfRecord(home, record)?.permissions.allows(actor, 'read', scope) === true;
}

/** Returns the proposals that the actor may see, with the cluster in front of each target. */
export function visibleProposals(
  home: DefaultView,
  actor: Actor,
  all: readonly { readonly record: ProposalRecord }[],
): readonly ProposalRecord[] {
  return all.flatMap(({ record }) => {
    const { view, path, object, progress } = record;
    if (!mayReadRecord(home, actor, { view, path, namespace: object.namespace })) return [];
    return { ...record, progress: { ...progress, target: qualifiedTarget(home, record, progress.target) } };
  });
}
