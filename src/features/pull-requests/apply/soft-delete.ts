/** Soft-deletes a removed secret's path in Vault after the merge. */

import { otherHolder } from '../../../changes/delivery/inventory.ts';
import { findOtherHolders } from '../../../changes/delivery/other-holders.ts';
import { nameHolders } from '../../../changes/verdict/inventory-cards.ts';
import type { Call } from '../../../core/async/call.ts';
import { attempt } from '../../../core/async/interruption.ts';
import { retryWhileUnavailable } from '../../../core/async/retry.ts';
import { sentence } from '../../../core/cards/card.ts';
import { locateName, qualifiedName } from '../../../core/names/locate.ts';
import { formatObjectName, VaultPath } from '../../../core/names/names.ts';
import { permitted } from '../../../core/permit.ts';
import { viewField } from '../../../core/ports/fleet.ts';
import { type SecretMetadata, writtenTime } from '../../../core/ports/vault.ts';
import { describeReason } from '../../../core/reasons/reason.ts';
import type { PathUse } from '../../../core/reasons/removals.ts';
import { dayMs } from '../../../core/time.ts';
import { deletionOf } from '../../../engine/gate.ts';
import {
  type ApplyContext,
  type StepProgress,
  unverifiedStep,
} from '../../../workflows/proposals/proposal.ts';
import { type ProposalServices, requireGitHost } from '../../../workflows/proposals/services.ts';
import { snapshotAt } from '../plan/repository.ts';

/** The timeout for searching the repository and deleting in Vault. */
const deleteTimeoutMs = 5 * 60_000;

/** Limits the names that the journal stores. A message has no room for more. */
const maxNames = 50;

/**
 * Deletes all versions in a way that a person can undo, and schedules a reminder for the end of the grace period. If
 * the base branch or the cluster may still refer to the path, deletes nothing and returns the reason. Safe to repeat.
 */
export async function softDelete(
  context: ApplyContext,
  gitops: ProposalServices,
  path: VaultPath,
): Promise<StepProgress> {
  const where = `${context.vault.mount}/${path}`;
  const call = context.within(deleteTimeoutMs);
  return attempt(context.call, async () => {
    const use =
      (await findUseInCluster(context, path, call)) ?? (await findUseInGit(context, gitops, path, call));
    if (use !== undefined) return unverifiedStep('unverifiable', { code: 'path-in-use', where, use });
    const metadata = await retryWhileUnavailable(context.clock, call, () =>
      context.vault.metadata(path, call),
    );
    const { currentVersion } = metadata;
    const versions = Array.from({ length: currentVersion }, (_, index) => index + 1);
    const passGate = context.gateFor(() => deletionOf(path));
    const lateUse = await retryWhileUnavailable(context.clock, call, async () => {
      const permit = await passGate();
      // Check the cluster again right before deleting. An ExternalSecret may have started to read the path while the
      // repository was searched or Vault was unavailable.
      const inUse = (await findUseInCluster(context, path, call)) ?? findLaterWrite(context, metadata);
      if (inUse === undefined) await context.vault.deleteVersions(path, versions, permitted(permit, call));
      return inUse;
    });
    if (lateUse !== undefined)
      return unverifiedStep('unverifiable', { code: 'path-in-use', where, use: lateUse });
    const until = await scheduleReminder(context, gitops, { path, version: currentVersion }, call);
    const text = `deleted ${where} (v${currentVersion}) from Vault. You can restore it until ${until}`;
    return { state: 'done', text };
  }).recover((error) => {
    if (error.code === 'vault-missing') return { state: 'done', text: `${where} is already gone from Vault` };
    return unverifiedStep('failed', { code: 'delete-failed', where, error: error.problem });
  });
}

/** The review and the deployer can each take weeks, and nobody has agreed to delete a value from that time. */
function findLaterWrite(
  { state }: ApplyContext,
  { currentVersion: version, versions }: SecretMetadata,
): PathUse | undefined {
  const writtenAt = writtenTime(versions.find((each) => each.version === version)) ?? '';
  return Date.parse(writtenAt) > Date.parse(state.requestedAt ?? '')
    ? { code: 'written-since', version }
    : undefined;
}

async function findUseInCluster(
  context: ApplyContext,
  path: VaultPath,
  call: Call,
): Promise<PathUse | undefined> {
  const { cluster, secretSync } = context;
  const [unreachable] = cluster.health().unreachable ?? [];
  if (unreachable !== undefined) return { code: 'cluster-unreachable', cluster: unreachable };
  if (!cluster.health().ready) return { code: 'cluster-unreachable' };
  const holders = await findOtherHolders({ ...context, call }, { secrets: [], paths: [path] });
  // The pull request warned of the workloads that its own ExternalSecret served, and was approved.
  const fullName = (name: string): string => qualifiedName(locateName(context.view, name));
  const removed = fullName(context.state.progress.target);
  const others = holders.filter(
    ({ reason }) => reason?.code !== 'secret-orphaned' || fullName(reason.target) !== removed,
  );
  const readers = secretSync.possibleReadersOf(path);
  if (readers.length > 0)
    return { code: 'external-secrets', names: readers.slice(0, maxNames).map(formatObjectName) };
  if (others.length === 0) return undefined;
  // An entry without a kind stands for objects that the bot couldn't list. Its reason tells the user how to fix that,
  // so it is appended.
  const unlisted = others.find(({ kind }) => kind === '');
  return {
    code: 'other-holders',
    holders: nameHolders(others.map(otherHolder)),
    advice: unlisted?.reason && sentence(describeReason(unlisted.reason)),
  };
}

async function findUseInGit(
  context: ApplyContext,
  { manifests }: ProposalServices,
  path: VaultPath,
  call: Call,
): Promise<PathUse | undefined> {
  const host = requireGitHost(context);
  const { files, unreadable, isComplete } = await retryWhileUnavailable(context.clock, call, async () => {
    const head = await host.head(host.base, call);
    if (head === undefined) return { files: [], unreadable: [], isComplete: false };
    return manifests.references(snapshotAt(host, context.deployer, head, call).repository, path);
  });
  if (files.length > 0) return { code: 'files', names: files.slice(0, maxNames), branch: host.base };
  if (unreadable.length > 0)
    return { code: 'unreadable-files', names: unreadable.slice(0, maxNames), branch: host.base };
  return isComplete ? undefined : { code: 'search-incomplete' };
}

/**
 * Stores the record that triggers the reminder to destroy the path. Returns the time at which the grace period ends.
 */
async function scheduleReminder(
  context: ApplyContext,
  { deletedPaths, graceDays }: ProposalServices,
  { path, version }: { readonly path: VaultPath; readonly version: number },
  call: Call,
): Promise<string> {
  const { id, requestId, actor, replyTo, clock } = context;
  const now = clock.now();
  const until = new Date(now + graceDays * dayMs).toISOString();
  const record = {
    id,
    requestId,
    actor: { ...actor },
    replyTo: { ...replyTo },
    ...viewField(context),
    target: context.state.progress.target,
    path,
    version,
    at: new Date(now).toISOString(),
    until,
  };
  await retryWhileUnavailable(clock, call, () => deletedPaths.keep(record, call));
  return until;
}
