/** Runs a change from Slack as a fresh run of the CLI, with the same questions in the terminal. */

import { randomUUID } from 'node:crypto';
import type { Card, CommandReply } from '../../core/cards/card.ts';
import { renderBotCommandsInCard } from '../../core/cards/commands.ts';
import { internalError } from '../../core/cards/error-card.ts';
import { systemClock } from '../../core/clock.ts';
import { describeUnknown, isKnownError } from '../../core/errors.ts';
import type { DispatchRequest } from '../../interfaces/dispatcher/dispatcher-interface.ts';
import type { CliOptions } from '../../interfaces/terminal/command-line.ts';
import { localActor } from '../../interfaces/terminal/local-actor.ts';
import type { Questions } from '../../interfaces/terminal/questions.ts';
import { createTerminalSurface } from '../../interfaces/terminal/terminal-surface.ts';
import { formatCommand, startOptions, terminal, terminalLog, userFolder } from '../../process.ts';
import { refusedAnswer, revocationCards } from '../own-login/cards.ts';
import { openOwnLoginMode } from '../own-login/own-login.ts';
import { withoutUndo } from '../own-login/screen.ts';
import { withRunner } from '../run/runner.ts';
import { questionsFor, styleFor } from '../run/screen.ts';
import { askedInSlack, notWatched, questionIsOpen, readyForMore } from './cards.ts';
import type { DirectMessages } from './direct-messages.ts';
import { anotherCluster, notInTrial } from './errors.ts';
import { Mirror } from './mirror.ts';
import { expiringQuestions } from './questions.ts';

export interface ChangeContext {
  /** They name the context that the trial started with. */
  readonly options: CliOptions;
  readonly env: NodeJS.ProcessEnv;
  /** That context's API server. */
  readonly server: string;
  /** The Vault token that the trial started with. Threat: the person has since logged in to another Vault. */
  readonly token: string | undefined;
  readonly messages: Pick<DirectMessages, 'post'>;
  /** Aborted by Ctrl-C, which also interrupts a running operation. */
  readonly stopped: AbortSignal;
  /** Aborted when the trial ends for any reason, which only closes an open question. */
  readonly ending: AbortSignal;
  readonly stop: () => void;
  /** Throws unless the address still leads to the trial's Vault, and no bot is installed. */
  readonly recheck: () => Promise<void>;
}

/** Never throws. */
export async function runChange(context: ChangeContext, request: DispatchRequest): Promise<void> {
  const keepsNewValue = request.rawArgs['rollback'] === false;
  const options = { ...context.options, ownLogin: { yes: false, storeAddress: undefined, keepsNewValue } };
  const questionsUntil = (signal: AbortSignal): Questions => questionsFor(options, signal);
  const { formatCommand: forShell = formatCommand } = styleFor(options);
  const mirror = new Mirror(context.messages, (given) => {
    const card = { ...(keepsNewValue ? withoutUndo(given) : given), askedBy: request.actor };
    const told = given.askedBy === undefined ? card : notWatched(card);
    // Slack's commands and buttons end with the trial.
    return context.ending.aborted ? renderBotCommandsInCard({ ...told, actions: [] }, forShell) : told;
  });
  const onAsk = (): void => mirror.postIfStarted(questionIsOpen);
  const questions = expiringQuestions({ ...context, clock: systemClock, questionsUntil, onAsk });
  questions.show(askedInSlack(request));
  const reply = await runAsCli({ ...context, options }, request, questions, mirror).catch(
    (error: unknown) => {
      if (isKnownError(error)) return refusedAnswer(request, error);
      terminalLog().error({ reason: describeUnknown(error) }, 'change failed');
      return refusedAnswer(request, internalError(`running /${request.command.name}`));
    },
  );
  if (reply.card !== undefined) questions.show(reply.card);
  const last: readonly Card[] = [...(reply.card ? [reply.card] : []), ...revocationCards(reply)];
  for (const card of last) mirror.finish(card);
  if (context.ending.aborted) return;
  for (const card of readyForMore(reply.operationCard !== undefined)) questions.show(card);
}

/** Nothing of one change outlives it: neither its write gate nor an entered value. */
async function runAsCli(
  {
    options,
    env,
    server,
    token,
    stopped,
    recheck,
  }: ChangeContext & { readonly options: Required<Pick<CliOptions, 'ownLogin'>> },
  { command, rawArgs, actor }: DispatchRequest,
  questions: Questions,
  mirror: Mirror,
): Promise<CommandReply> {
  await recheck();
  const refuse = (): Promise<never> => Promise.reject(notInTrial());
  const mode = await openOwnLoginMode({
    ...startOptions(),
    ...options.ownLogin,
    signal: stopped,
    env,
    login: { token },
    folder: userFolder(),
    cluster: options.cluster,
    command: command.name,
    output: 'text',
    questions,
    readValueFile: refuse,
    runWrite: refuse,
    onUndoAnswer: (card) => mirror.finish(card),
  });
  // An alert may be printed at any time, so the progress can't be redrawn.
  const style = styleFor(options);
  const screen = createTerminalSurface({ ...terminal, style, redraws: false, listsSteps: true });
  const surface = mirror.around(mode.adaptSurface?.(screen) ?? screen);
  // Tools such as k3s and kind reuse a context's name for another cluster.
  if (mode.own?.connection.server !== server) {
    await mode.own?.connection.close();
    throw anotherCluster();
  }
  return withRunner(mode, surface, stopped, ({ dispatcher }) =>
    dispatcher.run({
      command,
      rawArgs,
      actor: { ...localActor('terminal'), name: actor.name },
      replyTo: { surface: 'terminal' },
      deliveryId: randomUUID(),
      signal: stopped,
    }),
  );
}
