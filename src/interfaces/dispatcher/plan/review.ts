/** Stops a command between its plan and its first change, if the requester has to see the plan first. */

import type { FileValue } from '../../../changes/entry/terminal.ts';
import { type BotCommand, type CommandLine, commandFromLine } from '../../../core/cards/bot-command.ts';
import type { Action, Card, CommandReply } from '../../../core/cards/card.ts';
import { mapBotCommands, mapTexts } from '../../../core/cards/commands.ts';
import { type ChatelaineError, errorBeforeChange } from '../../../core/errors.ts';
import type { PlanStep } from '../../../core/plan.ts';
import type { StoredNote } from '../../../core/request-notes.ts';
import type { PassedPlan, PlannedWork } from '../../../engine/operation.ts';
import type { ValueRequests } from '../../../keys/values/request.ts';
import { passedPlan } from '../../../workflows/gate/gate.ts';
import { describeFindings, warningsAbout } from '../../../workflows/gate/wording.ts';
import { type Command, type CommandContext, isReadOnly } from '../command.ts';
import type { DispatchRequest } from '../dispatcher-interface.ts';
import { typedCommand } from '../help.ts';
import { describeSurprise, type PlanCardOptions, type PlanOccasion, planCard } from './cards.ts';
import { RequestFindings } from './findings.ts';
import { isDryRun, unknownPlan } from './flags.ts';
import { answerActions, divideQuestions, saveAnswers, withoutKnownRereading } from './mounts.ts';
import { readOnlyContext } from './read-only.ts';
import { noteStaleReads } from './stale-reads.ts';
import { assertWorkNotFrozen, stepsOfWork } from './steps.ts';
import { findSurprises, planId, shownPlan } from './summary.ts';

/** Ends a handler early. It isn't a `ChatelaineError`, so no handler catches it. */
class PlanShown extends Error {
  readonly answer: CommandReply;

  constructor(answer: CommandReply) {
    super('the plan is shown instead of run');
    this.answer = answer;
  }
}

/** Ends a handler that only runs to find its plan. */
class PlanFound extends Error {
  readonly steps: readonly PlanStep[];

  constructor(steps: readonly PlanStep[]) {
    super('the plan is only inspected');
    this.steps = steps;
  }
}

interface Request extends Pick<DispatchRequest, 'command' | 'rawArgs' | 'replyTo'> {
  /** The notes that the answer has so far. */
  readonly notes: () => readonly StoredNote[];
  readonly findings: RequestFindings;
  /** Set if an answer has changed the plan that the request named, so that its ID confirms no warning. */
  readonly isReplanned?: boolean;
}

/** Runs a command's handler. A dry run takes the same path as a real run, up to the first change. */
export async function runReviewed(
  given: CommandContext,
  typed: Omit<Request, 'findings'>,
  parsed: unknown,
): Promise<CommandReply> {
  if (isReadOnly(typed.command)) return typed.command.run(given, parsed);
  // The gate needs this record, so it is read while the command plans.
  if (mayForceSync(typed.command)) given.losses().catch(() => undefined);
  const routed = withInputKept(given);
  const [request, args] = await takeAnswer(
    routed,
    { ...typed, findings: new RequestFindings(typed) },
    parsed,
  );
  const { command, rawArgs } = request;
  const context = withReview(isDryRun(rawArgs) ? readOnlyContext(routed) : routed, request);
  try {
    return await completePreview(context, request, await command.run(context, args));
  } catch (error) {
    if (error instanceof PlanShown) return error.answer;
    throw error;
  }
}

function mayForceSync({ permission }: Command): boolean {
  return ['rotate', 'set', 'sync', 'propose'].some((each) => each === permission);
}

/** The handler may run twice, but standard input can only be read once. */
function withInputKept(context: CommandContext): CommandContext {
  const { valueFiles } = context;
  if (valueFiles === undefined) return context;
  let value: Promise<FileValue> | undefined;
  return {
    ...context,
    valueFiles: { ...valueFiles, read: (file, call) => (value ??= valueFiles.read(file, call)) },
  };
}

/**
 * Saves `--rereads` for the workloads that the plan asks about. Returns the request that is left to run, and its
 * arguments. Both only keep the flag if an answer counts without being saved.
 */
async function takeAnswer(
  context: CommandContext,
  request: Request,
  typed: unknown,
): Promise<[Request, unknown]> {
  const rereads = answerIn(request);
  if (rereads === undefined) return [request, typed];
  const { command } = request;
  const { rereads: _flag, ...others } = request.rawArgs;
  const { rereads: _answer, ...unanswered } = typed as Readonly<Record<string, unknown>>;
  const planning = readOnlyContext(answeredIn(context, request));
  const steps = await findPlan(planning, command, unanswered);
  const { saved, unsaved } = divideQuestions(context, steps, rereads);
  const [rawArgs, args] = unsaved ? [request.rawArgs, typed] : [others, unanswered];
  const { plan = planId(steps), ...unbound } = rawArgs;
  const bound = { ...request, rawArgs };
  if (plan !== planId(steps)) return [bound, args];
  if (saved) await saveAnswers(context, saved, rereads);
  // An unsaved answer comes back with every button, which must still be able to confirm its plan.
  else if (!unsaved || plan === planId(await findPlan(planning, command, args))) return [bound, args];
  // The answer changes the plan.
  return [{ ...request, rawArgs: unbound, isReplanned: 'plan' in rawArgs }, args];
}

function answerIn({ command, rawArgs }: Request): boolean | undefined {
  const { rereads } = rawArgs;
  if (typeof rereads !== 'boolean' || !command.asksAboutMounts?.(rawArgs)) return undefined;
  if (isDryRun(rawArgs)) throw answerInDryRun();
  return rereads;
}

/** A button has a plan ID, and only answers for the workloads that its message asked about. */
function answeredIn(context: CommandContext, { rawArgs }: Request): CommandContext {
  return rawArgs['rereads'] === true || 'plan' in rawArgs ? context : withoutKnownRereading(context);
}

function answerInDryRun(): ChatelaineError {
  return errorBeforeChange({
    code: 'bad-argument',
    activity: 'planning a dry run',
    problem: 'a dry run can’t save an answer about a mounted file',
    next: 'Remove `--rereads` or `--no-rereads`, or save the answer in the secret’s policy first.',
  });
}

/** Returns no steps if the command ends with a question of its own. */
async function findPlan(
  context: CommandContext,
  command: Command,
  args: unknown,
): Promise<readonly PlanStep[]> {
  const stopAtPlan = (inView: CommandContext): CommandContext => ({
    ...inView,
    reviewPlan(steps) {
      throw new PlanFound(steps);
    },
    async reviewWork(work) {
      throw new PlanFound(await stepsOfWork(inView, work));
    },
    inView: (view) => stopAtPlan(inView.inView(view)),
  });
  try {
    const { plan, planned } = await command.run(stopAtPlan(context), args);
    return plan ?? (planned === undefined ? [] : await stepsOfWork(context, planned));
  } catch (error) {
    if (error instanceof PlanFound) return error.steps;
    throw error;
  }
}

function withReview(context: CommandContext, request: Request): CommandContext {
  const { command, rawArgs, findings } = request;
  const reviewPlan = (steps: readonly PlanStep[]): void => {
    const occasion = occasionToShow(context, request, steps);
    if (occasion === undefined) return;
    const { dryRun: _dryRun, plan: _plan, ...rest } = rawArgs;
    const answers = occasion === 'dry-run' ? [] : firstActions(context, request, steps);
    const typed = typedCommand(command, rest);
    const lasting = typeof occasion === 'object' && findings.lastingAnswer(steps);
    const more = lasting ? [{ label: lasting.label, command: typed.with({ plan: lasting.id }) }] : [];
    throw new PlanShown(
      planAnswer(context, request, steps, { occasion, command: typed, answers: [...answers, ...more] }),
    );
  };
  const reviewWork = async (work: PlannedWork): Promise<PassedPlan> => {
    await findings.inspect(context, work);
    const namesPlan = rawArgs['plan'] !== undefined || request.isReplanned === true;
    const steps = (isDryRun(rawArgs) || namesPlan || mayAsk(request)) && (await stepsOfWork(context, work));
    if (steps && occasionToShow(context, request, steps) !== undefined) {
      await assertWorkNotFrozen(context, work);
      await noteStaleReads(context, steps);
      reviewPlan(steps);
    }
    const lasting = steps && findings.lastingAnswer(steps);
    if (lasting && lasting.id === rawArgs['plan']) await lasting.save();
    return passedPlan(findings.all, findings.changes);
  };
  return {
    ...context,
    reviewPlan,
    reviewWork,
    valueRequests: context.valueRequests && withFindings(context.valueRequests, findings),
    inView: (view) => withReview(context.inView(view), request),
  };
}

/** The one-time page repeats the warnings, and its write needs the answers. */
function withFindings(requests: ValueRequests, findings: RequestFindings): ValueRequests {
  return {
    ...requests,
    ask(request, call) {
      const { answers } = passedPlan(findings.all);
      const warnings = [...warningsAbout(findings.warnings), ...request.subject.warnings];
      return requests.ask({ ...request, subject: { ...request.subject, warnings }, answers }, call);
    },
  };
}

/** An answer about a mounted file also runs the plan, so a safer step comes before it. */
function firstActions(
  context: CommandContext,
  request: Request,
  steps: readonly PlanStep[],
): readonly Action[] {
  const instead =
    request.findings.questions.find((each) => each.instead)?.instead ??
    steps.find((step) => step.instead && step.isHidden !== true)?.instead;
  const answers = answerActions(context, request, steps);
  return instead === undefined
    ? answers
    : [{ ...instead, style: 'primary' }, ...answers.map(({ style: _style, ...answer }) => answer)];
}

/** Only a new value, a schedule, a deletion or a finding of the gate can bring a surprise. */
function mayAsk({ command: { permission, asksAboutMounts }, rawArgs, findings }: Request): boolean {
  if (findings.questions.length > 0) return !findings.isConfirmed;
  const changesValues = permission === 'rotate' || permission === 'set' || rawArgs['deleteLeaked'] === true;
  return (
    (changesValues || asksAboutMounts?.(rawArgs) === true) && findings.canAsk && rawArgs['confirm'] !== true
  );
}

/** A leak can't wait for an outage to end, and an undo brings no new value. */
function isUndeliverable({ command, notes }: Request, steps: readonly PlanStep[]): boolean {
  const isNew = steps.some(({ action }) => ['write', 'rotate-role', 'create-user'].includes(action));
  return isNew && command.name !== 'secret leaked' && notes().some(({ code }) => code === 'undeliverable');
}

function occasionToShow(
  { view }: CommandContext,
  request: Request,
  steps: readonly PlanStep[],
): PlanOccasion | undefined {
  const confirmed = request.rawArgs['plan'];
  if (isDryRun(request.rawArgs)) return 'dry-run';
  if (confirmed === unknownPlan) return 'unseen';
  if (confirmed !== undefined) return request.findings.findUnconfirmed(confirmed, steps);
  const [question] = request.findings.questions;
  if (!mayAsk(request)) return request.isReplanned ? question : undefined;
  if (question !== undefined) return question;
  if (isUndeliverable(request, steps)) return 'undeliverable';
  return findSurprises(steps, view.only).length > 0 ? 'surprising' : undefined;
}

function planAnswer(
  { view }: CommandContext,
  request: Request,
  steps: readonly PlanStep[],
  { occasion, command: confirmation, answers }: Omit<PlanCardOptions, 'findings' | 'surprises'>,
): CommandReply {
  const plan = shownPlan(steps);
  const id = request.findings.confirmationId(steps);
  const command = confirmation?.with({ plan: id });
  return {
    card: planCard(plan, {
      occasion,
      command,
      answers,
      findings: request.findings.questions,
      surprises: findSurprises(steps, view.only),
    }),
    facts: () => ({ plan }),
    ...(occasion === 'dry-run' && { outcome: 'planned' }),
  };
}

/** Ties the confirmation button of a command's own preview to its plan. A dry run shows the whole plan instead. */
async function completePreview(
  context: CommandContext,
  request: Request,
  answer: CommandReply,
): Promise<CommandReply> {
  const { rawArgs } = request;
  const { card } = answer;
  if (card === undefined) return answer;
  const { actions = [] } = card;
  const confirmation = actions.find(({ confirms }) => confirms);
  if (confirmation === undefined && !isDryRun(rawArgs)) return answer;
  const steps = await inspectPreview(context, request, answer);
  if (steps === undefined) return answer;
  await noteStaleReads(context, steps);
  if (isDryRun(rawArgs))
    return planAnswer(context, request, steps, { occasion: 'dry-run', command: confirmation?.command });
  const withAnswers = { ...card, actions: [...actions, ...answerActions(context, request, steps)] };
  return withPlanId({ ...answer, card: withAnswers }, steps, context, request);
}

async function inspectPreview(
  context: CommandContext,
  { findings }: Request,
  { plan, planned }: CommandReply,
): Promise<readonly PlanStep[] | undefined> {
  if (planned === undefined) return plan;
  await findings.inspect(context, planned);
  return plan ?? stepsOfWork(context, planned);
}

function withPlanId(
  answer: CommandReply & { readonly card: Card },
  steps: readonly PlanStep[],
  context: CommandContext,
  request: Request,
): CommandReply {
  const { card } = answer;
  const { actions = [], lines = [] } = card;
  const plan = shownPlan(steps);
  const id = request.findings.confirmationId(steps);
  const bind = (action: Action): Action =>
    action.confirms ? { ...action, command: action.command.with({ plan: id }) } : action;
  const surprises = findSurprises(steps, context.view.only).map(describeSurprise);
  return {
    ...answer,
    card: {
      ...card,
      lines: [...describeFindings(request.findings.questions), ...surprises, ...lines],
      actions: actions.map(bind),
    },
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
