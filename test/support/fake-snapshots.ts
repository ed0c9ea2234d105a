/** An in-memory fake of the Snapshots port. */

import type {
  SnapshotOutcome,
  SnapshotStatus,
  Snapshots,
  SnapshotTicket,
} from '../../src/core/ports/snapshots.ts';
import { objectName } from './fake-cluster.ts';

export class FakeSnapshots implements Snapshots {
  readonly cronJob = objectName('vault-snapshots/vault-snapshots');
  readonly asked: string[] = [];
  sight: SnapshotStatus | Error = {
    cronJob: { schedule: '17 */6 * * *', suspended: false, createdAt: '2026-01-01T00:00:00Z' },
    runs: [],
  };
  outcome: SnapshotOutcome = { state: 'good', endedAt: '2026-11-24T02:00:00Z' };
  /** If set, `start` throws this error instead of creating a Job. */
  refusal: Error | undefined;

  async status(): Promise<SnapshotStatus> {
    if (this.sight instanceof Error) throw this.sight;
    return this.sight;
  }

  async start(mark: string): Promise<SnapshotTicket> {
    if (this.refusal !== undefined) throw this.refusal;
    if (!this.asked.includes(mark)) this.asked.push(mark);
    return { job: `vault-snapshots-asked-${mark}`, uid: `uid-${mark}` };
  }

  async awaitEnd(): Promise<SnapshotOutcome> {
    return this.outcome;
  }
}
