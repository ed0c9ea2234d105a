/** Plans the manual edit with which `secret new` adds a key to an encrypted file. */

import { errorBeforeChange } from '../../../core/errors.ts';
import { formatFullName } from '../../../core/names/locate.ts';
import type { KeyName } from '../../../core/names/names.ts';
import type { PlannedObject, RepositorySnapshot } from '../../../repository/manifests.ts';
import { parseTarget } from '../../../workflows/proposals/parse-target.ts';
import type { ProposeState } from '../../../workflows/proposals/proposal.ts';
import {
  type ProposalContext,
  type ProposalServices,
  requireProposalServices,
} from '../../../workflows/proposals/services.ts';
import { checkEdit, planGuidedEdit, readLocatedFile } from '../encrypted/plan.ts';
import { readBase } from './repository.ts';

export interface EditRequest {
  /** The secret's namespace and name, such as `flux-system/github`. */
  readonly target: string;
  /** The keys to add or change. */
  readonly keys: readonly KeyName[];
  readonly reason?: string | undefined;
}

/**
 * Plans a proposal in which the requester edits the file, and changes nothing yet. The bot can't make the edit: SOPS
 * computes a checksum over all values, so only someone who can decrypt them can change the file. Returns undefined if
 * the repository has no such file.
 */
export async function planEdit(
  context: ProposalContext,
  { target: name, keys, reason }: EditRequest,
): Promise<ProposeState | undefined> {
  const gitops = requireProposalServices(context.gitops);
  const target = parseTarget(name, context.view);
  context.permissions.require(context.actor, 'propose', { namespace: target.namespace });
  const { commit, snapshot } = await readBase(context, gitops, target);
  const object = await gitops.manifests.find(snapshot, { kind: 'Secret', target });
  if (object === undefined) return undefined;
  await assertEncrypted(gitops, snapshot, object);
  const located = await readLocatedFile({
    name: formatFullName(context.view, target),
    object,
    commit,
    snapshot,
  });
  return planGuidedEdit(context, await checkEdit(context, located, { keys, reason }), undefined);
}

/**
 * Throws manifest-refused if the file has plaintext where it should have encrypted values, as happens if someone
 * edits it without SOPS.
 */
async function assertEncrypted(
  { manifests }: Pick<ProposalServices, 'manifests'>,
  snapshot: RepositorySnapshot,
  object: PlannedObject,
): Promise<void> {
  const text = (await snapshot.repository.readFile(object.path)) ?? '';
  const problem = manifests.encryptionProblem(text, object);
  if (problem === undefined) return;
  throw errorBeforeChange({
    code: 'manifest-refused',
    activity: `checking ${object.path}`,
    problem: `can’t change ${object.path}, because ${problem}`,
    next: 'Edit the file in your own pull request.',
  });
}
