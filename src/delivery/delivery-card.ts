/** The card of an operation that delivers a value. Each operation supplies only its wording. */

import type { Action, Card, Step, Text } from '../core/card.ts';
import { sentence } from '../core/card.ts';
import { quoted } from '../core/message.ts';
import { describeDuration } from '../core/time.ts';
import type { OperationStatus } from '../engine/operation.ts';
import { adviceLines, canSync, syncAction } from './advice-cards.ts';
import type { DeliveryProblem } from './problem-cards.ts';
import { findProblem } from './problem-cards.ts';
import { consumerSteps, databaseSteps, readerSteps } from './progress-cards.ts';
import type { TargetedDelivery } from './state.ts';

/** The part of a card that says how an operation ended. */
export type Conclusion = Pick<Card, 'state' | 'title' | 'lines' | 'actions'>;

/** The error that stopped an operation. */
export type StopReason = NonNullable<OperationStatus['fault']>;

export interface DeliveryWording {
  readonly working: Pick<Card, 'title' | 'lines'>;
  /** The steps that come before the sync. */
  readonly writeSteps?: readonly Step[];
  /** Describes the value that each ExternalSecret should get, such as `v8` or `the new password`. */
  readonly newValue: string;
  /** Completes "still has the old …", such as `api-key` or `password`. */
  readonly noun: string;
  readonly details?: readonly Text[];
  /** Whether the operation ended before it changed anything. If so, its final card lists no steps. */
  readonly isUnchanged?: boolean;
  /** If present, this is the conclusion, whatever the state of the delivery. */
  readonly failure: Conclusion | undefined;
  readonly incomplete: IncompleteWording;
  /** The conclusion if everything has the new value. */
  readonly complete: Conclusion;
}

/** The wording for a value that exists but has not reached everything. */
interface IncompleteWording {
  /** Builds the first line from the reason, which is one or more sentences. */
  explain(reason: string): string;
  /** The title if an error stopped the operation and no ExternalSecret, database or workload has a problem. */
  readonly stoppedTitle?: string;
  /** Extra lines and buttons, shown after the advice and the sync button. */
  readonly lines?: readonly Text[];
  readonly actions?: readonly Action[];
  /** Labels the button "Sync" even if a freeze stopped the operation. */
  readonly hasPlainSyncButton?: boolean;
}

export function deliveryCard(
  state: TargetedDelivery,
  status: OperationStatus,
  wording: DeliveryWording,
): Card {
  const steps = [
    ...(wording.writeSteps ?? []),
    ...readerSteps(state.readers, wording.newValue),
    ...databaseSteps(state.databaseUsers),
    ...consumerSteps(state.consumers),
  ];
  if (status.phase === 'working') return { state: 'working', ...wording.working, steps };
  return {
    ...(wording.failure ?? concludeIncomplete(state, status.fault, wording) ?? wording.complete),
    steps: wording.isUnchanged === true ? [] : steps,
    details: [...(wording.details ?? []), `Took ${describeDuration(status.tookMs)}.`],
  };
}

function concludeIncomplete(
  state: TargetedDelivery,
  error: StopReason | undefined,
  { noun, incomplete }: DeliveryWording,
): Conclusion | undefined {
  const { target } = state;
  const { lines = [], actions = [] } = incomplete;
  const problem = findProblem(state, noun) ?? (error && stopProblem(target, error, incomplete));
  if (problem === undefined) return undefined;
  const isFrozen = error?.code === 'frozen';
  const explanation = incomplete.explain(problem.why);
  const sync = syncAction(target, isFrozen && incomplete.hasPlainSyncButton !== true);
  return {
    state: 'warning',
    title: problem.title,
    lines: [...(explanation === '' ? [] : [explanation]), ...adviceLines(state, target, isFrozen), ...lines],
    actions: [...(canSync(state) ? [sync] : []), ...actions],
  };
}

function stopProblem(
  target: string,
  error: StopReason,
  { stoppedTitle }: IncompleteWording,
): DeliveryProblem {
  return { title: stoppedTitle ?? `${target} was only partly synced`, why: sentence(error.wrong) };
}

/** Returns a detail line with the reason that the user gave, if any. */
export function reasonLines({ reason }: { readonly reason?: string | undefined }): readonly Text[] {
  return reason === undefined ? [] : [`Reason: ${quoted(reason)}`];
}
