/**
 * Works out which cluster and Vault mount a stored proposal or deleted path belongs to. A record names both in its
 * `view` (ports/fleet.ts). Without one, it belongs to the bot's own cluster and the main mount.
 */

import { isKnownError } from '../../core/errors.ts';
import {
  type LocatedName,
  locate,
  locateName,
  nameInView,
  noFocus,
  qualifiedName,
} from '../../core/names/locate.ts';
import type { Actor, QualifiedNamespace, VaultPath } from '../../core/names/names.ts';
import { mountOf, mountOfRecord, type Viewpoint } from '../../core/ports/fleet.ts';
import type { View } from '../../engine/operation.ts';
import { openStoredView } from '../../engine/views.ts';
import { namespaceToCheck, type ProposalRecord } from './proposal.ts';

type WithView = Pick<ProposalRecord, 'view'>;

/** A record that was stored before clusters were configured belongs to the bot's own cluster. */
function locateTarget({ fleet }: Pick<Viewpoint, 'fleet'>, { view }: WithView, target: string): LocatedName {
  return locateName({ focus: view?.focus ?? fleet.home }, target);
}

/** Returns a secret's name with the record's cluster: `staging:media/jellyfin`. */
export function qualifiedTarget(from: Pick<Viewpoint, 'fleet'>, record: WithView, target: string): string {
  return qualifiedName(locateTarget(from, record, target));
}

/**
 * Returns the name of a proposal's secret, with a cluster prefix unless it is in the cluster that the caller is
 * working in.
 */
export function targetInView(from: Viewpoint, record: ProposalRecord): string {
  return nameInView(from.view, locateTarget(from, record, record.progress.target));
}

/**
 * Whether a record belongs to the Vault mount that the caller is working in. The same path in another mount is a
 * different secret.
 */
export function isInMount({ view, fleet }: Viewpoint, record: WithView): boolean {
  return mountOfRecord(fleet, record) === mountOf(fleet, view);
}

/**
 * Like `isInMount`, but also true if the record's mount is no longer configured. Its Vault may just have been renamed
 * in the configuration, so it could still be the same mount.
 */
export function mayBeInMount(from: Viewpoint, record: WithView): boolean {
  return isInMount(from, record) || mountOfRecord(from.fleet, record) === undefined;
}

/**
 * Returns the clients and permissions for a record's cluster and mount. Undefined if either is no longer configured.
 */
export function viewOfRecord(home: View, { view }: WithView): View | undefined {
  try {
    return openStoredView(home.fleet, view);
  } catch (error) {
    if (!isKnownError(error, 'config-invalid')) throw error;
    return undefined;
  }
}

/** Whether the actor may read a record's secret in the record's cluster. */
export function mayReadRecord(
  home: View,
  actor: Actor,
  record: WithView & { readonly namespace: QualifiedNamespace; readonly path?: VaultPath | undefined },
): boolean {
  const scope = { namespace: locate(noFocus, record).namespace, path: record.path };
  return viewOfRecord(home, record)?.permissions.allows(actor, 'read', scope) === true;
}

/** Returns the proposals that the actor may see, with the cluster in front of each target. */
export function visibleProposals(
  home: View,
  actor: Actor,
  all: readonly { readonly record: ProposalRecord }[],
): readonly ProposalRecord[] {
  return all.flatMap(({ record }) => {
    const { view, path, object, progress } = record;
    if (!mayReadRecord(home, actor, { view, path, namespace: namespaceToCheck(object) })) return [];
    return { ...record, progress: { ...progress, target: qualifiedTarget(home, record, progress.target) } };
  });
}
