/** Stops a command between its plan and its first change, if the requester has to see the plan first. */

import { type BotCommand, type CommandLine, commandFromLine } from '../../core/cards/bot-command.ts';
import type { Action, Answer, Card } from '../../core/cards/card.ts';
import { mapBotCommands, mapTexts } from '../../core/cards/commands.ts';
import type { PlanStep } from '../../core/plan.ts';
import type { PlannedWork } from '../../engine/operation.ts';
import { type Command, type CommandContext, isReadOnly } from '../command.ts';
import type { DispatchRequest } from '../dispatcher-interface.ts';
import { typedCommand } from '../help.ts';
import { describeSurprise, type PlanOccasion, planCard } from './cards.ts';
import { isDryRun, unknownPlan } from './flags.ts';
import { readOnlyContext } from './read-only.ts';
import { assertWorkNotFrozen, stepsOfWork } from './steps.ts';
import { findSurprises, planId, shownPlan } from './summary.ts';

/** Ends a handler early. It isn't a `ChatelaineError`, so no handler catches it. */
class PlanShown extends Error {
  readonly answer: Answer;

  constructor(answer: Answer) {
    super('the plan is shown instead of run');
    this.answer = answer;
  }
}

type Request = Pick<DispatchRequest, 'command' | 'rawArgs' | 'replyTo'>;

/** Runs a command's handler. A dry run takes the same path as a real run, up to the first change. */
export async function runReviewed(routed: CommandContext, request: Request, args: unknown): Promise<Answer> {
  const { command, rawArgs } = request;
  if (isReadOnly(command)) return command.run(routed, args);
  const context = withReview(isDryRun(rawArgs) ? readOnlyContext(routed) : routed, request);
  try {
    return await completePreview(context, request, await command.run(context, args));
  } catch (error) {
    if (error instanceof PlanShown) return error.answer;
    throw error;
  }
}

function withReview(context: CommandContext, request: Request): CommandContext {
  const { command, rawArgs } = request;
  const reviewPlan = (steps: readonly PlanStep[]): void => {
    const occasion = occasionToShow(context, request, steps);
    if (occasion === undefined) return;
    const { dryRun: _dryRun, plan: _plan, ...rest } = rawArgs;
    throw new PlanShown(planAnswer(context, steps, occasion, typedCommand(command, rest)));
  };
  const reviewWork = async (work: PlannedWork): Promise<void> => {
    if (!isDryRun(rawArgs) && rawArgs['plan'] === undefined && !mayAsk(request)) return;
    const steps = await stepsOfWork(context, work);
    if (occasionToShow(context, request, steps) === undefined) return;
    await assertWorkNotFrozen(context, work);
    reviewPlan(steps);
  };
  return { ...context, reviewPlan, reviewWork, inView: (view) => withReview(context.inView(view), request) };
}

/** Scripts and agents can't answer a question, and only a new value or a deletion can bring a surprise. */
function mayAsk({ command: { permission }, rawArgs, replyTo }: Request): boolean {
  const changesValues = permission === 'rotate' || permission === 'set' || rawArgs['deleteLeaked'] === true;
  return changesValues && replyTo['surface'] === 'slack' && rawArgs['confirm'] !== true;
}

function occasionToShow(
  { view }: CommandContext,
  request: Request,
  steps: readonly PlanStep[],
): PlanOccasion | undefined {
  const confirmed = request.rawArgs['plan'];
  if (isDryRun(request.rawArgs)) return 'dry-run';
  if (confirmed === unknownPlan) return 'unseen';
  if (confirmed !== undefined) return confirmed === planId(steps) ? undefined : 'changed';
  return mayAsk(request) && findSurprises(steps, view.only).length > 0 ? 'surprising' : undefined;
}

function planAnswer(
  { view }: CommandContext,
  steps: readonly PlanStep[],
  occasion: PlanOccasion,
  confirmation: BotCommand | undefined,
): Answer {
  const plan = shownPlan(steps);
  const command = confirmation?.with({ plan: plan.id });
  return {
    card: planCard(plan, { occasion, command, surprises: findSurprises(steps, view.only) }),
    facts: () => ({ plan }),
    ...(occasion === 'dry-run' && { outcome: 'planned' }),
  };
}

/** Ties the confirmation button of a command's own preview to its plan. A dry run shows the whole plan instead. */
async function completePreview(
  context: CommandContext,
  { rawArgs }: Request,
  answer: Answer,
): Promise<Answer> {
  const { card, planned } = answer;
  if (card === undefined) return answer;
  const { actions = [] } = card;
  const confirmation = actions.find(({ confirms }) => confirms);
  if (confirmation === undefined && !isDryRun(rawArgs)) return answer;
  const steps = answer.plan ?? (planned && (await stepsOfWork(context, planned)));
  if (steps === undefined) return answer;
  if (isDryRun(rawArgs)) return planAnswer(context, steps, 'dry-run', confirmation?.command);
  return withPlanId({ ...answer, card }, steps, context);
}

function withPlanId(
  answer: Answer & { readonly card: Card },
  steps: readonly PlanStep[],
  context: CommandContext,
): Answer {
  const { card } = answer;
  const { actions = [], lines = [] } = card;
  const plan = shownPlan(steps);
  const bind = (action: Action): Action =>
    action.confirms ? { ...action, command: action.command.with({ plan: plan.id }) } : action;
  const surprises = findSurprises(steps, context.view.only).map(describeSurprise);
  return {
    ...answer,
    card: { ...card, lines: [...surprises, ...lines], actions: actions.map(bind) },
    facts: () => ({ ...answer.facts?.(), plan }),
  };
}

/** If a dry run ends with a question or a refusal, its buttons and the commands in its text are dry runs too. */
export function withDryRunButtons(card: Card, commands: readonly Command[]): Card {
  const changesSomething = ({ name }: BotCommand): boolean =>
    commands.some((command) => command.name === name && !isReadOnly(command));
  const actions = card.actions?.map((action): Action => {
    const { label, command, opensForm } = action;
    if (!changesSomething(command)) return action;
    return {
      label: `${label} (dry run)`,
      command: command.with({ dryRun: true }),
      opensForm,
      inTerminal: action.inTerminal?.with({ dryRun: true }),
    };
  });
  const asDryRun = (line: CommandLine): BotCommand => {
    const command = commandFromLine(line.slice(1));
    return changesSomething(command) && !line.includes('--dry-run')
      ? command.with({ dryRun: true })
      : command;
  };
  return { ...mapTexts(card, (text) => mapBotCommands(text, asDryRun)), actions };
}
