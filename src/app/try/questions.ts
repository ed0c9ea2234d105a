/** The questions about a change from Slack, whose requester may not be at the terminal. */

import type { Clock } from '../../core/clock.ts';
import { isKnownError } from '../../core/errors.ts';
import type { Questions } from '../../interfaces/terminal/questions.ts';
import { unanswered } from './errors.ts';

/** The prompt for a value is part of a command, which has 15 minutes in all. */
export const answerTimeoutMs = 5 * 60_000;

interface QuestionSource {
  /** Opens the terminal's questions. The signal ends an open one. */
  readonly questionsUntil: (signal: AbortSignal) => Questions;
  readonly clock: Clock;
  /** Aborted when the trial ends. */
  readonly ending: AbortSignal;
  /** Called for Ctrl-C or Ctrl-D at a question, where the terminal sends no signal. */
  readonly stop: () => void;
  readonly onAsk?: () => void;
  /** Throws if an answer must not be acted on, because something has changed while the question was open. */
  readonly recheck: () => Promise<void>;
}

export function expiringQuestions({
  questionsUntil,
  clock,
  ending,
  stop,
  recheck,
  onAsk,
}: QuestionSource): Questions {
  async function ask<Answer>(put: (questions: Questions) => Promise<Answer>): Promise<Answer> {
    onAsk?.();
    const expiresAt = clock.now() + answerTimeoutMs;
    const [expiry, answered] = [new AbortController(), new AbortController()];
    clock.sleep(answerTimeoutMs, answered.signal).then(
      () => expiry.abort(unanswered(answerTimeoutMs)),
      () => undefined,
    );
    const signal = AbortSignal.any([ending, expiry.signal]);
    const answer = await put(questionsUntil(signal))
      .catch((error: unknown) => {
        signal.throwIfAborted();
        if (isKnownError(error, 'stopping')) stop();
        throw error;
      })
      .finally(() => answered.abort());
    if (!answer) return answer;
    // The timer stands still while a laptop sleeps.
    if (clock.now() >= expiresAt) throw unanswered(answerTimeoutMs);
    await recheck();
    return answer;
  }
  return {
    ...questionsUntil(ending),
    confirm: (...args) => ask((questions) => questions.confirm(...args)),
    choose: (choices) => ask((questions) => questions.choose(choices)),
    askHidden: (question) => ask((questions) => questions.askHidden(question)),
  };
}
