/** The context in which a phase checks one proposal. */

import type { Call } from '../../../../core/async/call.ts';
import type { Card } from '../../../../core/cards/card.ts';
import type { CommitId } from '../../../../core/names/names.ts';
import type { ApplyDelay } from '../../../../core/ports/deployer.ts';
import type { StoredProposal } from '../../../../workflows/proposals/proposal.ts';
import type { MergeConflicts } from '../merge-conflicts.ts';
import type { ProposalMessages } from '../messages.ts';
import type { ProposalWatchOptions } from '../options.ts';

export interface PhaseContext extends ProposalWatchOptions {
  readonly stored: StoredProposal;
  readonly call: Call;
  readonly messages: ProposalMessages;
  readonly conflicts: MergeConflicts;
  readonly memory: ProposalMemory;
  /** Discards `memory` and the cached card, so that the next check starts afresh. */
  readonly clearMemory: () => void;
}

/** What this bot pod remembers about a proposal between checks. Another pod can continue without any of it. */
export interface ProposalMemory {
  /** Whether the 'propose' operation has yet to show its final card. Undefined until the first check. */
  isStillProposing?: boolean;
  /** The latest request for an immediate check that was handled. */
  handledRequest?: string | undefined;
  /** The latest commit at which a person's file was found to be encrypted. */
  encryptedAt?: CommitId;
  /** The age recipients of the pull request's file, at the latest commit that was read. */
  recipients?: { readonly at: CommitId; readonly all: readonly string[] | undefined };
  /** Whether a request to the deployer is in progress. */
  isDeploying?: boolean;
  /** Why the ExternalSecret hasn't been applied to the cluster yet. */
  delay?: ApplyDelay | undefined;
  /** Since when the deployer has been working on it, without needing a person. */
  delayedSince?: number | undefined;
  /** The names of the replies that `notifyOnce` has sent. */
  notified?: readonly string[];
  /** When the ExternalSecret was first seen in the cluster but not in the deployer's inventory. */
  unlistedSince?: number;
  /** When the checks began to fail because of the Git host. */
  gitFailingSince?: number | undefined;
  /** When this pod started the 'apply' operation, which is still running. */
  applyingSince?: number;
}

export async function notifyOnce(context: PhaseContext, card: Card, name: string): Promise<void> {
  const { notified = [] } = context.memory;
  if (notified.includes(name)) return;
  await context.messages.reply(context.stored.record, card, name, context.call);
  context.memory.notified = [...notified, name];
}
