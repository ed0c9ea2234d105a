/** The interface through which an operation describes its deliveries to workloads. */

import type { z } from 'zod';
import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { ViewName } from '../../core/ports/fleet.ts';
import type { Operation } from '../../engine/operation.ts';
import type { WithLoginChecks } from './logins/state.ts';
import type { ConsumerProgress, deliveryFields, TargetedDelivery } from './state.ts';

/**
 * Where a value came from.
 * - generated: the bot or an issuer created it, and it was written to a KV path.
 * - entered: a person provided it.
 * - static-role: Vault set it as a password in a database.
 * - database-login: it is another database user.
 * - existing: Vault already had it, as in a sync or an undo.
 */
export type DeliverySource = 'generated' | 'entered' | 'static-role' | 'database-login' | 'existing';

/** A KV version that an operation wrote. It replaced the version just before it, because writes use check-and-set. */
export interface DeliveredVersion {
  readonly path: VaultPath;
  readonly keys: KeyName[];
  readonly version: number;
  /** Set if someone else may have written this version. */
  readonly isUnconfirmed?: true;
  /** Set if restoring the previous version in Vault isn't enough. */
  readonly hasIssuer?: true;
  /** When a database got the new password, unless all apps were seen to work with it. */
  readonly lockedOutAt?: number | undefined;
}

export interface Delivery extends WithLoginChecks {
  /** Identifies the delivery within its operation. Journals store it, so it must never change. */
  readonly index: number;
  /** The secret, such as `media/jellyfin`. */
  readonly target: string;
  /** Absent if it is the view in which the operation runs. */
  readonly view?: ViewName | undefined;
  readonly consumers: ConsumerProgress[];
  readonly source: DeliverySource;
  /** Absent if no version is known to have been written. */
  readonly written?: DeliveredVersion | undefined;
  /** The requester's `--rollback` or `--no-rollback`. */
  readonly rollback?: boolean | undefined;
  /** Whether the old value was reported as leaked, which may not be recorded in Vault. */
  readonly isLeak?: boolean;
  /** Whether the schedule started it, so that nobody is watching. */
  readonly isScheduled?: boolean;
}

export type DeliveringOperation<State extends z.ZodObject = z.ZodObject> = Operation<State, Delivery>;

/** The part of its state that every operation with exactly one delivery has. */
export type SingleDeliverySchema = z.ZodObject<typeof deliveryFields & { target: z.ZodString }>;

export type SingleDeliveryState = z.infer<SingleDeliverySchema>;

/** Describes the delivery of an operation that has exactly one. */
export function singleDelivery(
  { target, consumers, loginChecks }: TargetedDelivery,
  source: DeliverySource,
): Delivery {
  return { index: 0, target, consumers, source, ...(loginChecks && { loginChecks }) };
}
