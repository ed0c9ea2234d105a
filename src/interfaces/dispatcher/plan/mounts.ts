/** Asks whether the workloads of a plan reread a mounted file, and saves the answer. */

import { z } from 'zod';
import { formatWorkload } from '../../../changes/delivery/state.ts';
import type { Action } from '../../../core/cards/card.ts';
import type { MountQuestion, PlanStep } from '../../../core/plan.ts';
import { noteUnusedFlags } from '../../../core/unused-flags.ts';
import { type Consumer, pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import { mountAnswersPatch } from '../../../keys/metadata/mount-answers.ts';
import { updateHistory } from '../../../keys/metadata/update.ts';
import { frozenError } from '../../../workflows/freeze/frozen-error.ts';
import { findBlockingFreeze } from '../../../workflows/freeze/state.ts';
import { touchedInClusters } from '../../../workflows/freeze/touched-clusters.ts';
import type { CommandContext, Invocation } from '../command.ts';
import { typedCommand } from '../help.ts';
import { planId, questionsIn } from './summary.ts';

export function rereadsArgument(
  description = 'Record that the apps that mount the value reread the file, if nobody has answered that yet. With --no-rereads, they are restarted now and after every later change',
): z.ZodOptional<z.ZodBoolean> {
  return z.boolean().optional().meta({ title: 'Rereads its file', description, isAskedLater: true });
}

function maySave(context: CommandContext, { view, path, workload: { namespace } }: MountQuestion): boolean {
  return context.inView(view).permissions.allows(context.actor, 'policy', { namespace, path });
}

/** Whether the requester can answer without saving. Release 0.5.0 didn't ask about these programs, so it needed no permission. */
function isForThisRunOnly(context: CommandContext, question: MountQuestion): boolean {
  if (maySave(context, question)) return false;
  const { secrets, secretSync } = context.inView(question.view);
  return secrets
    .consumersOf(secretSync.readersOf(question.path))
    .some(
      ({ workload }) =>
        workload.mostlyRereads && formatWorkload(workload) === formatWorkload(question.workload),
    );
}

/** Groups a plan's questions by whether their answer is to be saved. Adds a note if it isn't, or if there is no question. */
export function divideQuestions(
  context: CommandContext,
  steps: readonly PlanStep[],
  rereads: boolean,
): Partial<Record<'saved' | 'unsaved', readonly MountQuestion[]>> {
  const questions = questionsIn(steps);
  noteUnusedFlags(context, 'no-open-mount', { [rereads ? 'rereads' : 'no-rereads']: questions.length === 0 });
  const groups = Object.groupBy(questions, (each) => (isForThisRunOnly(context, each) ? 'unsaved' : 'saved'));
  for (const { workload } of groups.unsaved ?? [])
    context.addNote?.('answer-not-saved', formatWorkload(workload));
  return groups;
}

/** Returns the buttons that save an answer and repeat the request, or none if the requester can't answer. */
export function answerActions(
  context: CommandContext,
  { command, rawArgs }: Invocation,
  steps: readonly PlanStep[],
): readonly Action[] {
  const questions = questionsIn(steps);
  if (
    questions.length === 0 ||
    !command.asksAboutMounts?.(rawArgs) ||
    !questions.every((each) => maySave(context, each))
  )
    return [];
  const answer = (rereads: boolean): Action['command'] =>
    typedCommand(command, { ...rawArgs, rereads, plan: planId(steps) });
  return [
    { label: 'Restart after every change', command: answer(false), style: 'primary' },
    { label: 'Rely on the mounted file', command: answer(true) },
  ];
}

/**
 * Returns a context whose plans also ask about the programs that are known to reread, so that `--no-rereads` answers
 * for them. It leaves out those for which the requester can't answer, because that would fail the whole command.
 */
export function withoutKnownRereading(context: CommandContext): CommandContext {
  const { secrets, permissions, actor } = context;
  const forget = ({ reader, workload }: Consumer): Consumer => {
    const { reading, ...unknown } = workload;
    const mayAnswer = (): boolean =>
      pathsOf(reader).every((path) =>
        permissions.allows(actor, 'policy', { namespace: workload.namespace, path }),
      );
    return { reader, workload: reading === 'continuously' && mayAnswer() ? unknown : workload };
  };
  return {
    ...context,
    secrets: { ...secrets, consumersOf: (readers) => secrets.consumersOf(readers).map(forget) },
    inView: (view) => withoutKnownRereading(context.inView(view)),
  };
}

/** Throws before it saves anything if a permission is missing or a freeze applies. */
export async function saveAnswers(
  context: CommandContext,
  questions: readonly MountQuestion[],
  rereads: boolean,
): Promise<void> {
  const frozen = await context.freezes.readRecent(context.call);
  for (const { view, path, workload } of questions) {
    const { namespace } = workload;
    const inView = context.inView(view);
    const { permissions, actor, fleet } = inView;
    permissions.require(actor, 'policy', { namespace, path });
    const freeze = findBlockingFreeze(
      frozen,
      () => touchedInClusters([path, namespace], inView),
      fleet.clusters,
    );
    if (freeze !== undefined) throw frozenError(freeze, { permissions });
  }
  const byPath = Map.groupBy(questions, ({ view, path }) => JSON.stringify([view, path]));
  for (const group of byPath.values()) {
    const [{ view, path }] = group as [MountQuestion];
    const workloads = group.map(({ workload }) => workload);
    await updateHistory(context.inView(view), path, (metadata) =>
      mountAnswersPatch(metadata, view, workloads, rereads),
    );
  }
}
