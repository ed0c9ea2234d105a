/** Decides what `secret status` says about a secret: its colour, what its title is about, and the next step. */

import type { Verdict } from '../../../src/changes/verdict/verdict.ts';
import type { Outage } from '../../../src/workflows/todo/health.ts';
import type { WorkItem } from '../../../src/workflows/todo/items.ts';
import { kindsOfWork, type WorkKind } from '../../../src/workflows/todo/kinds.ts';
import { findBlocker } from '../../../src/workflows/todo/problems.ts';

interface Observed {
  /** Covers the other apps that read the same place in Vault too. */
  readonly verdict: Verdict;
  /** Set for a new secret that can't sync until someone enters its value. */
  readonly isAwaitingValue: boolean;
  /** Set if an app lacks a key, or a value is lost or expires soon. */
  readonly isAtRisk: boolean;
  /** Set if an ExternalSecret or a source fails, or a part of the cluster can't be seen. */
  readonly isImpaired: boolean;
  readonly hasLastCopies: boolean;
  readonly hasNeutralDoubt: boolean;
  /** Set if the to-do list couldn't read one of the secret's paths. */
  readonly hasUnreadPath: boolean;
  /** An outage that would keep a new value from the secret. */
  readonly outage?: Outage | undefined;
  readonly open: readonly WorkItem[];
}

/** How far the newest value has got. `unverified` means that nothing is known to be wrong. */
type Delivery = 'failing' | 'warning' | 'being-checked' | 'awaiting-value' | 'unverified' | 'complete';

/** The most serious finding, which decides the card's colour and title. */
type Concern =
  | { readonly is: 'urgent-work' | 'being-checked'; readonly item: WorkItem }
  | { readonly is: 'outage'; readonly outage: Outage }
  | { readonly is: Exclude<Delivery, 'being-checked'> | 'last-copies' | 'unread-path' | 'neutral-doubt' };

/** A sync is only offered if none of the other steps has to come first. */
export type Next =
  | { readonly is: 'way-back'; readonly item: WorkItem; readonly wayBack: NonNullable<WorkItem['wayBack']> }
  | { readonly is: 'recover-copies' | 'await-vault' | 'clear-blocker' | 'sync' };

export interface Judgement {
  readonly delivery: Delivery;
  readonly concern: Concern;
  readonly next: Next;
  /** Only means that every app has the newest value, so it ignores urgent work and doubts. */
  readonly upToDate: boolean;
  /** The open work that the lines about the delivery don't already describe. */
  readonly listed: readonly WorkItem[];
}

export function judgeStatus(observed: Observed): Judgement {
  const delivery = deliveryOf(observed);
  const described = describedKinds(delivery);
  // An undelivered item with a key is about its old value, which the delivery doesn't describe.
  const listed = observed.open.filter(
    ({ kind, key, obstacle }) =>
      !described.includes(kind) || obstacle !== undefined || (kind === 'undelivered' && key !== undefined),
  );
  return {
    delivery,
    concern: concernOf(observed, delivery, listed),
    next: nextOf(observed, delivery),
    upToDate: delivery === 'complete',
    listed,
  };
}

function deliveryOf(observed: Observed): Delivery {
  const { outcome, closed, open } = observed.verdict;
  // The pods of a new app can't start before its first value.
  if (observed.isAwaitingValue) return 'awaiting-value';
  if (outcome === 'failing') return 'failing';
  if (observed.open.some(({ isBeingChecked }) => isBeingChecked)) return 'being-checked';
  if (observed.isAtRisk || observed.hasLastCopies) return 'warning';
  if (closed) return 'complete';
  const isStuck = outcome === 'incomplete' || open.some(({ reason }) => reason?.code === 'reconcile-failed');
  return isStuck || observed.isImpaired ? 'warning' : 'unverified';
}

function describedKinds(delivery: Delivery): readonly WorkKind[] {
  if (delivery === 'complete') return ['overdue', 'paused'];
  return delivery === 'being-checked'
    ? ['overdue', 'paused', 'undelivered']
    : ['overdue', 'paused', 'undelivered', 'sync-failing', 'key-removed', 'key-missing'];
}

/** The first match wins. */
function concernOf(observed: Observed, delivery: Delivery, listed: readonly WorkItem[]): Concern {
  if (delivery === 'failing') return { is: delivery };
  if (observed.hasLastCopies) return { is: 'last-copies' };
  if (delivery === 'warning') return { is: delivery };
  const urgent = listed.find(({ kind }) => kindsOfWork[kind].isWarning);
  if (urgent) return { is: 'urgent-work', item: urgent };
  if (delivery === 'awaiting-value' || delivery === 'unverified') return { is: delivery };
  const checked = observed.open.find(({ isBeingChecked }) => isBeingChecked);
  return checked ? { is: 'being-checked', item: checked } : concernAfterDelivery(observed);
}

function concernAfterDelivery(observed: Observed): Concern {
  if (observed.hasUnreadPath) return { is: 'unread-path' };
  if (observed.outage) return { is: 'outage', outage: observed.outage };
  return { is: observed.hasNeutralDoubt ? 'neutral-doubt' : 'complete' };
}

function nextOf({ open, hasLastCopies, outage }: Observed, delivery: Delivery): Next {
  if (hasLastCopies) return { is: 'recover-copies' };
  if (outage?.code === 'vault-down') return { is: 'await-vault' };
  // Once the app has recovered, a sync is the right step.
  const item = open.find(
    ({ kind, isBeingChecked, wayBack }) =>
      wayBack && !isBeingChecked && (kind !== 'undelivered' || delivery === 'failing'),
  );
  if (item?.wayBack) return { is: 'way-back', item, wayBack: item.wayBack };
  return { is: isSyncBlocked(open) ? 'clear-blocker' : 'sync' };
}

/** A sync is refused while a password may not be set, and only repeats its result until an old value is confirmed gone. */
function isSyncBlocked(open: readonly WorkItem[]): boolean {
  const blocker = findBlocker(open);
  return (
    (blocker?.next === 'revoke' || blocker?.kind === 'password-not-set') &&
    open.every(({ path }) => path === blocker.path)
  );
}
