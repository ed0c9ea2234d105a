/** Plans a manual edit of an encrypted file. */

import { errorBeforeChange } from '../../../core/errors.ts';
import type { KeyName } from '../../../core/names/names.ts';
import type { PlannedObject, RepositorySnapshot } from '../../../repository/manifests.ts';
import { parseTarget } from '../../../workflows/proposals/parse-target.ts';
import type { ProposeState } from '../../../workflows/proposals/proposal.ts';
import {
  type ProposalContext,
  type ProposalServices,
  requireGitHost,
  requireProposalServices,
} from '../../../workflows/proposals/services.ts';
import { readBase } from './repository.ts';
import { stateForChange } from './state.ts';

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
  const host = requireGitHost(context);
  const target = parseTarget(name, context.view);
  context.permissions.require(context.actor, 'propose', { namespace: target.namespace });
  const { commit, snapshot } = await readBase(context, gitops, target);
  const object = await gitops.manifests.find(snapshot, { kind: 'Secret', target });
  if (object === undefined) return undefined;
  await assertEncrypted(gitops, snapshot, object);
  const { sharedWith } = object;
  const notes =
    sharedWith === undefined
      ? []
      : [`${object.path} is shared, because ${sharedWith}. This change applies everywhere the file is used.`];
  const plan = { files: [{ path: object.path, text: '' }], notes, object };
  const facts = { change: 'edit', target, category: 'bootstrap', plan, reason } as const;
  const state = stateForChange(context, facts, commit, { properties: [...keys] });
  const { url } = await host.info(context.call);
  const { base } = host;
  const compare = `${url}/compare/${base}...${state.branch}?expand=1`;
  return { ...state, files: [], edit: { base, url: compare } };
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
