/** The port for the CronJob that takes Raft snapshots. */

import type { Call } from '../core/call.ts';
import type { ObjectName } from '../core/names.ts';
import type { PolicyStatus } from './admission.ts';

/**
 * The CronJob that takes Raft snapshots under its own identity. The bot reads its status and may start one
 * more run; it has no access to the snapshots or to their volume.
 */
export interface Snapshots {
  readonly cronJob: ObjectName;

  /** Safe to repeat. Throws kubernetes-denied, kubernetes-unreachable. */
  status(call: Call): Promise<SnapshotStatus>;

  /**
   * Whether the API server enforces the policy that lets the bot create nothing but a copy of the CronJob's
   * Job. Found out by a dry run, and cached for a while.
   */
  policyStatus(call: Call): Promise<PolicyStatus>;

  /**
   * Creates a Job that is a copy of the CronJob's. Safe to repeat with the same mark: it is the same Job.
   * Throws policy-not-enforced, kubernetes-missing (no CronJob), kubernetes-denied.
   */
  start(mark: string, call: Call): Promise<SnapshotTicket>;
  /** Waits until the Job has ended, or until the call's signal ends the wait (state 'late'). */
  awaitEnd(ticket: SnapshotTicket, call: Call): Promise<SnapshotOutcome>;
}

export interface SnapshotStatus {
  /** Absent if there is no such CronJob. */
  readonly cronJob?: {
    readonly schedule: string;
    readonly suspended: boolean;
    readonly createdAt: string;
  };
  /** When the last successful run ended, according to the status of the CronJob and its Jobs. */
  readonly lastGood?: string;
  /** The Jobs of this CronJob that are still there, newest first. */
  readonly runs: readonly SnapshotRun[];
}

export interface SnapshotRun {
  readonly name: string;
  readonly state: 'running' | 'good' | 'failed';
  readonly startedAt: string;
  readonly endedAt?: string;
  /** failed: the reason that Kubernetes gives. */
  readonly why?: string;
}

export interface SnapshotTicket {
  readonly job: string;
  readonly uid: string;
}

export type SnapshotOutcome =
  | { readonly state: 'good'; readonly endedAt: string }
  | { readonly state: 'failed'; readonly why: string }
  | { readonly state: 'late' }
  | { readonly state: 'gone' };
