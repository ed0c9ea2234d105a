/** The port for the CronJob that takes Raft snapshots. */

import type { Call } from '../async/call.ts';
import type { ObjectName } from '../names/names.ts';

/**
 * The CronJob that takes Raft snapshots under its own identity. The bot reads its status and may start one
 * more run; it has no access to the snapshots or to their volume.
 */
export interface Snapshots {
  readonly cronJob: ObjectName;

  /** Safe to repeat. Throws kubernetes-denied, kubernetes-unreachable. */
  status(call: Call): Promise<SnapshotStatus>;

  /**
   * Creates a copy of the CronJob's Job. `mark` is a string that identifies this request, so repeating the call with
   * the same `mark` gives the same Job. Throws policy-not-enforced, kubernetes-missing (no CronJob),
   * kubernetes-denied.
   */
  start(mark: string, call: Call): Promise<SnapshotTicket>;
  /** Waits until the Job has finished. Returns the state 'late' if the call times out first. */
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
  /** The CronJob's Jobs that still exist, newest first. */
  readonly runs: readonly SnapshotRun[];
}

export interface SnapshotRun {
  readonly name: string;
  readonly state: 'running' | 'good' | 'failed';
  readonly startedAt: string;
  readonly endedAt?: string;
  /** For a failed run, the reason that Kubernetes gives. */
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
