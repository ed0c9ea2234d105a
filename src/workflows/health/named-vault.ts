/** Makes a card say which Vault it is about, if several are configured. */

import type { Action, Card } from '../../core/cards/card.ts';
import { targetCommandsInCard } from '../../core/cards/commands.ts';
import type { FleetLayout, FleetMount } from '../../core/ports/fleet.ts';

/** The first mount of each Vault, in rollout order. */
export function firstMounts({ mounts }: FleetLayout): readonly FleetMount[] {
  return mounts.filter((mount) => mount === mounts.find(({ vault }) => vault === mount.vault));
}

const commandsWithVault = ['vault status', 'vault unseal', 'vault readiness'];

/** Puts the Vault's name in front of the title, and makes the buttons and commands select that Vault. */
export function aboutVault(name: string | undefined, card: Card): Card {
  if (name === undefined) return card;
  const select = (action: Action): Action =>
    commandsWithVault.includes(action.command.name)
      ? { ...action, command: action.command.with({ vault: name }) }
      : action;
  return {
    ...targetCommandsInCard(card, { vault: name }),
    title: typeof card.title === 'string' ? `[${name}] ${card.title}` : [`[${name}] `, ...card.title],
    ...(card.actions && { actions: card.actions.map(select) }),
  };
}
