/**
 * Checks the result of an edit as if the requester had typed it.
 *
 * Threat: the merged ExternalSecret is already in the cluster, where it makes any path look like its namespace's own.
 * So no check here allows something because of an ExternalSecret in the cluster.
 */

import { assertIssuedKeysEntered } from '../../../changes/checks/path-checks.ts';
import { assertCanAdd } from '../../../changes/operations/version/plan.ts';
import { fallBackOn } from '../../../core/errors.ts';
import { formatFullName } from '../../../core/names/locate.ts';
import { formatObjectName, type PlainObjectName, type ResourceName } from '../../../core/names/names.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { Context, Operations, View } from '../../../engine/operation.ts';
import { userProvidedNames } from '../../../keys/values/sources.ts';
import type { RepositorySnapshot } from '../../../repository/manifests.ts';
import type { ProposalRecord } from '../../../workflows/proposals/proposal.ts';
import type { ProposalServices } from '../../../workflows/proposals/services.ts';
import { assertNotAwaitingValue } from '../plan/addition.ts';
import { assertNameIsFree, assertSecretIsFree } from '../plan/collisions.ts';
import { assertPathIsFree } from '../plan/new.ts';
import { assertMayChoose } from '../plan/new-path.ts';
import type { RequestedValues } from '../plan/repeated-request.ts';
import { assertNotProposed } from '../plan/repository.ts';
import { assertNotReserved } from '../plan/reserved-paths.ts';
import { unclearEdit } from './errors.ts';
import type { Definition, EditedDefinition } from './find.ts';

/** The ports of one mount. `actor` is the requester. */
export interface RevisionContext extends View, Pick<Context, 'actor' | 'call'> {
  readonly gitops: ProposalServices;
  readonly operations: Pick<Operations, 'permitDeletion'>;
}

export interface EditedNames {
  readonly target: PlainObjectName;
  readonly secret: ResourceName;
  readonly file: string;
}

/** Throws if the ExternalSecret or its Secret has a new name that is taken. */
export async function assertNamesAreFree(
  context: RevisionContext,
  { id, object }: ProposalRecord,
  {
    now,
    before,
    draft,
    isOpen,
  }: EditedDefinition & { readonly draft: RepositorySnapshot; readonly isOpen: boolean },
  { target, secret }: EditedNames,
): Promise<void> {
  const { gitops, view } = context;
  const earlier: Partial<Definition> = { ...(before?.namespace === now.namespace && before) };
  const isRenamed = formatObjectName(target) !== formatObjectName(object);
  if (isRenamed) await assertNotProposed(context, gitops, formatFullName(view, target), { ownId: id });
  if (earlier.name !== now.name) {
    const found = await gitops.manifests.find(draft, { kind: 'ExternalSecret', target });
    if (found !== undefined && found.path !== object.path)
      throw unclearEdit(`${found.path} already defines an ExternalSecret with the new name`);
    // After the merge, the object in the cluster may be the pull request's own.
    if (isOpen && isRenamed) await assertNameIsFree(context, draft, { kind: 'ExternalSecret', target });
  }
  if (earlier.secret !== now.secret)
    await assertSecretIsFree(context, draft, { kind: 'ExternalSecret', target, secret });
}

export interface EditedWrite extends RequestedValues {
  readonly secret: SyncedSecret;
  /** The keys among `sources` that the edit added. */
  readonly added: readonly string[];
  /** Whether the proposal itself has reserved the path. */
  readonly isPlannedPath: boolean;
  /** own: the ExternalSecret read it before the pull request. planned: the request was checked for it. */
  readonly origin: 'own' | 'planned' | 'edit';
}

/** Throws unless the requester may have these values written. Returns whether the path exists. */
export async function checkWrite(context: RevisionContext, write: EditedWrite): Promise<boolean> {
  const { actor, permissions, gitops, call } = context;
  const { target, path, sources, origin } = write;
  const { namespace } = target;
  permissions.require(actor, 'propose', { namespace, path });
  if (origin === 'edit' && path !== gitops.pathFor(target)) assertMayChoose(context, target, path);
  if (sources.length === 0) return false;
  if (!write.isPlannedPath) await assertNotReserved(gitops, { target, path }, call);
  if (userProvidedNames(sources).some((name) => !write.added.includes(name)))
    permissions.require(actor, 'set', { namespace });
  assertIssuedKeysEntered(context, path, { target: formatFullName(context.view, target), sources });
  await assertNotAwaitingValue(context, write);
  const exists = await checkExistingPath(context, write);
  if (exists || origin === 'own') await assertCanAdd(context, write.secret, path);
  return exists;
}

/**
 * A new secret can't take a path that exists. An edit may add keys to one if the ExternalSecret already read it, or if
 * a grant's `paths` let the requester write there without any approval.
 */
async function checkExistingPath(
  context: RevisionContext,
  { target: { namespace }, path, origin }: EditedWrite,
): Promise<boolean> {
  const { actor, permissions, vault, call } = context;
  if (origin === 'own' || permissions.allows(actor, 'rotate', { namespace, path, isChosen: true })) {
    const keys = await vault.keys(path, call).catch(fallBackOn(['vault-missing', 'vault-deleted'], false));
    if (keys !== false) return true;
  }
  await assertPathIsFree(context, path);
  return false;
}
