/** Presents an error as a card. */

import { ChatelaineError, type ErrorCode, isUserError } from '../errors.ts';
import {
  type Card,
  capitalise,
  formatMarkup,
  type Inline,
  sentence,
  storedMentions,
  type Text,
} from './card.ts';
import { guideLine } from './packaged-files.ts';

/** An error, or the parts of an error that a record stores. */
type ErrorText = Pick<ChatelaineError, 'problem' | 'state' | 'next'> & {
  readonly code?: string;
  readonly mentions?: readonly string[];
};

/** Only these errors name people to ask for help. */
const codesWithMentions: readonly string[] = ['not-permitted', 'frozen'] satisfies ErrorCode[];

/** Formats an error's advice on what to do next. */
export function adviceLine({ code = '', next, mentions }: ErrorText): readonly Inline[] {
  return formatMarkup(next, mentions ?? (codesWithMentions.includes(code) ? storedMentions(next) : []));
}

/**
 * Builds the card for an error. The title says what didn't happen (`media/jellyfin was not rotated`), and the lines
 * give the cause, the current state and the next step. The cause becomes the title if permission was denied, or if
 * the error came before the request was understood.
 */
export function errorCard(error: ChatelaineError, requestId?: string, notDone?: string): Card {
  const { code, problem, state, setting, guide } = error;
  const details = [
    ...(setting === undefined ? [] : [`The rule is ${setting} in the configuration.`]),
    ...(guide === undefined ? [] : [guideLine(guide)]),
  ];
  const title = code === 'not-permitted' && !isMiss(error) ? undefined : notDone;
  return {
    state: 'failure',
    title: title ?? capitalise(problem),
    isQuiet: isHarmless(error),
    lines: title === undefined ? [formatMarkup(state), adviceLine(error)] : errorLines(error),
    ...(error.snippet && { snippet: error.snippet }),
    requestId,
    ...(error.links && { links: error.links }),
    ...(details.length > 0 && { details }),
  };
}

/** Returns the cause with the current state, and then a line for each next step. */
export function errorLines(fault: ErrorText): readonly Text[] {
  const { code, mentions } = fault;
  const steps = fault.next
    .split('\n')
    .map((next) => adviceLine({ problem: '', state: '', code, mentions, next }));
  return [formatMarkup(`${sentence(fault.problem)} ${fault.state}`), ...steps];
}

/** Returns the error that users see instead of an unexpected exception. The request ID leads to the log lines. */
export function internalError(activity: string): ChatelaineError {
  return new ChatelaineError({
    code: 'internal',
    activity,
    problem: 'Chatelaine hit an internal error',
    state: 'Some steps may have completed.',
    next: 'Search the log for the request ID to see which step failed.',
    outcomeUnknown: true,
  });
}

/** A hidden secret has the code not-permitted, but must look like any name that wasn't found. */
function isMiss({ unknownNames }: ChatelaineError): boolean {
  return unknownNames?.form === 'secret';
}

function isHarmless(error: ChatelaineError): boolean {
  return isUserError(error) || isMiss(error) || error.isRepeat === true;
}
