/** Decides from an inventory, and from nothing else, whether a value has reached everything that holds it. */

import type { CardState } from '../../core/cards/card.ts';
import type { HolderState, Inventory } from './inventory.ts';

export interface Verdict {
  /**
   * `unverified` means that nothing is known to be stale or pending, but the bot can't tell which value some object
   * has. `failing` means that a workload doesn't work.
   */
  readonly outcome: 'success' | 'unverified' | 'incomplete' | 'failing';
  /** The objects that prevent success, because they are pending, failing, stale or unverifiable. */
  readonly open: Inventory;
  /** How many running workloads were verified. If none was, a message must not say "live" or "every app". */
  readonly verifiedWorkloads: number;
  /** Whether some Secret has no workload. A message must not say "every app" then either. */
  readonly hasUnusedSecret: boolean;
}

const settled: ReadonlySet<HolderState> = new Set([
  'verified',
  'unaffected',
  'no-restart-needed',
  'no-workload',
]);

export function verdictOf(inventory: Inventory): Verdict {
  const open = inventory.filter(({ state }) => !settled.has(state));
  return {
    outcome: outcomeOf(open),
    open,
    verifiedWorkloads: inventory.filter(({ type, state }) => type === 'workload' && state === 'verified')
      .length,
    hasUnusedSecret: inventory.some(({ state }) => state === 'no-workload'),
  };
}

function outcomeOf(open: Inventory): Verdict['outcome'] {
  if (open.length === 0) return 'success';
  if (open.some(({ state }) => state === 'failing')) return 'failing';
  return open.every(({ state }) => state === 'unverifiable') ? 'unverified' : 'incomplete';
}

export function isSuccess(inventory: Inventory): boolean {
  return verdictOf(inventory).outcome === 'success';
}

/**
 * Returns `success` (green) for a successful verdict, `failure` (red) for a failing workload, and `otherwise` for any other. A card about a secret's value
 * may get its green state only from this function. A test of the source code's structure enforces that.
 */
export function cardStateOf(
  { outcome }: Verdict,
  otherwise: Exclude<CardState, 'success'> = 'warning',
): CardState {
  if (outcome === 'failing') return 'failure';
  return outcome === 'success' ? 'success' : otherwise;
}
