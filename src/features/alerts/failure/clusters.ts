/** Keeps incidents about failing ExternalSecrets accurate when clusters are added or become unavailable. */

import { locate, locateName, noFocus, qualifiedName } from '../../../core/names/locate.ts';
import type { ClusterName, QualifiedNamespace, ResourceName } from '../../../core/names/names.ts';
import type { SyncFailure } from '../../../core/ports/secret-sync.ts';
import { type FailureObservation, type FailureState, hasOtherCause } from './incidents.ts';

export function clusterOfFailure(failure: SyncFailure): ClusterName | undefined {
  return locate(noFocus, failure).cluster;
}

/**
 * Prefixes each stored ExternalSecret name that has no cluster with the bot's own cluster (`home`). Such names were
 * stored before a second cluster was configured.
 */
export function withQualifiedMembers(state: FailureState, home: ClusterName | undefined): FailureState {
  const incidents = state.incidents.map((incident) => ({
    ...incident,
    members: incident.members.map((member) => ({
      ...member,
      name: qualifiedName(locateName({ focus: home }, member.name)),
    })),
  }));
  return { ...state, incidents };
}

/**
 * For the clusters that the bot can't watch right now (`unreachable`), adds their last stored failures to the result of a
 * check. Otherwise a failing ExternalSecret would be reported as recovered as soon as its cluster became unreachable.
 */
export function withUnreachableFailures(
  seen: FailureObservation,
  { incidents }: FailureState,
  unreachable: readonly ClusterName[],
): FailureObservation {
  const isUnreachable = (name: string): boolean =>
    unreachable.some((cluster) => cluster === locateName(noFocus, name).cluster);
  const stored = (isOtherCause: boolean): readonly SyncFailure[] =>
    incidents
      .filter((incident) => incident.endedAt === undefined && hasOtherCause(incident) === isOtherCause)
      .flatMap(({ members, group, description, fix, noSecret }) =>
        members
          .filter(({ name }) => isUnreachable(name))
          .map(({ name: fullName, since }) => {
            const [namespace, name] = fullName.split('/') as [QualifiedNamespace, ResourceName];
            return { namespace, name, since, group, description, fix, noSecret, bySeal: false };
          }),
      );
  return {
    ...seen,
    failures: [...seen.failures.filter(({ namespace }) => !isUnreachable(namespace)), ...stored(false)],
    expected: [...(seen.expected ?? []), ...stored(true)],
  };
}
