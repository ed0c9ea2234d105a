/** Selects the Vaults that a `vault` command covers, and combines their cards. */

import { z } from 'zod';
import { botCommand } from '../../src/core/cards/bot-command.ts';
import type { Card, Text } from '../../src/core/cards/card.ts';
import { type ChatelaineError, errorBeforeChange } from '../../src/core/errors.ts';
import { isFleetOfOne, otherVaultName, shownVaultName, viewOfMount } from '../../src/core/ports/fleet.ts';
import { quote } from '../../src/core/sanitize.ts';
import type { Context, View } from '../../src/engine/operation.ts';
import type { Permission } from '../../src/engine/permissions/permissions.ts';
import { aboutVault } from '../../src/workflows/health/named-vault.ts';

export function vaultArgument(fallback: string) {
  return z
    .string()
    .min(1)
    .max(63)
    .optional()
    .meta({
      title: 'Vault',
      description: `Name of the Vault, if more than one is configured (default: ${fallback})`,
      isAskedLater: true,
    });
}

export interface SelectedVault {
  /** Undefined if only one Vault is configured. */
  readonly name: string | undefined;
  /** The name under which the bot stores records about this Vault. Undefined for the main Vault. */
  readonly recordName: string | undefined;
  /** The ports for each of the Vault's KV mounts in which the user has the permission. */
  readonly views: readonly [View, ...View[]];
}

/**
 * Returns the named Vault, or else all that the user has the permission for, in rollout order. Throws bad-argument,
 * not-permitted.
 */
export function selectVaults(
  context: Context,
  permission: Permission,
  name: string | undefined,
): readonly SelectedVault[] {
  const { fleet, actor } = context;
  if (name !== undefined && isFleetOfOne(fleet)) throw unknownVault(name, []);
  const mounts = fleet.mounts.filter(({ vault }) => name === undefined || vault === name);
  const [first] = mounts;
  if (first === undefined)
    throw unknownVault(name ?? '', [...new Set(fleet.mounts.map(({ vault }) => vault))]);
  const allowed = mounts.filter((mount) =>
    fleet.viewOf(viewOfMount(mount)).permissions.allows(actor, permission, {}),
  );
  if (allowed.length === 0) fleet.viewOf(viewOfMount(first)).permissions.require(actor, permission, {});
  return [...Map.groupBy(allowed, ({ vault }) => vault)].map(([vault, own]) => ({
    name: shownVaultName(fleet, vault),
    recordName: otherVaultName(fleet, { vault }),
    views: own.map((mount) => fleet.viewOf(viewOfMount(mount))) as [View, ...View[]],
  }));
}

function unknownVault(name: string, known: readonly string[]): ChatelaineError {
  return errorBeforeChange({
    code: 'bad-argument',
    activity: 'looking up the Vault',
    problem: `there is no Vault named ${quote(name)}`,
    next:
      known.length === 0
        ? 'Only one Vault is configured, so you don’t need to specify a name.'
        : `Available Vaults: ${known.join(', ')}.`,
  });
}

export interface VaultCard {
  readonly name: string | undefined;
  readonly card: Card;
}

const worstFirst: readonly Card['state'][] = ['failure', 'warning', 'info', 'success'];

const maxVaultButtons = 4;

/**
 * Combines the cards of several Vaults. It shows the card of the Vault in the worst state in full, and only the
 * titles of the others. Buttons run `command` with `--vault` to show a single Vault. `allWell` is the title if no
 * Vault needs attention.
 */
export function combineVaultCards(
  cards: readonly VaultCard[],
  {
    command,
    allWell,
  }: { readonly command: 'vault status' | 'vault readiness' | 'vault unseal'; readonly allWell: string },
): Card {
  const sorted = cards.toSorted(
    (a, b) => worstFirst.indexOf(a.card.state) - worstFirst.indexOf(b.card.state),
  );
  const [first, ...others] = sorted;
  if (first === undefined) throw new Error('no Vault was selected');
  const worst = aboutVault(first.name, first.card);
  if (others.length === 0) return worst;
  const titleOf = ({ name, card }: VaultCard): Text => aboutVault(name, card).title;
  const buttons = (some: readonly VaultCard[]) =>
    some
      .slice(0, maxVaultButtons)
      .map(({ name }) => ({ label: `Show ${name}`, command: botCommand(command, { vault: name }) }));
  if (worst.state === 'success')
    return { state: 'success', title: allWell, lines: sorted.map(titleOf), actions: buttons(sorted) };
  return {
    ...worst,
    lines: [...(worst.lines ?? []), ...others.map(titleOf)],
    actions: [...(worst.actions ?? []), ...buttons(others)],
  };
}
