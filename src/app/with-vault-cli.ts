/**
 * Adapts every outgoing message (card) to the Vault that it is about. Suggested commands get that server's CLI (`bao`
 * or `vault`), and if several Vaults are configured, the message names the Vault.
 */

import type { Card, CommandReply } from '../core/cards/card.ts';
import { hasVaultCommand, type KnownProduct, renderShellCommandsInCard } from '../core/cards/commands.ts';
import { vaultHint } from '../core/cards/shell-command.ts';
import type { OperationSurface } from '../core/ports/surface.ts';
import type { Dispatcher } from '../interfaces/dispatcher/dispatcher-interface.ts';
import { aboutVault } from '../workflows/health/named-vault.ts';

export function adaptCard(product: KnownProduct, { vault, ...card }: Card): Card {
  if (vault === undefined) return renderShellCommandsInCard(card, product);
  const { name, hasFailed } = vault;
  const { lines = [], fields = [], steps = [], details = [] } = card;
  const texts = [...lines, ...fields.map(({ value }) => value), ...steps.map(({ text }) => text), ...details];
  const hinted = texts.some(hasVaultCommand) ? { ...card, lines: [...lines, vaultHint(name)] } : card;
  return aboutVault(
    hasFailed ? name : undefined,
    renderShellCommandsInCard(hinted, (marked = name) => product(marked)),
  );
}

export function surfaceWithVaultCli(surface: OperationSurface, product: KnownProduct): OperationSurface {
  const { replace } = surface;
  return {
    replace: replace && ((place, card, ...rest) => replace(place, adaptCard(product, card), ...rest)),
    show: (place, card, ...rest) => surface.show(place, adaptCard(product, card), ...rest),
    update: (message, card, ...rest) => surface.update(message, adaptCard(product, card), ...rest),
    reply: (message, card, ...rest) => surface.reply(message, adaptCard(product, card), ...rest),
    remove: (message, call) => surface.remove(message, call),
  };
}

export function dispatcherWithVaultCli(dispatcher: Dispatcher, product: KnownProduct): Dispatcher {
  const translate = (card: Card): Card => adaptCard(product, card);
  const translateAnswer = (answer: CommandReply): CommandReply => ({
    ...answer,
    ...(answer.card && { card: translate(answer.card) }),
    ...(answer.operationCard && { operationCard: translate(answer.operationCard) }),
  });
  const { homes } = dispatcher;
  return {
    ...dispatcher,
    run: async (request) => translateAnswer(await dispatcher.run(request)),
    resume: async (request, signal) => translateAnswer(await dispatcher.resume(request, signal)),
    homes: homes && {
      cards: async (actor, call) => (await homes.cards(actor, call)).map(translate),
      opened: (person, call) => homes.opened(person, call),
      recentlyOpened: (call) => homes.recentlyOpened(call),
    },
  };
}
