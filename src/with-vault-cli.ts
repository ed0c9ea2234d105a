/**
 * Adapts every outgoing message (card) to the Vault that it is about. Suggested commands get that server's CLI (`bao`
 * or `vault`), and if several Vaults are configured, the message names the Vault.
 */

import type { Answer, Card } from './core/card.ts';
import type { VaultProduct } from './core/vault-cli.ts';
import { cardFor } from './core/vault-cli.ts';
import type { Dispatcher } from './dispatcher/dispatcher-interface.ts';
import { aboutVault } from './incidents/named-vault.ts';
import type { OperationSurface } from './ports/surface.ts';

/** Returns whether the named Vault (by default the main one) is OpenBao or HashiCorp Vault, if that is known yet. */
type KnownProduct = (vault?: string) => VaultProduct | undefined;

function adaptCard(product: KnownProduct, { vault, ...card }: Card): Card {
  if (vault === undefined) return cardFor(product(), card);
  const { name, hasFailed } = vault;
  const hasCommands = JSON.stringify(cardFor('hashicorp', card)) !== JSON.stringify(card);
  const lines = [...(card.lines ?? []), `Point your Vault CLI at the ${name} Vault first.`];
  return aboutVault(
    hasFailed ? name : undefined,
    cardFor(product(name), hasCommands ? { ...card, lines } : card),
  );
}

export function surfaceWithVaultCli(surface: OperationSurface, product: KnownProduct): OperationSurface {
  return {
    show: (place, card, ...rest) => surface.show(place, adaptCard(product, card), ...rest),
    update: (message, card, ...rest) => surface.update(message, adaptCard(product, card), ...rest),
    reply: (message, card, ...rest) => surface.reply(message, adaptCard(product, card), ...rest),
    remove: (message, call) => surface.remove(message, call),
  };
}

export function dispatcherWithVaultCli(dispatcher: Dispatcher, product: KnownProduct): Dispatcher {
  const translate = (card: Card): Card => adaptCard(product, card);
  const translateAnswer = (answer: Answer): Answer => ({
    ...answer,
    ...(answer.card && { card: translate(answer.card) }),
    ...(answer.operationCard && { operationCard: translate(answer.operationCard) }),
  });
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
