/** Takes a command's plan through the gate, and ties its confirmation to what the gate has found. */

import { mapConcurrently } from '../../../core/async/map-concurrently.ts';
import type { PlanStep } from '../../../core/plan.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import type { GatedChange } from '../../../engine/gate.ts';
import type { PlannedWork } from '../../../engine/operation.ts';
import {
  assertScriptMayRun,
  bySeriousness,
  type GateFinding,
  inspect,
} from '../../../workflows/gate/gate.ts';
import { isSettledByAnswer } from '../../../workflows/gate/rules.ts';
import type { CommandContext } from '../command.ts';
import type { DispatchRequest } from '../dispatcher-interface.ts';
import { hashOf, planId } from './summary.ts';

const maxConcurrentParts = 8;

/** The questions that a button of release 0.6.0 can answer. Its ID has the most serious one. */
const earlierQuestions = ['data-lost', 'restarts-last-copies', 'last-copies-unchecked'];

/** Collects the gate's findings for one request. */
export class RequestFindings {
  /** Scripts and agents can't answer a question. */
  readonly canAsk: boolean;
  /** Whether `--confirm` stands for the answers. That of `revoke` answers a question of its own. */
  readonly isConfirmed: boolean;
  readonly #inspected = new WeakSet<object>();
  all: readonly GateFinding[] = [];
  /** What the findings are about. */
  readonly changes: GatedChange[] = [];

  constructor({ command, rawArgs, replyTo }: Pick<DispatchRequest, 'command' | 'rawArgs' | 'replyTo'>) {
    this.canAsk = replyTo['surface'] === 'slack';
    this.isConfirmed = rawArgs['confirm'] === true && command.name !== 'secret revoke';
  }

  /** Adds a note for each finding. Throws if the work is refused, or if a script needs `--confirm`. */
  async inspect(context: CommandContext, work: PlannedWork): Promise<void> {
    if (this.#inspected.has(work.state)) return;
    const found = await mapConcurrently([...(work.parts ?? []), work], maxConcurrentParts, async (part) => {
      const { change } = context.operations.definitionOf(part.kind);
      if (change === 'no value') return [];
      const planned = change(part.state);
      this.changes.push(planned);
      return inspect(part.view === undefined ? context : context.inView(part.view), planned);
    });
    // Of two parts with the same finding, the one that asks must win.
    const all = [...this.all, ...found.flat()].toSorted((a, b) => Number(b.isWarning) - Number(a.isWarning));
    this.all = uniqueBy(all, ({ id }) => id).toSorted(bySeriousness);
    if (!this.canAsk && !this.isConfirmed) assertScriptMayRun(this.all);
    for (const { code, names } of this.warnings) context.addNote?.(code, ...names);
    this.#inspected.add(work.state);
  }

  get questions(): readonly GateFinding[] {
    return this.canAsk ? this.all.filter(({ isWarning }) => !isWarning) : [];
  }

  /** The findings to include in the result. */
  get warnings(): readonly GateFinding[] {
    const isAsked = this.canAsk && !this.isConfirmed;
    return this.all.filter(({ code, isWarning }) => !(isAsked && !isWarning && isSettledByAnswer(code)));
  }

  /** The ID for a button that runs the plan. It covers the questions, so a new finding is a new question. */
  confirmationId(steps: readonly PlanStep[]): string {
    const ids = this.questions.map(({ id }) => id).toSorted();
    return ids.length === 0 ? planId(steps) : hashOf([planId(steps), ...ids].join(' '));
  }

  /** The button that also saves an answer. It only answers the question in the card's title. */
  lastingAnswer(
    steps: readonly PlanStep[],
  ): (NonNullable<GateFinding['lasting']> & { readonly id: string }) | undefined {
    const lasting = this.questions[0]?.lasting;
    return lasting && { ...lasting, id: hashOf(`${this.confirmationId(steps)} lasting`) };
  }

  /** Returns why this ID doesn't confirm the plan. */
  findUnconfirmed(id: unknown, steps: readonly PlanStep[]): GateFinding | 'changed' | undefined {
    const { questions } = this;
    const earlier = earlierQuestions
      .filter((_, at) => questions.every(({ code }) => earlierQuestions.includes(code, at)))
      .map((code) => hashOf(`${planId(steps)} ${code}`));
    const valid = [this.confirmationId(steps), this.lastingAnswer(steps)?.id, ...earlier];
    return valid.some((each) => each === id) ? undefined : (questions[0] ?? 'changed');
  }
}
