/** The options and helpers shared by `ProposalWatch` and the code that handles each phase of a proposal. */

import type { Clock } from '../../../core/clock.ts';
import type { Log } from '../../../core/log.ts';
import type { Cluster } from '../../../core/ports/cluster.ts';
import type { Deployer } from '../../../core/ports/deployer.ts';
import type { FleetLayout, ViewName } from '../../../core/ports/fleet.ts';
import type { GitHost } from '../../../core/ports/git-host.ts';
import type { SecretSync } from '../../../core/ports/secret-sync.ts';
import type { ThreadedSurface } from '../../../core/ports/surface.ts';
import type { Vault } from '../../../core/ports/vault.ts';
import type { Role } from '../../../engine/leader-election.ts';
import type { CreateDataCheck, Operations, View } from '../../../engine/operation.ts';
import type { RecordStore } from '../../../engine/records/records.ts';
import { type BlockingFreeze, findBlockingFreeze } from '../../../workflows/freeze/state.ts';
import type { Freezes } from '../../../workflows/freeze/store.ts';
import {
  type ChangeView,
  readerNames,
  touchedInClusters,
} from '../../../workflows/freeze/touched-clusters.ts';
import type { ProposalRecord } from '../../../workflows/proposals/proposal.ts';
import { touchedByProposal } from '../../../workflows/proposals/scope.ts';
import type { ProposalServices } from '../../../workflows/proposals/services.ts';

export interface ProposalWatchOptions {
  readonly gitHost: GitHost;
  readonly gitops: ProposalServices;
  /** The ports and permissions with which an edited pull request is checked. */
  readonly ports: View;
  readonly operations: Pick<Operations, 'start' | 'journalState' | 'permitDeletion'>;
  readonly records: RecordStore;
  readonly storedView: ViewName | undefined;
  readonly surface: ThreadedSurface;
  /** Where people are asked to act on a request that came from a terminal. */
  readonly alertsChannel?: string | undefined;
  readonly vault: Pick<Vault, 'keys'>;
  readonly cluster: Pick<Cluster, 'health'>;
  readonly secretSync: Pick<SecretSync, 'externalSecret' | 'definingObjects'>;
  readonly deployer: Deployer;
  readonly freezes: Pick<Freezes, 'readRecent'>;
  readonly createDataCheck: CreateDataCheck;
  /** Tells which clusters a proposal affects. Without it, the freeze of any cluster applies. */
  readonly changeView?: ChangeView | undefined;
  /** Returns the clients for a proposal's cluster and mount. Undefined if either is no longer configured. */
  readonly inView?: (view: ViewName) => ViewOptions | undefined;
  readonly fleet: FleetLayout;
  readonly role: () => Role;
  /** Whether it is quiet hours now. */
  readonly isQuiet?: () => boolean;
  readonly clock: Clock;
  readonly log: Log;
  /** How often each proposal is checked. */
  readonly pollMs: number;
  /** How often to look for requests for an immediate check. Absent if no webhook is configured to make them. */
  readonly requestPollMs?: number;
  /** How long the Git host must keep reporting a merge conflict before the bot acts on it. */
  readonly conflictMs: number;
  /** The timeout for the deployer to apply a merged proposal. */
  readonly applyMs: number;
  /** The timeout for External Secrets to sync the changed secret. */
  readonly syncMs: number;
  /** How long the pods that use a new Secret must run without a restart. */
  readonly settleMs?: number;
  /** How long a workload may take to restart, and how long its pods are watched afterwards. */
  readonly rolloutMs?: number;
  readonly watchMs?: number;
}

export interface ViewOptions
  extends Pick<
    ProposalWatchOptions,
    'gitops' | 'ports' | 'operations' | 'storedView' | 'cluster' | 'secretSync' | 'deployer' | 'changeView'
  > {
  readonly vault: Pick<Vault, 'mount' | 'metadata' | 'keys'>;
}

/** The timeout for one check of one proposal. */
export const proposalCheckTimeoutMs = 60_000;

/** Returns the freeze that blocks a proposal. Throws if the freezes can't be read, so that nothing is started. */
export async function freezeBlocking(
  { freezes, changeView }: Pick<ProposalWatchOptions, 'freezes' | 'changeView'>,
  record: ProposalRecord,
): Promise<BlockingFreeze | undefined> {
  const touches = () =>
    touchedInClusters([...touchedByProposal(record), ...readerNames(record.path, changeView)], changeView);
  return findBlockingFreeze(await freezes.readRecent(), touches, changeView?.fleet.clusters ?? []);
}

/** Whether a proposal should expire now. Expiry is postponed during quiet hours, because it notifies the requester. */
export function isDueToExpire(
  { clock, isQuiet }: Pick<ProposalWatchOptions, 'clock' | 'isQuiet'>,
  { expiresAt }: Pick<ProposalRecord, 'expiresAt'>,
): boolean {
  return Date.parse(expiresAt) <= clock.now() && isQuiet?.() !== true;
}
