/** Lets a user choose generated values for the keys that a reviewer added to a pull request. */

import { assertIssuedKeysEntered } from '../../../changes/checks/path-checks.ts';
import type { Card } from '../../../core/cards/card.ts';
import { type ChatelaineError, errorBeforeChange } from '../../../core/errors.ts';
import { type CommitId, formatObjectName, type KeyName, type VaultPath } from '../../../core/names/names.ts';
import { listKeys, plural } from '../../../core/text.ts';
import type { PassedPlan, PlannedWork } from '../../../engine/operation.ts';
import { existingKeyNames } from '../../../keys/selection/existing.ts';
import { keyNamesOf, userProvidedNames } from '../../../keys/values/sources.ts';
import { adaptToDecoding } from '../../../workflows/new-values/decoded-values.ts';
import { adaptToFlux, secretsOf } from '../../../workflows/new-values/substituted-values.ts';
import { parseTarget } from '../../../workflows/proposals/parse-target.ts';
import { defaultApplyTimeoutMs, type StoredProposal } from '../../../workflows/proposals/proposal.ts';
import type { NewSecretRequest } from '../../../workflows/proposals/request.ts';
import { type ProposalContext, requireProposalServices } from '../../../workflows/proposals/services.ts';
import { isInMount, targetInView } from '../../../workflows/proposals/views.ts';
import { applyType, stateAfterMerge } from '../apply/apply.ts';
import { plannedWrite } from '../apply/write-values.ts';
import { pullRequestLinks } from '../cards.ts';

/**
 * Stores the requested formats in the merged proposal, whose operation then writes all its values together. Returns
 * undefined unless a merged proposal is waiting for a decision on every requested key.
 */
export async function generateAddedKeys(
  context: ProposalContext & { reviewWork(work: PlannedWork): Promise<PassedPlan> },
  request: NewSecretRequest,
  warnings: readonly string[],
): Promise<Card | undefined> {
  const { actor, permissions, secretSync, call } = context;
  const gitops = requireProposalServices(context.gitops);
  const keys = keyNamesOf(request.sources);
  const waiting = await findWaiting(context, request);
  if (waiting === undefined) return undefined;
  const { stored, merged, path } = waiting;
  const { record } = stored;
  const { where = path, revision } = record.progress;
  // The approval covers the requester's write. Anyone else must be allowed to write to the path without one.
  const permission = actor.id === record.actor.id ? 'propose' : 'rotate';
  permissions.require(actor, permission, { namespace: record.object.namespace, path });
  assertIssuedKeysEntered(context, path, request);
  const activity = `adding to ${request.target}`;
  const readers = secretSync.readersOf(path);
  const chosen = adaptToDecoding(adaptToFlux(context, request.sources, secretsOf(readers)), {
    readers,
    path,
    activity,
  });
  const sources = [...record.sources.filter(({ name }) => !keys.includes(name)), ...chosen];
  const addedKeys = revision?.addedKeys.filter((key) => !keys.includes(key)) ?? [];
  const progress = {
    ...record.progress,
    written: plannedWrite(sources, where, addedKeys),
    notes: [...warnings, ...record.progress.notes].slice(0, 10),
    revision: revision && { ...revision, addedKeys },
  };
  const updated = { ...record, sources, progress };
  const timeouts = { applyMs: defaultApplyTimeoutMs, syncMs: context.settings.syncSeconds * 1000 };
  const { answers } = await context.reviewWork({
    kind: applyType.kind,
    state: stateAfterMerge(updated, merged, timeouts),
  });
  const checkRequestedAt = new Date(context.clock.now()).toISOString();
  if ((await gitops.proposals.change(stored, { ...updated, answers, checkRequestedAt }, call)) === undefined)
    throw changedMeanwhile(activity);
  return {
    state: 'info',
    title: `${listKeys(keys)} in ${progress.target} will be generated`,
    lines: [
      `Chatelaine writes ${plural(keys.length, 'it', 'them')} to ${where} once no other key is waiting for a value, and reports the result in the pull request’s message.`,
    ],
    links: pullRequestLinks(progress),
  };
}

/** Finds the request to whose pull request a reviewer added all these keys. */
export async function findProposalAdding(
  { gitops, view, call }: Pick<ProposalContext, 'gitops' | 'view' | 'call'>,
  name: string,
  keys: readonly KeyName[],
): Promise<StoredProposal | undefined> {
  if (gitops === undefined || keys.length === 0) return undefined;
  const target = formatObjectName(parseTarget(name, view));
  return (await gitops.proposals.list(call)).find(
    ({ record }) =>
      isInMount(gitops, record) &&
      targetInView(gitops, record) === target &&
      keys.every((key) => record.progress.revision?.addedKeys.includes(key)),
  );
}

async function findWaiting(
  context: ProposalContext,
  request: NewSecretRequest,
): Promise<
  { readonly stored: StoredProposal; readonly merged: CommitId; readonly path: VaultPath } | undefined
> {
  const { vault, call } = context;
  const keys = keyNamesOf(request.sources);
  if (userProvidedNames(request.sources).length > 0) return undefined;
  const stored = await findProposalAdding(context, request.target, keys);
  if (stored === undefined) return undefined;
  const { merged, path } = stored.record;
  if (merged === undefined || path === undefined) return undefined;
  const existing = await existingKeyNames(vault, path, call);
  return keys.some((key) => existing.includes(key)) ? undefined : { stored, merged, path };
}

function changedMeanwhile(activity: string): ChatelaineError {
  return errorBeforeChange({
    code: 'kubernetes-conflict',
    activity,
    problem: 'the request was updated at the same time',
    next: 'Try again.',
  });
}
