/** Starts the 'apply' operation for a verified merge, once Vault has the values that people must enter. */

import type { Call } from '../../../core/async/call.ts';
import { describeUnknown, isTransient } from '../../../core/errors.ts';
import type { CommitId } from '../../../core/names/names.ts';
import { start } from '../../../engine/start.ts';
import type { ApplyDelay } from '../../../ports/deployer.ts';
import { existingKeyNames } from '../../../secrets/keys/existing.ts';
import { applyType, stateAfterMerge } from '../../apply/apply.ts';
import { applyCommit, describeManualApply } from '../../apply/deploy-commit.ts';
import { findDeployTarget } from '../../apply/deploy-target.ts';
import { missingValues } from '../../apply/write-values.ts';
import type { ProposalRecord, StoredProposal } from '../../proposal.ts';
import {
  awaitingDeployerCard,
  awaitingValuesCard,
  awaitingVaultCard,
  valuesNeededCard,
} from '../merge-cards.ts';
import type { ProposalMessages } from '../messages.ts';
import {
  freezeBlocking,
  idAfterMerge,
  isDueToExpire,
  type ProposalWatchOptions,
  proposalCheckTimeoutMs,
} from '../options.ts';
import { frozenProposalCard } from '../waiting-cards.ts';

/** How long to wait for the deployer to list an object that it has applied. */
const inventoryTimeoutMs = 10_000;

export class VerifiedProposals {
  readonly #options: ProposalWatchOptions;
  readonly #messages: ProposalMessages;
  readonly #onApplyEnded: (id: string) => void;
  /** When each 'apply' operation that is running in this process was started, by proposal ID. */
  readonly #beingApplied = new Map<string, number>();
  /** The IDs of proposals with a request to the deployer in progress. */
  readonly #deploying = new Set<string>();
  /** When an ExternalSecret was first seen in the cluster but not in the deployer's inventory, by proposal ID. */
  readonly #unlistedSince = new Map<string, number>();
  /** Why an ExternalSecret hasn't been applied to the cluster yet, by proposal ID. */
  readonly #delays = new Map<string, ApplyDelay>();
  /** The delays that the requester has been notified of. */
  readonly #notified = new WeakSet<ApplyDelay>();

  constructor(options: ProposalWatchOptions, messages: ProposalMessages, onApplyEnded: (id: string) => void) {
    this.#options = options;
    this.#messages = messages;
    this.#onApplyEnded = onApplyEnded;
  }

  isBeingApplied(id: string): boolean {
    return this.#beingApplied.has(id);
  }

  /**
   * Deletes the stored proposal if its 'apply' operation has been waiting for a long time, for example for a manual
   * sync. The operation can finish without it. Keeping it would suppress the alerts for the secret for that whole
   * time.
   */
  async releaseIfWaiting(stored: StoredProposal, call: Call): Promise<void> {
    const { clock, applyMs, operations, gitops } = this.#options;
    const { id } = stored.record;
    const now = clock.monotonic();
    if (now - (this.#beingApplied.get(id) ?? now) < applyMs) return;
    if ((await operations.journalState(idAfterMerge(id), call)) === 'open')
      await gitops.proposals.forget(stored, call);
  }

  /**
   * Starts the 'apply' operation once Vault has the values that people must enter. It doesn't matter who wrote them,
   * or how. If the proposal expires first, it is applied without them.
   */
  async check(stored: StoredProposal, commit: CommitId, call: Call): Promise<void> {
    const { gitops, vault } = this.#options;
    const messages = this.#messages;
    const { record } = stored;
    const { expiresAt, progress } = record;
    const isExpired = isDueToExpire(this.#options, record);
    const outage = isExpired ? undefined : await this.#findVaultOutage(record, call);
    if (outage !== undefined) return messages.show(record, awaitingVaultCard(progress, outage), call);
    const missing = isExpired ? [] : ((await missingValues(vault, record, call)) ?? []);
    if (missing.length === 0) return this.#startApply(stored, commit, call);
    if (!(await this.#ensureDeployed(record, commit))) return this.#showDeploying(record, call);
    await messages.show(record, awaitingValuesCard(progress, missing, expiresAt), call);
    if (record.valuesRequested === true) return;
    await messages.reply(record, valuesNeededCard(progress, missing), 'needs values', call);
    await gitops.proposals.change(stored, { ...record, valuesRequested: true }, call);
  }

  async #showDeploying(record: ProposalRecord, call: Call): Promise<void> {
    const delay = this.#delays.get(record.id);
    const card = awaitingDeployerCard(record.progress, this.#options.deployer.name, delay);
    await this.#messages.show(record, card, call);
    if (delay?.needsPerson !== true || this.#notified.has(delay)) return;
    await this.#messages.reply(record, card, 'is not applied', call);
    this.#notified.add(delay);
  }

  /**
   * Returns why Vault is unavailable, if it is. This is checked before the 'apply' operation starts, because
   * unsealing can take hours, and the operation would time out.
   */
  async #findVaultOutage({ path }: ProposalRecord, call: Call): Promise<string | undefined> {
    if (path === undefined) return undefined;
    try {
      await existingKeyNames(this.#options.vault, path, call);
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
  async #ensureDeployed(record: ProposalRecord, commit: CommitId): Promise<boolean> {
    const { cluster, secretSync, deployer, log, applyMs } = this.#options;
    const { id, object, requestId, actor } = record;
    if (!cluster.health().ready) return false;
    if (secretSync.externalSecret(object) !== undefined) {
      this.#delays.delete(id);
      return deployer.cannotVerifyReview === true || this.#trackInventory(record);
    }
    if (this.#deploying.has(id) || (await freezeBlocking(this.#options, record)) !== undefined) return false;
    const call = { signal: AbortSignal.timeout(applyMs), requestId, actor };
    this.#deploying.add(id);
    void this.#deploy(record, commit, call)
      .catch((error: unknown) => {
        log.warn(
          { requestId, reason: describeUnknown(error) },
          `${deployer.name} not asked to apply a proposal`,
        );
      })
      .finally(() => this.#deploying.delete(id));
    return false;
  }

  async #deploy(record: ProposalRecord, commit: CommitId, call: Call): Promise<void> {
    const onDelay = async (delay: ApplyDelay): Promise<void> => {
      this.#delays.set(record.id, delay);
    };
    const target = await findDeployTarget(this.#options, record, call);
    if (target.unit !== undefined)
      await applyCommit(
        this.#options,
        { ...target, merged: { ...record, commit }, mark: record.id, onDelay },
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
  #trackInventory({ id, object }: ProposalRecord): boolean {
    const { secretSync, deployer, clock } = this.#options;
    if (deployer.reviewedSources(secretSync.definingObjects(object)).length > 0) return true;
    const now = clock.monotonic();
    const since = this.#unlistedSince.get(id) ?? now;
    this.#unlistedSince.set(id, since);
    return now - since >= inventoryTimeoutMs;
  }

  /**
   * Starts the operation in the background, unless writes are frozen. The proposal is deleted once the operation has
   * ended, or once another bot pod has it.
   */
  async #startApply(stored: StoredProposal, commit: CommitId, call: Call): Promise<void> {
    const { record } = stored;
    const freeze = await freezeBlocking(this.#options, record);
    if (freeze !== undefined)
      return this.#messages.show(record, frozenProposalCard(record.progress, freeze), call);
    const { operations, storedView, gitops, log } = this.#options;
    const { id, requestId, actor, replyTo, messageRef } = record;
    // If the operation's journal exists but can't be read, it is unknown whether the operation has started. Keep the
    // proposal, and check again later.
    if ((await operations.journalState(idAfterMerge(id), call)) === 'unknown') return;
    const [operationId, replaces] = [idAfterMerge(id), { id, messageRef }];
    const request = { operations, storedView, operationId, actor, requestId, replyTo, replaces };
    void start(request, applyType, stateAfterMerge(record, commit, this.#options))
      .then(() => {
        const signal = AbortSignal.timeout(proposalCheckTimeoutMs);
        return gitops.proposals.forget(stored, { signal, requestId, actor });
      })
      .catch((error: unknown) => {
        log.warn(
          { operation: operationId, kind: applyType.kind, reason: describeUnknown(error) },
          'could not start the operation that follows a proposal',
        );
      })
      .finally(() => {
        this.#beingApplied.delete(id);
        this.#unlistedSince.delete(id);
        this.#delays.delete(id);
        this.#onApplyEnded(id);
      });
    this.#beingApplied.set(id, this.#options.clock.monotonic());
  }
}
