/** Works out what a proposal affects, for freezes and permission checks. */

import { inCluster, withoutCluster } from '../core/cluster-names.ts';
import { namespaceOf } from '../core/names.ts';
import type { StepContext } from '../engine/operation.ts';
import { ProposalRecord } from './proposal.ts';

/** Freezes are checked against these names before each operation starts, and before each of its changes. */
export function touchedByProposal({
  progress,
  object,
  path,
}: Pick<ProposalRecord, 'progress' | 'object' | 'path'>): readonly string[] {
  const { target, database, sharedWith = [] } = progress;
  return [
    target,
    object.namespace,
    ...sharedWith.flatMap((each) => [
      inCluster(each, withoutCluster(target)),
      inCluster(each, object.namespace),
    ]),
    ...(path === undefined ? [] : [path]),
    ...(database === undefined ? [] : [database, namespaceOf(database)]),
  ];
}

/** A single grant must cover both the namespace and the path. The same applies in the database's namespace. */
export function checkProposer({
  state: { object, path, progress },
  permissions,
  actor,
}: Pick<
  StepContext<Pick<ProposalRecord, 'object' | 'path' | 'progress'>>,
  'state' | 'permissions' | 'actor'
>): void {
  const permission = progress.change === 'remove' ? 'remove' : 'propose';
  permissions.require(actor, permission, { namespace: object.namespace, path });
  if (progress.database !== undefined)
    permissions.require(actor, permission, { namespace: namespaceOf(progress.database), path });
}
