/** What the background tasks that read a whole mount have in common. */

import type { Log } from '../../core/log.ts';
import type { Cluster } from '../../core/ports/cluster.ts';
import type { ReplyTarget, Surface } from '../../core/ports/surface.ts';
import type { WeeklySchedule } from '../../core/weekly-slot.ts';
import type { Role } from '../../engine/leader-election.ts';
import type { Fleet } from '../../engine/operation.ts';
import type { Freezes } from '../freeze/store.ts';
import type { WorkSource } from './read.ts';

export interface MountTaskOptions extends WorkSource {
  readonly cluster: Pick<Cluster, 'health'>;
  readonly freezes: Pick<Freezes, 'readRecent'>;
  readonly fleet: Fleet;
  readonly surface: Surface;
  readonly place: ReplyTarget;
  readonly weekly: WeeklySchedule;
  readonly role: () => Role;
  readonly log: Log;
  readonly checkIntervalMs?: number;
  /**
   * Distinguishes this Vault mount's records from those of other mounts. Undefined for the main
   * mount.
   */
  readonly instance?: string | undefined;
}

export const defaultCheckIntervalMs = 60_000;

/** Allows enough time to read ten thousand paths and post a message. */
export const mountTaskTimeoutMs = 5 * 60_000;
