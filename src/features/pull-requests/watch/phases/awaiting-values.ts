/** Holds an approved merge until Vault is available, and has the values that people must enter. */

import { findWaitingRequests } from '../../../../changes/entry/waiting-requests.ts';
import { timeoutSignal } from '../../../../core/async/timer.ts';
import { describeUnknown, fallBackOn, isTransient } from '../../../../core/errors.ts';
import type { CommitId, KeyName } from '../../../../core/names/names.ts';
import { type ApplyDelay, overdueDelay, overdueMs } from '../../../../core/ports/deployer.ts';
import { unrecordedWrites } from '../../../../keys/catalog/unrecorded-writes.ts';
import { existingKeyNames } from '../../../../keys/selection/existing.ts';
import { pathStateOf } from '../../../../keys/state/path.ts';
import { userProvidedNames } from '../../../../keys/values/sources.ts';
import type { StoredProposal } from '../../../../workflows/proposals/proposal.ts';
import { findChangeAt } from '../../apply/change-in-git.ts';
import { applyCommit, describeManualApply } from '../../apply/deploy-commit.ts';
import { findDeployTarget } from '../../apply/deploy-target.ts';
import { missingValues } from '../../apply/write-values.ts';
import { pullRequestLinks } from '../../cards.ts';
import type { ProposalPhase } from '../../phase.ts';
import { unfitKeys } from '../../unfit-values.ts';
import { checkKeptValues } from '../kept-values.ts';
import {
  abandonedMergeCard,
  awaitingDeployerCard,
  awaitingValuesCard,
  awaitingVaultCard,
  revertedMerge,
  valuesNeededCard,
  valuesNeededComment,
} from '../merge-cards.ts';
import { freezeBlocking, isDueToExpire } from '../options.ts';
import { notifyOnce, type PhaseContext } from './context.ts';

/** How long to wait for the deployer to list an object that it has applied. */
const inventoryTimeoutMs = 10_000;

/**
 * Returns the proposal once Vault has the entered values. If the proposal expires first, it is applied without
 * them.
 */
export async function awaitValues(
  context: PhaseContext,
  { commit }: ProposalPhase<'awaiting-values'>,
): Promise<StoredProposal | undefined> {
  const { stored, vault, messages, call } = context;
  const { record } = stored;
  if (isDueToExpire(context, record)) return stored;
  const outage = await findVaultOutage(context);
  if (outage !== undefined) {
    await messages.show(record, awaitingVaultCard(record.progress, outage), call);
    return undefined;
  }
  const missing = await missingValues(vault, record, call);
  if (hasNoValue(record, missing) && (await wasTakenBack(context, commit))) {
    const card = abandonedMergeCard(record.progress, revertedMerge(context.gitHost.base), undefined);
    await messages.showFinal(record, card, call);
    await context.gitops.proposals.forget(stored, call);
    return undefined;
  }
  if (missing === undefined || missing.length === 0)
    return (await isUnconfirmed(context)) ? undefined : stored;
  await ((await ensureDeployed(context, commit)) ? askForValues(context, missing) : showDeploying(context));
  return undefined;
}

/** `missing` is undefined if the newest version is deleted, as after the removal of the secret. */
function hasNoValue({ sources }: StoredProposal['record'], missing: readonly KeyName[] | undefined): boolean {
  return (
    missing === undefined || (missing.length > 0 && missing.length === userProvidedNames(sources).length)
  );
}

/** Whether a later commit has taken out one of the keys, or the whole ExternalSecret. Its file may only have moved. */
async function wasTakenBack(context: PhaseContext, commit: CommitId): Promise<boolean> {
  const { stored, gitHost, cluster, secretSync, call } = context;
  const { object, progress } = stored.record;
  const head = await gitHost.head(gitHost.base, call);
  if (head === undefined || head === commit) return false;
  const change = { object, commit, progress: { ...progress, change: 'add' as const } };
  const presence = await findChangeAt(gitHost, change, head, call);
  if (presence !== 'no-file') return presence === 'reverted';
  return cluster.health().ready && secretSync.externalSecret(object) === undefined;
}

/** Whether a `set` request has yet to learn if the newest version has its value, or has left that version undelivered. */
async function isUnconfirmed({ stored, records, ports, call }: PhaseContext): Promise<boolean> {
  const { path, sources } = stored.record;
  if (path === undefined || userProvidedNames(sources).length === 0) return false;
  const waiting = await findWaitingRequests({ records, view: ports.view, call }, [path]);
  const left = (await records.of(unrecordedWrites).scan(call)).readable
    .map(({ record }) => record)
    .filter((each) => each.vault === ports.vault.identity && each.path === path);
  if (waiting.length + left.length === 0) return false;
  const metadata = await ports.vault.metadata(path, call);
  const { currentVersion } = metadata;
  if ((pathStateOf(metadata).delivered ?? 0) >= currentVersion) return false;
  return (
    waiting.some(({ before }) => before < currentVersion) ||
    left.some(({ version }) => version === currentVersion)
  );
}

/** Also asks for unfit kept values, because entering only the `absent` ones would restart the app with them. */
async function askForValues(context: PhaseContext, absent: readonly KeyName[]): Promise<void> {
  const { stored, gitops, gitHost, messages, call } = context;
  const { record } = stored;
  const progress = { ...record.progress, unfit: await checkKeptValues(context, record) };
  const missing = [...absent, ...unfitKeys(progress)];
  await messages.show(record, awaitingValuesCard(progress, missing, record.expiresAt), call);
  if (record.valuesRequested === true) return;
  const { actor } = record;
  const card = valuesNeededCard(progress, missing);
  if (actor.surface === 'terminal' && progress.proposal !== undefined) {
    await messages.post(record, { ...card, links: pullRequestLinks(progress) }, 'needs values', call);
    const comment = { mark: 'needs-values', text: valuesNeededComment(progress, missing) };
    await gitHost
      .comment(progress.proposal.number, comment, call)
      .catch(fallBackOn(['forge-denied', 'forge-archived'], undefined));
  } else await messages.reply(record, card, 'needs values', call);
  await gitops.proposals.change(stored, { ...record, valuesRequested: true }, call);
}

async function showDeploying(context: PhaseContext): Promise<void> {
  const { stored, deployer, messages, memory, clock, call } = context;
  // Each request to the deployer ends before it is overdue, so the time is kept here.
  if (memory.delay?.needsPerson !== false) memory.delayedSince = undefined;
  memory.delayedSince ??= clock.monotonic();
  const isOverdue = clock.monotonic() - memory.delayedSince >= overdueMs;
  const delay = memory.delay && isOverdue ? overdueDelay(memory.delay.what) : memory.delay;
  const card = awaitingDeployerCard(stored.record.progress, deployer.name, delay);
  await messages.show(stored.record, card, call);
  if (delay?.needsPerson) await notifyOnce(context, card, delay.isOverdue ? 'is overdue' : 'is not applied');
}

/**
 * Returns why Vault is unavailable, if it is. This is checked before the 'apply' operation starts, because unsealing
 * can take hours, and the operation would time out.
 */
async function findVaultOutage({ stored, vault, call }: PhaseContext): Promise<string | undefined> {
  const { path } = stored.record;
  if (path === undefined) return undefined;
  try {
    await existingKeyNames(vault, path, call);
    return undefined;
  } catch (error) {
    if (call.signal.aborted) throw error;
    // Only a temporary error delays the 'apply' operation. With any other error, the operation starts and reports
    // that error itself.
    return isTransient(error) ? error.problem : undefined;
  }
}

/**
 * Returns whether the ExternalSecret is in the cluster, which people need before they can enter a value. If it isn't,
 * asks the deployer to apply it, in the background.
 */
async function ensureDeployed(context: PhaseContext, commit: CommitId): Promise<boolean> {
  const { stored, cluster, secretSync, deployer, memory, log } = context;
  const { object, requestId } = stored.record;
  if (!cluster.health().ready) return false;
  if (secretSync.externalSecret(object) !== undefined) {
    memory.delay = undefined;
    return deployer.cannotVerifyReview === true || trackInventory(context);
  }
  if (memory.isDeploying === true || (await freezeBlocking(context, stored.record)) !== undefined)
    return false;
  memory.isDeploying = true;
  void deploy(context, commit)
    .catch((error: unknown) => {
      log.warn(
        { requestId, reason: describeUnknown(error) },
        `${deployer.name} not asked to apply a proposal`,
      );
    })
    .finally(() => {
      memory.isDeploying = false;
    });
  return false;
}

async function deploy(context: PhaseContext, commit: CommitId): Promise<void> {
  const { record } = context.stored;
  // The request outlasts this check, so it needs its own deadline.
  const call = {
    signal: timeoutSignal(context.applyMs),
    requestId: record.requestId,
    actor: record.actor,
  };
  const onDelay = async (delay: ApplyDelay): Promise<void> => {
    context.memory.delay = delay;
  };
  const target = await findDeployTarget(context, record, call);
  if (target.unit !== undefined)
    await applyCommit(
      context,
      { ...target, merged: { ...record, commit }, mark: record.id, onDelay, waitsForResume: true },
      call,
    );
  else if (target.isAppliedElsewhere)
    await onDelay({ what: describeManualApply(target.why, record.object, commit), needsPerson: false });
}

/**
 * Returns whether to stop waiting for the ExternalSecret to appear in the deployer's inventory (its list of applied
 * objects). An object appears there a moment after it is applied, and a person's permission to enter a value can
 * depend on that entry. If it never appears, people are asked for the value anyway.
 */
function trackInventory({ stored, secretSync, deployer, memory, clock }: PhaseContext): boolean {
  if (deployer.reviewedSources(secretSync.definingObjects(stored.record.object)).length > 0) return true;
  memory.unlistedSince ??= clock.monotonic();
  return clock.monotonic() - memory.unlistedSince >= inventoryTimeoutMs;
}
