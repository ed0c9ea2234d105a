/** Translates the commands in every outgoing card to the CLI of the user's server: `bao` or `vault`. */

import type { Answer, Card } from './core/card.ts';
import type { VaultProduct } from './core/vault-cli.ts';
import { answerFor, cardFor } from './core/vault-cli.ts';
import type { Dispatcher } from './dispatcher/dispatcher-interface.ts';
import type { OperationSurface } from './ports/surface.ts';

type KnownProduct = () => VaultProduct | undefined;

export function surfaceWithVaultCli(surface: OperationSurface, product: KnownProduct): OperationSurface {
  return {
    show: (place, card, ...rest) => surface.show(place, cardFor(product(), card), ...rest),
    update: (message, card, ...rest) => surface.update(message, cardFor(product(), card), ...rest),
    reply: (message, card, ...rest) => surface.reply(message, cardFor(product(), card), ...rest),
    remove: (message, call) => surface.remove(message, call),
  };
}

export function dispatcherWithVaultCli(dispatcher: Dispatcher, product: KnownProduct): Dispatcher {
  const translate = (card: Card): Card => cardFor(product(), card);
  const translateAnswer = (answer: Answer): Answer => answerFor(product(), answer);
  const { homes } = dispatcher;
  return {
    ...dispatcher,
    run: async (request) => translateAnswer(await dispatcher.run(request)),
    resume: async (request, signal) => translateAnswer(await dispatcher.resume(request, signal)),
    homes: {
      cards: async (actor, call) => (await homes.cards(actor, call)).map(translate),
      opened: (person, call) => homes.opened(person, call),
      recentlyOpened: (call) => homes.recentlyOpened(call),
    },
  };
}
