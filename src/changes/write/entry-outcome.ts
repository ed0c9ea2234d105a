/** Builds the result that the one-time page shows after a person has submitted values. */

import { type Card, plainText, textWithCommands } from '../../core/cards/card.ts';
import { commandExample } from '../../core/cards/message.ts';
import { type ChatelaineError, isKnownError, transientCodes } from '../../core/errors.ts';
import { plural } from '../../core/text.ts';
import type { ValueOutcome, ValueRequest } from '../../keys/values/request.ts';
import type { WriteResult } from './pending-values.ts';

/** A request whose values were entered, with the names that the page needs to report the outcome. */
export interface AnsweredRequest {
  /** `api-key of media/jellyfin` */
  readonly subject: string;
  /** `media/jellyfin` */
  readonly target: string;
  readonly request: ValueRequest;
}

/** The page's outcome once the write has finished. */
export function outcomeOfWrite(result: WriteResult, answered: AnsweredRequest): ValueOutcome {
  if (result.state === 'refused') return refusedOutcome(result.fault);
  return result.state === 'unknown'
    ? unknownOutcome(answered)
    : writtenOutcome(`${wasOrWere(answered)} written as v${result.version}`, answered);
}

/** The page's outcome if the operation ended without a write, or runs in another bot pod. */
export function outcomeOfCard(
  card: Card | undefined,
  answered: AnsweredRequest,
  fault?: { readonly code: string },
): ValueOutcome {
  if (card?.state !== 'failure') return unknownOutcome(answered);
  return {
    state: 'refused',
    title: plainText(card.title),
    lines: (card.lines ?? []).map(textWithCommands),
    canRetry: fault !== undefined && mayPass(fault),
  };
}

export function writtenOutcome(title: string, { request }: AnsweredRequest): ValueOutcome {
  const lines = [followUpLine(request), 'You can close this page. It doesn’t store the value.'];
  return { state: 'written', title, lines };
}

function wasOrWere({ subject, request }: AnsweredRequest): string {
  return `${subject} ${plural(request.fields.length, 'was', 'were')}`;
}

function unknownOutcome(answered: AnsweredRequest): ValueOutcome {
  const { target, request } = answered;
  return {
    state: 'unknown',
    title: `Can’t tell yet whether ${wasOrWere(answered)} written`,
    lines: [
      followUpLine(request),
      `If no result appears, run ${commandExample('secret status', { target })}.`,
    ],
  };
}

function followUpLine({ replyTo }: ValueRequest): string {
  return replyTo['surface'] === 'slack'
    ? 'Follow the progress in Slack.'
    : `Delivery continues in the background. Run ${commandExample('secret status')} to check its progress.`;
}

/** The page's outcome for a `ChatelaineError`. Any other error is rethrown. */
export function refusedOutcome(error: unknown): ValueOutcome {
  if (!isKnownError(error)) throw error;
  const { problem, state, next }: ChatelaineError = error;
  return {
    state: 'refused',
    title: `Not written: ${problem}`,
    lines: [state, next],
    canRetry: mayPass(error),
  };
}

const passingCodes: readonly string[] = [
  ...transientCodes,
  'vault-login',
  'already-at-work',
  'frozen',
  'not-permitted',
];

function mayPass({ code }: { readonly code: string }): boolean {
  return passingCodes.includes(code);
}
