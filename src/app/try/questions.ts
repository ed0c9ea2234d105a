/** The questions about a change from Slack, whose requester may not be at the terminal. */

import type { Clock } from '../../core/clock.ts';
import { isKnownError } from '../../core/errors.ts';
import type { Questions } from '../../interfaces/terminal/questions.ts';
import { unanswered } from './errors.ts';

/** A value gets longer, because the person may first have to create it at its vendor. */
export const answerTimeoutMs = { question: 5 * 60_000, value: 15 * 60_000 } as const;

interface QuestionSource {
  /** Opens the terminal's questions. The signal ends an open one. */
  readonly open: (signal: AbortSignal) => Questions;
  readonly clock: Clock;
  /** Aborted when the trial ends. */
  readonly ending: AbortSignal;
  /** Called for Ctrl-C or Ctrl-D at a question, where the terminal sends no signal. */
  readonly stop: () => void;
  /** Throws if an answer must not be acted on, because something has changed while the question was open. */
  readonly recheck: () => Promise<void>;
}

export function expiringQuestions({ open, clock, ending, stop, recheck }: QuestionSource): Questions {
  async function ask<Answer>(
    timeoutMs: number,
    put: (questions: Questions) => Promise<Answer>,
  ): Promise<Answer> {
    const expiresAt = clock.now() + timeoutMs;
    const [expiry, answered] = [new AbortController(), new AbortController()];
    clock.sleep(timeoutMs, answered.signal).then(
      () => expiry.abort(unanswered(timeoutMs)),
      () => undefined,
    );
    const signal = AbortSignal.any([ending, expiry.signal]);
    const answer = await put(open(signal))
      .catch((error: unknown) => {
        signal.throwIfAborted();
        if (isKnownError(error, 'stopping')) stop();
        throw error;
      })
      .finally(() => answered.abort());
    if (!answer) return answer;
    // The timer stands still while a laptop sleeps.
    if (clock.now() >= expiresAt) throw unanswered(timeoutMs);
    await recheck();
    return answer;
  }
  return {
    ...open(ending),
    confirm: (...args) => ask(answerTimeoutMs.question, (questions) => questions.confirm(...args)),
    choose: (choices) => ask(answerTimeoutMs.question, (questions) => questions.choose(choices)),
    askHidden: (question) => ask(answerTimeoutMs.value, (questions) => questions.askHidden(question)),
  };
}
