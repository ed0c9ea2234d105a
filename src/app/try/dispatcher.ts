/** Stands between Slack and a trial: decides who is obeyed, and where each command runs. */

import type { Call } from '../../core/async/call.ts';
import type { Card, CommandReply } from '../../core/cards/card.ts';
import type { Actor } from '../../core/names/names.ts';
import { type Invocation, isReadOnly } from '../../interfaces/dispatcher/command.ts';
import type {
  Dispatcher,
  DispatchRequest,
  ParseResult,
} from '../../interfaces/dispatcher/dispatcher-interface.ts';
import { localActor } from '../../interfaces/terminal/local-actor.ts';
import { withMoreLines } from '../own-login/cards.ts';
import { adaptArguments } from '../own-login/conversation.ts';
import { findAssumed } from '../own-login/next-steps.ts';
import { type Assumptions, describeLimits } from '../read-only/answers.ts';
import {
  enterInTerminalLine,
  guessCard,
  notOffered,
  notPaired,
  notYours,
  oneAddressLine,
  unknownInTrial,
  welcomeCard,
} from './cards.ts';
import { offeredAs } from './offered.ts';
import type { Pairing } from './pairing.ts';

interface TrialParts {
  /** The dispatcher of a runner that can't write. */
  readonly views: Dispatcher;
  readonly pairing: Pick<Pairing, 'person' | 'guess'>;
  readonly assumed: Assumptions;
  readonly clusterFlags: readonly string[];
  /** Returns the answer to give instead of a view, which would blame Vault for the laptop's problem. */
  readonly findObstacle: (call: Call, command?: string) => Promise<Card | undefined>;
  /** Returns at once, with the answer for Slack. */
  readonly startChange: (request: DispatchRequest) => Card;
}

const answer = (card: Card): ParseResult => ({ kind: 'answer', card });

/** Nothing is passed through by default, so a method that `Dispatcher` gains has to be decided here. */
export function trialDispatcher(parts: TrialParts): Dispatcher {
  const { views, pairing, assumed, findObstacle } = parts;
  function refusePerson({ id }: Actor): Card | undefined {
    if (pairing.person === undefined) return notPaired;
    return pairing.person.id === id ? undefined : notYours(pairing.person);
  }
  const refuse = (request: Invocation & { readonly actor: Actor }): Card | undefined =>
    refusePerson(request.actor) ?? (offeredAs(request) ? undefined : notOffered(request, parts.clusterFlags));
  /** No form opens for a command that would be refused. */
  function parseFor(actor: Actor, parse: () => ParseResult): ParseResult {
    const stranger = refusePerson(actor);
    const parsed = stranger ? answer(stranger) : parse();
    if (parsed.kind === 'answer')
      return parsed.code === 'unknown-command' ? answer(unknownInTrial(parsed.card)) : parsed;
    const refusal = refuse({ ...parsed, actor });
    return refusal ? answer(refusal) : parsed;
  }
  function pair(actor: Actor, code: string): Card {
    const result = pairing.guess(actor, code);
    return result === 'paired' ? welcomeCard(assumed) : guessCard(result);
  }
  const mayRead = async (request: Parameters<Dispatcher['prepareForm']>[0]): Promise<boolean> =>
    (refuse(request) ?? (await findObstacle(request.call))) === undefined;
  return {
    commands: views.commands,
    parse(words, actor, ...rest) {
      const [, word, code = ''] = words;
      if (pairing.person === undefined && word === 'pair') return answer(pair(actor, code));
      const isOverview =
        word === 'pair' || words.every((each) => /^(?:secret|vault|(?:--)?help)$/.test(each));
      return parseFor(actor, () =>
        isOverview ? answer(welcomeCard(assumed)) : views.parse(words, actor, ...rest),
      );
    },
    parseFields: (command, rawArgs, actor) =>
      parseFor(actor, () => views.parseFields(command, rawArgs, actor)),
    choices: async (request) => ((await mayRead(request)) ? views.choices(request) : []),
    prepareForm: async (request) => ((await mayRead(request)) ? views.prepareForm(request) : undefined),
    secretNamedIn: (text, actor) => (refusePerson(actor) ? undefined : views.secretNamedIn(text, actor)),
    async run(request) {
      const refusal = refuse(request);
      if (refusal !== undefined) return { card: refusal };
      return offeredAs(request) === 'view' ? showView(parts, request) : { card: parts.startChange(request) };
    },
    homes: {
      async cards(actor, call) {
        const instead = refusePerson(actor) ?? (await findObstacle(call));
        return instead ? [instead] : ((await views.homes?.cards(actor, call)) ?? []);
      },
      opened: async () => undefined,
      recentlyOpened: async () => [],
    },
    ...withoutStoredRequests,
  };
}

async function showView(
  { views, assumed, findObstacle }: TrialParts,
  request: DispatchRequest,
): Promise<CommandReply> {
  const { command, signal, deliveryId } = request;
  const obstacle = await findObstacle({ signal, requestId: deliveryId }, command.name);
  if (obstacle !== undefined) return { card: obstacle };
  const reply = await views.run(isReadOnly(command) ? request : asInTerminal(request));
  const needsValue = findAssumed(request, reply)?.assumption.how === 'enter';
  const limits = [
    ...(needsValue ? [enterInTerminalLine] : []),
    ...(['vault status', 'vault unseal'].includes(command.name) ? [oneAddressLine] : []),
    ...describeLimits(assumed),
  ];
  return { ...reply, card: reply.card && withMoreLines(reply.card, limits) };
}

/** A dry run must show the plan that the CLI would run. */
function asInTerminal(request: DispatchRequest): DispatchRequest {
  const rawArgs = adaptArguments(request);
  return { ...request, rawArgs, actor: localActor('terminal'), replyTo: { surface: 'terminal' } };
}

/** No other process could take a request over, and a trial has no one-time page. */
const withoutStoredRequests: Pick<Dispatcher, 'receive' | 'refuse' | 'resume' | 'linkState'> = {
  receive: async ({ actor, replyTo, deliveryId, askedAt = 0, signal }) => ({
    actor,
    replyTo,
    requestId: deliveryId,
    asked: {},
    askedAt,
    signal,
    keepAnswer: async () => undefined,
    close: async () => undefined,
    reclaim: async () => undefined,
  }),
  refuse: async () => true,
  resume: async () => ({}),
  linkState: async () => 'expired',
};
