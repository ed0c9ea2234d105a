/** Works out what a proposal affects, for freezes and permission checks. */

import { namesakeIn, qualifiedNamespace } from '../../core/names/locate.ts';
import { namespaceOf } from '../../core/names/names.ts';
import type { StepContext } from '../../engine/operation.ts';
import { ProposalRecord } from './proposal.ts';

/**
 * Lists the secrets, namespaces, Vault path and database that a proposal changes. If any of them is frozen, the
 * proposal's operations can't start or make changes.
 */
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
      namesakeIn(each, target),
      qualifiedNamespace({ cluster: each, namespace: object.namespace }),
    ]),
    ...(path === undefined ? [] : [path]),
    ...(database === undefined ? [] : [database, namespaceOf(database)]),
  ];
}

/**
 * Throws unless the requester has permission for the change. A single grant must cover both the secret's namespace
 * and its Vault path. If a database is involved, a grant must also cover its namespace together with that path.
 */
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
