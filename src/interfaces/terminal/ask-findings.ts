/** Asks the person at the bot's CLI about a plan's findings, as Slack's buttons do. */

import { randomUUID } from 'node:crypto';
import type { Action, CommandReply } from '../../core/cards/card.ts';
import type { Dispatcher, DispatchRequest } from '../dispatcher/dispatcher-interface.ts';
import type { Questions } from './questions.ts';
import { splitMarkup } from './shell-commands.ts';

/**
 * An answer is a new request with the plan's ID, so a plan that has changed in the meantime is asked about again. A dry
 * run and a preview aren't questions: they end with the command that runs them.
 */
export async function answerFindings(
  { dispatcher, questions }: { readonly dispatcher: Dispatcher; readonly questions: Questions },
  request: DispatchRequest,
  answer: CommandReply,
): Promise<CommandReply> {
  const { card } = answer;
  if (card === undefined || !asksAboutFindings(answer)) return answer;
  const { runs = [], others = [] } = Object.groupBy(card.actions ?? [], ({ command }) =>
    'plan' in command.args ? 'runs' : 'others',
  );
  questions.show({ ...card, requestId: undefined, actions: others });
  const action = await chooseAction(questions, runs);
  if (action === undefined) return declinedAnswer(request);
  const confirmed = { ...requestOf(dispatcher, request, action), deliveryId: randomUUID() };
  return answerFindings({ dispatcher, questions }, confirmed, await dispatcher.run(confirmed));
}

function asksAboutFindings({ pending, outcome }: CommandReply): boolean {
  return (
    pending?.is === 'plan' && pending.findings !== undefined && !pending.isPreview && outcome !== 'planned'
  );
}

async function chooseAction(questions: Questions, actions: readonly Action[]): Promise<Action | undefined> {
  const run = actions.find(({ confirms }) => confirms);
  if (run === undefined || actions.length > 1) return questions.choose(actions);
  return (await questions.confirm(`${run.label}?`)) ? run : undefined;
}

/** Returns the request that a button stands for. */
export function requestOf(
  dispatcher: Dispatcher,
  request: DispatchRequest,
  { command }: Pick<Action, 'command'>,
): DispatchRequest {
  const parsed = dispatcher.parse(splitMarkup(command.line), request.actor, () => true);
  if (parsed.kind !== 'ready') throw new Error(`A button of ${request.command.name} can't be run`);
  return { ...request, command: parsed.command, rawArgs: parsed.rawArgs };
}

export function declinedAnswer({
  command,
  rawArgs,
}: Pick<DispatchRequest, 'command' | 'rawArgs'>): CommandReply {
  return { card: { state: 'info', title: command.notDone(String(rawArgs['target'])) } };
}
