/** The guard against a first value whose pull request isn’t approved, or generates that value itself. */

import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import { say, suggest } from '../../core/cards/message.ts';
import { adviceOf, type ChatelaineError, errorBeforeChange } from '../../core/errors.ts';
import { locate } from '../../core/names/locate.ts';
import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { GitHost, Proposal } from '../../core/ports/git-host.ts';
import { listInProse, plural } from '../../core/text.ts';
import type { View } from '../../engine/operation.ts';
import { rejectedError } from '../../engine/records/rejected.ts';
import { existingKeyNames } from '../../keys/selection/existing.ts';
import { dottedNames, readKeysOfVersions } from '../../keys/selection/versions.ts';
import { generatedSources, keyNamesOf, userProvidedNames } from '../../keys/values/sources.ts';
import type { Creation, Guard, GuardContext } from '../../workflows/gate/guard.ts';
import { approvalComment } from '../../workflows/proposals/approval-wording.ts';
import {
  namePullRequest,
  type ProposalProgress,
  type ProposalRecord,
} from '../../workflows/proposals/proposal.ts';
import type { ProposalServices } from '../../workflows/proposals/services.ts';
import { isInMount, mayBeInMount } from '../../workflows/proposals/views.ts';
import { mayConcernPath } from './rejected-proposals.ts';
import { isRevisable, revisedCommit, revisedProgress } from './revisions/revision.ts';

/** Refuses a key whose pull request is waiting for its approval, or for the values of its other keys. */
export const approval: Guard = async ({ creations }, context) => {
  for (const creation of creations) {
    await createFirstValueCheck(context)(creation.path, creation.keys, context.call);
    await assertNotGeneratedLater(context, creation);
  }
  return [];
};

/** A pull request overwrites nothing, so it would stop at such a value, and write none of its own. */
async function assertNotGeneratedLater(
  { gitops, call }: GuardContext,
  { path, keys, existing }: Creation,
): Promise<void> {
  if (gitops === undefined) return;
  for (const { record } of await gitops.proposals.list(call)) {
    const { merged, sources, progress } = record;
    if (merged === undefined || record.path !== path || !isInMount(gitops, record)) continue;
    const generated = keyNamesOf(generatedSources(sources)).filter((key) => keys.includes(key));
    const awaited = userProvidedNames(sources).filter((key) => !existing.includes(key));
    if (generated.length === 0 || awaited.length === 0) continue;
    throw errorBeforeChange({
      code: 'bad-argument',
      activity: 'checking the pull requests',
      problem: `${namePullRequest(progress)} generates ${listInProse(generated)} once ${listInProse(awaited)} ${plural(awaited.length, 'has', 'have')} been entered`,
      next: say`Enter ${listInProse(awaited)} with ${suggest('secret set', { target: progress.target, properties: awaited })}`,
    });
  }
}

/** Without these, an error from the Git host blocks every first value. */
type PathPorts = Partial<Pick<View, 'vault' | 'secretSync' | 'view'>>;

/**
 * Returns a check to run before the first value of a new key is written to Vault. The check throws not-permitted
 * while a proposal for these keys is waiting for approval. Threat: the requester merges the pull request without
 * approval, waits until the change is in the cluster, and writes the value with another command.
 *
 * The check throws record-rejected if an unreadable proposal may concern the path, even if no approval is required. A
 * value that a person enters must not appear in the text that its proposal published on the Git host, and that can't
 * be verified without reading the proposal.
 */
export function createFirstValueCheck({
  gitops,
  gitHost,
  ...ports
}: PathPorts & {
  readonly gitops?: Pick<ProposalServices, 'proposals' | 'approval' | 'view' | 'fleet'> | undefined;
  readonly gitHost?: GitHost | undefined;
}): (path: VaultPath, names: readonly KeyName[], call: Call) => Promise<void> {
  return async (path, names, call) => {
    if (gitops === undefined) return;
    const { readable, rejected } = await gitops.proposals.scan(call);
    const unknown = rejected.find((each) => mayConcernPath(each, path));
    if (unknown !== undefined)
      throw rejectedError(unknown, `checking whether the first value of ${names.join(', ')} was approved`);
    if (gitops.approval === 'anybody') return;
    const unapproved = readable.map(({ record }) => record).filter(({ merged }) => merged === undefined);
    const isFor = (place: Pick<ProposalRecord, 'path' | 'view'>, keys: readonly string[] = []): boolean =>
      place.path === path && mayBeInMount(gitops, place) && names.some((name) => keys.includes(name));
    const waiting = unapproved.find(
      (record) =>
        isFor(record, record.progress.properties) ||
        isFor(record.revised ?? {}, record.revised?.shown?.properties),
    );
    if (waiting !== undefined) throw await notApprovedYet(revisedProgress(waiting), gitHost, call);
    if (gitHost === undefined) return;
    const check = async (record: ProposalRecord): Promise<void> => {
      const { proposal } = record.progress;
      if (proposal === undefined) return;
      const pull = await gitHost.proposal(proposal.number, call).catch(async (error: unknown) => {
        if (!isRecoverable(error, call) || (await mayBeRedirectedTo(ports, record, { path, names }, call)))
          throw error;
        return undefined;
      });
      if (pull !== undefined) assertEditIsKnown(record, pull);
    };
    await Promise.all(unapproved.filter(isRevisable).map(check));
  };
}

/**
 * Whether a pull request that can't be read may be the reason for a write to this path. An edit can give its
 * ExternalSecret any name and path, so only a write that puts lost keys back in an unrelated secret doesn't count.
 */
async function mayBeRedirectedTo(
  { vault, secretSync, view }: PathPorts,
  { object }: ProposalRecord,
  { path, names }: { readonly path: VaultPath; readonly names: readonly KeyName[] },
  call: Call,
): Promise<boolean> {
  if (vault === undefined || secretSync === undefined || view === undefined) return true;
  const isRead = secretSync
    .readersOf(path)
    .some((each) => each.name === object.name || locate(view, each).namespace === object.namespace);
  if (isRead || (await existingKeyNames(vault, path, call)).length === 0) return true;
  const { versions } = await vault.metadata(path, call);
  const earlier = [...(await readKeysOfVersions({ vault, call }, path, versions)).values()].flatMap(
    dottedNames,
  );
  return names.some((name) => !earlier.includes(name));
}

/**
 * Throws if an edited pull request was merged, and it is unknown which path it reads. Threat: the requester edits it,
 * merges it, and writes the value before the bot's next poll, or hides the path in a template.
 */
function assertEditIsKnown(record: ProposalRecord, pull: Proposal): void {
  const { revised } = record;
  const commit = revisedCommit(record, pull);
  if (pull.state !== 'merged' || commit === undefined) return;
  if (revised?.commit === commit && revised.problem === undefined) return;
  throw errorBeforeChange({
    code: 'not-permitted',
    activity: 'checking the approval',
    problem: `no initial value can be written yet, because pull request #${pull.number} was edited and merged, and Chatelaine hasn’t confirmed its approval`,
    next: `Try again in a minute. If it has no approval, someone must approve it first. See ${pull.url}`,
  });
}

function howToApproveLate(pull: Proposal | undefined): string {
  return pull?.state === 'merged'
    ? `It is already merged, so they must comment \`${approvalComment(pull.head)}\` on it. `
    : '';
}

/** While the Git host can't be read, the record may be outdated, and the approval may already have been given. */
async function notApprovedYet(
  { properties: keys, proposal, target }: ProposalProgress,
  gitHost: GitHost | undefined,
  call: Call,
): Promise<ChatelaineError> {
  const refusal = { code: 'not-permitted', activity: 'checking the approval' } as const;
  const held = `the initial value for ${listInProse(keys)} can’t be written until`;
  const request = namePullRequest({ proposal });
  let pull: Proposal | undefined;
  try {
    pull = proposal && (await gitHost?.proposal(proposal.number, call));
  } catch (error) {
    if (!isRecoverable(error, call)) throw error;
    const problem = `${held} Chatelaine can check ${request}: ${error.problem}`;
    return errorBeforeChange({ ...refusal, problem, next: adviceOf(error) });
  }
  return errorBeforeChange({
    ...refusal,
    problem: `${held} someone else approves ${request}`,
    next: `${howToApproveLate(pull)}Chatelaine continues automatically once the pull request is approved. See ${proposal?.url ?? target}`,
  });
}
