/**
 * Converts an old proposal to the current format, after comparing it with its pull request.
 *
 * Threat: a forged record that names another requester, so that the real requester can approve their own change, or that
 * attaches another Vault path to an approved pull request. The result never contains an approval, a merge or a pushed
 * commit, so only a review or an `/approve` comment on the Git host can satisfy the second-person rule.
 */

import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import type { Clock } from '../../core/clock.ts';
import { type Actor, formatObjectName } from '../../core/names/names.ts';
import type { GitHost, Proposal } from '../../core/ports/git-host.ts';
import { dayMs } from '../../core/time.ts';
import { keyNamesOf } from '../../keys/values/sources.ts';
import type { ProposalProgress, ProposalRecord } from '../../workflows/proposals/proposal.ts';
import type { ProposalServices } from '../../workflows/proposals/services.ts';
import { findApprovers, firstApproval, plannedWrite } from '../pull-requests/exports.ts';
import type { OldProposal } from './old-formats.ts';

export interface ProposalSources {
  /** Absent if no Git host is configured. */
  readonly git?: {
    readonly host: Pick<GitHost, 'base' | 'info' | 'proposal'>;
    readonly settings: Pick<ProposalServices, 'approval' | 'people' | 'groups' | 'expiryDays'>;
  };
  readonly mount: string;
  readonly clock: Pick<Clock, 'now'>;
}

export type ProposalConversion =
  { readonly converted: ProposalRecord; readonly state?: Proposal['state'] } | { readonly problem: string };

/**
 * Returns the converted record, or the reason why it can't be signed. Changes nothing. If the Git host can't be read,
 * that is returned as the `problem` instead of being thrown.
 */
export async function convertProposal(
  old: OldProposal,
  { git, mount, clock }: ProposalSources,
  call: Call,
): Promise<ProposalConversion> {
  if (git === undefined) return { problem: 'the configuration has no `git` section' };
  return attempt(call, async () => {
    const inconsistency = findInconsistency(old);
    if (inconsistency !== undefined) return { problem: inconsistency };
    const { bot, url } = await git.host.info(call);
    const { base } = git.host;
    const pull = old.story.proposal && (await git.host.proposal(old.story.proposal.number, call));
    const mismatch = findMismatch(old, pull, bot);
    if (mismatch !== undefined) return { problem: mismatch };
    const converted: ProposalRecord = {
      ...commonFields(old),
      progress: {
        ...progressOf(old, mount),
        approvers: findApprovers(git.settings, old.actor),
        ...pullRequestFields(pull, git.settings, old.actor),
      },
      ...(old.story.change === 'edit' && {
        edit: { base, url: `${url}/compare/${base}...${old.branch}?expand=1` },
      }),
      // Set a new expiry date. The old one may have passed during the upgrade, and the bot would then close the pull
      // request at once.
      expiresAt: new Date(clock.now() + git.settings.expiryDays * dayMs).toISOString(),
    };
    return { converted, state: pull?.state };
  }).recover((error) => ({ problem: `it can't be checked: ${error.problem}` }));
}

function pullRequestFields(
  pull: Proposal | undefined,
  settings: Pick<ProposalServices, 'approval'>,
  requester: Actor,
): Pick<ProposalProgress, 'proposal' | 'approval'> {
  if (pull === undefined) return {};
  return { proposal: { number: pull.number, url: pull.url }, approval: firstApproval(settings, requester) };
}

/** Checks the rules that every record written by the old release follows. */
function findInconsistency({ story, makings, path, object }: OldProposal): string | undefined {
  if (story.target !== formatObjectName(object)) return 'it refers to two different secrets';
  const written = keyNamesOf(makings);
  if (story.change === 'add' && written.toSorted().join() !== story.properties.toSorted().join())
    return 'the keys that it would write don’t match the keys that it lists';
  // If a removal has a Vault path, the whole path is deleted. So a removal of only some keys must not have one.
  const mayHavePath = story.change === 'remove' ? story.properties.length === 0 : story.change !== 'edit';
  return path === undefined || mayHavePath ? undefined : 'it refers to an unexpected Vault path';
}

const titleVerbs = { new: 'Add the ', add: 'Add ', remove: 'Remove ' } as const;

function findMismatch(old: OldProposal, pull: Proposal | undefined, bot: string): string | undefined {
  const { change } = old.story;
  if (pull === undefined) return change === 'edit' ? undefined : 'it doesn’t refer to a pull request';
  if (pull.branch !== old.branch) return `pull request #${pull.number} is for another branch`;
  // For an edit of an encrypted file, a person opens the pull request, so its author and text can't be checked. That
  // is safe, because merging it writes nothing to Vault.
  if (change === 'edit') return undefined;
  if (pull.author.toLowerCase() !== bot.toLowerCase())
    return `the bot did not open pull request #${pull.number}`;
  const difference = pull.title.startsWith(titleVerbs[change]) ? findDifference(old, pull.body) : 'change';
  return difference && `pull request #${pull.number} names a different ${difference}`;
}

/** Compares the record with the description that the old release wrote into the pull request. */
function findDifference({ actor, object, path, story }: OldProposal, body: string): string | undefined {
  const requester = /\(`([^`]+)`\) asked Chatelaine for this\./.exec(body)?.[1];
  const rows = body.split(/\r?\n/);
  const hasRow = (start: string): boolean => rows.some((row) => row.startsWith(start));
  if (requester !== actor.id) return 'requester';
  if (!hasRow(`| Object | ${object.kind} \`${formatObjectName(object)}\` |`)) return 'secret';
  if (!rows.some((row) => row.startsWith('| Files |') && row.includes(`\`${object.path}\``))) return 'file';
  if (path !== undefined && !hasRow(`| Path in Vault | \`${path}\` |`)) return 'Vault path';
  return story.properties.every((key) => hasRow(`| \`${key}\` |`)) ? undefined : 'key';
}

function commonFields(old: OldProposal): Omit<ProposalRecord, 'progress' | 'expiresAt'> {
  const { id, requestId, actor, place, shown, branch, object, path, openedAt } = old;
  const files = [object.path];
  const sources = sourcesOf(old);
  return {
    id,
    requestId,
    actor,
    replyTo: place,
    messageRef: shown,
    branch,
    object,
    path,
    files,
    sources,
    openedAt,
  };
}

/**
 * Returns the keys whose values the bot still has to write after approval, which is only the case when keys are
 * added. For a new secret, the old release wrote the values before it opened the pull request, so they must not be
 * generated again.
 */
function sourcesOf({ story, makings }: OldProposal): ProposalRecord['sources'] {
  return story.change === 'add' ? makings : [];
}

function progressOf(old: OldProposal, mount: string): ProposalProgress {
  const { target, category, change, properties, notes, reason, keys } = old.story;
  const { kind, path: file } = old.object;
  const progress = { target, category, change, properties, notes, reason, keys, kind, file };
  if (old.path === undefined) return progress;
  const where = `${mount}/${old.path}`;
  if (change === 'remove') return { ...progress, where };
  if (change === 'add') return { ...progress, where, written: plannedWrite(sourcesOf(old), where) };
  const note = `An older Chatelaine release has already written the values to ${where}. They will remain there even if the pull request is closed.`;
  return {
    ...progress,
    where,
    notes: [note.slice(0, 500), ...notes].slice(0, 10),
    written: { state: 'done', text: 'the values were written before the upgrade' },
  };
}
