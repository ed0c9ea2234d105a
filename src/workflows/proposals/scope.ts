/** Works out what a proposal affects, for freezes and permission checks. */

import { changeOfDelivery } from '../../changes/delivery/change.ts';
import type { DeliveryState } from '../../changes/delivery/state.ts';
import { isWriteFinished, type WriteProgress } from '../../changes/write/write-step.ts';
import { namesakeIn, qualifiedNamespace } from '../../core/names/locate.ts';
import { formatObjectName, namespaceOf } from '../../core/names/names.ts';
import type { ChangeRoute, GatedChange, MergedSecret } from '../../engine/gate.ts';
import type { StepContext } from '../../engine/operation.ts';
import { generatedSources, keyNamesOf, locationsOf } from '../../keys/values/sources.ts';
import { namespaceToCheck, ProposalRecord } from './proposal.ts';

type Proposed = Pick<ProposalRecord, 'progress' | 'object' | 'path' | 'encrypted'>;

/**
 * Lists the secrets, namespaces, Vault path and database that a proposal changes. If any of them is frozen, the
 * proposal's operations can't start or make changes.
 */
export function touchedByProposal({ progress, object, path, encrypted }: Proposed): readonly string[] {
  const { target, database, sharedWith = [] } = progress;
  return [
    target,
    object.namespace,
    ...(encrypted?.secrets ?? []).flatMap((each) => [each.namespace, formatObjectName(each)]),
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
}: Pick<StepContext<Proposed>, 'state' | 'permissions' | 'actor'>): void {
  const permission = progress.change === 'remove' ? 'remove' : 'propose';
  permissions.require(actor, permission, { namespace: namespaceToCheck(object), path });
  if (progress.database !== undefined)
    permissions.require(actor, permission, { namespace: namespaceOf(progress.database), path });
}

/** Lists the existing Secrets that a proposal changes. One that it deletes restarts nothing. */
export function secretsChangedBy({
  progress: { change, properties, secret },
  object,
  encrypted,
}: Omit<Proposed, 'path'>): readonly MergedSecret[] {
  if (change === 'edit')
    return (encrypted?.secrets ?? []).map((each) => ({
      ...each,
      isDelivered: encrypted?.manual === undefined,
    }));
  const isDeleted = change === 'remove' && properties.length === 0;
  return isDeleted || change === 'adopt'
    ? []
    : [{ namespace: object.namespace, name: secret ?? object.name }];
}

/** The entered values aren't part of it, because `set` writes them. */
export function changeOfProposal(
  route: ChangeRoute,
  state: Pick<ProposalRecord, 'progress' | 'object' | 'path' | 'sources'> &
    Partial<Pick<DeliveryState, 'readers'>> & { readonly write?: WriteProgress | undefined },
): GatedChange {
  const { progress, object, path, sources, readers = [], write } = state;
  const generated = keyNamesOf(generatedSources(sources));
  const delivery = { target: progress.target, readers, consumers: [] };
  if (path === undefined || generated.length === 0) return changeOfDelivery(route, delivery);
  const secret = { namespace: object.namespace, name: progress.secret ?? object.name };
  return changeOfDelivery(route, delivery, [
    {
      path,
      generated,
      entered: [],
      how: 'add',
      isDone: write !== undefined && isWriteFinished(write),
      encryptionKeys: generated.filter((key) => locationsOf(sources).get(key) === 'encryption-key'),
      newSecret: progress.change === 'new' ? secret : undefined,
    },
  ]);
}
