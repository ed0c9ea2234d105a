/** Serves a trial in Slack, from the pairing to the end. */

import type { Call } from '../../core/async/call.ts';
import { untilAborted } from '../../core/async/promises.ts';
import type { Card } from '../../core/cards/card.ts';
import type { Actor } from '../../core/names/names.ts';
import type { Surface } from '../../core/ports/surface.ts';
import { everyWhileLeading, supervise } from '../../engine/loops.ts';
import type { Dispatcher, DispatchRequest } from '../../interfaces/dispatcher/dispatcher-interface.ts';
import type { SlackAdapter } from '../../interfaces/slack/connect.ts';
import { clusterFlags } from '../../interfaces/terminal/command-line.ts';
import type { Questions } from '../../interfaces/terminal/questions.ts';
import { startOptions } from '../../process.ts';
import type { Assumptions } from '../read-only/answers.ts';
import { alertCard } from './alerts.ts';
import {
  changeIsOpen,
  confirmInTerminal,
  notDelivered,
  pairedCard,
  pairingCard,
  pairingFailures,
  sharedAppQuestion,
  slackUnreachable,
} from './cards.ts';
import { type ChangeContext, runChange } from './change.ts';
import { assertCanChange, assertNoBotYet, findObstacle, type Surroundings } from './checks.ts';
import { DirectMessages } from './direct-messages.ts';
import { trialDispatcher } from './dispatcher.ts';
import { Pairing } from './pairing.ts';
import { pollMs, type VaultWatch } from './vault-watch.ts';
import type { Views } from './views.ts';

export interface Trial
  extends Surroundings,
    Pick<Views, 'grant' | 'afterChange'>,
    Omit<ChangeContext, 'messages' | 'recheck'> {
  readonly watch: VaultWatch;
  readonly assumed: Assumptions;
  readonly views: Dispatcher;
  readonly questions: Questions;
  readonly lastCard: () => Card;
}

const botPollMs = 15_000;

/** Returns when the trial has ended. Throws `stopping` if that happens before anyone is paired. */
export async function serveTrial(trial: Trial, slack: SlackAdapter): Promise<void> {
  const { clock, log } = startOptions();
  const { ending, questions } = trial;
  const pairing = new Pairing(clock);
  const paired = Promise.withResolvers<DirectMessages>();
  let change: Promise<void> | undefined;
  function startChange(request: DispatchRequest): Card {
    if (change !== undefined) return changeIsOpen;
    if (ending.aborted) return trial.lastCard();
    const recheck = (): Promise<void> => assertCanChange(trial, { signal: ending, requestId: 'try' });
    change = paired.promise
      .then((messages) => runChange({ ...trial, messages, recheck }, request))
      .finally(() => {
        change = undefined;
        trial.afterChange();
      });
    return confirmInTerminal;
  }
  const repeat = (name: string, everyMs: number, work: (call: Call) => Promise<void>) => {
    const task = { name, everyMs, work, timeoutMs: undefined, isLeader: () => true };
    return supervise([everyWhileLeading({ clock, log }, task)], { clock, log });
  };
  const loops = [repeat('looking for an installed bot', botPollMs, (call) => assertNoBotYet(trial, call))];
  try {
    await slack.start(
      trialDispatcher({
        ...trial,
        pairing,
        startChange,
        clusterFlags: clusterFlags(trial.options),
        findObstacle: (call, command) => findObstacle(trial, call, command),
      }),
    );
    if (slack.health().connections === 0) questions.show(slackUnreachable);
    if ((await slack.hasSeenOtherConnections()) && !(await questions.confirm(sharedAppQuestion)))
      trial.stop();
    const person = await pair(trial, pairing);
    const messages = openMessages(trial, slack.surface, person);
    paired.resolve(messages);
    loops.push(repeat('watching Vault', pollMs, (call) => sendAlerts(trial, messages, call)));
    await untilAborted(new Promise(() => undefined), ending).catch(() => undefined);
    // An installed bot needs the app's commands at once, even while a change is still being verified.
    await Promise.all([slack.close(), change, ...loops.map((loop) => loop.close())]);
    messages.post(trial.lastCard());
    await messages.close();
  } finally {
    await Promise.all([slack.close(), ...loops.map((loop) => loop.close())]);
  }
}

async function pair({ questions, ending, grant, stop }: Trial, pairing: Pairing): Promise<Actor> {
  for (;;) {
    ending.throwIfAborted();
    const result = await pairing.offerCode((code) => questions.show(pairingCard(code)), ending);
    if (typeof result !== 'string') {
      grant(result);
      questions.show(pairedCard(result));
      return result;
    }
    if (!(await questions.confirm(`${pairingFailures[result]} Show a new code?`))) stop();
  }
}

function openMessages({ questions }: Trial, surface: Surface, person: Actor): DirectMessages {
  const onLost = (card: Card): void => questions.show(notDelivered(card));
  return new DirectMessages({ surface, person, onLost, clock: startOptions().clock });
}

/** The terminal gets the title too, because Slack may be out of reach. */
async function sendAlerts(
  { watch, assumed, questions }: Trial,
  messages: DirectMessages,
  call: Call,
): Promise<void> {
  for (const news of await watch.poll(call)) {
    const card = alertCard(news, assumed.store.server);
    questions.show({ state: card.state, title: card.title });
    messages.post(card);
  }
}
