/** Decides from an inventory, and from nothing else, whether a value has reached everything that holds it. */

import type { CardState } from '../../core/cards/card.ts';
import { type Closed, closeSurvey } from '../../core/evidence.ts';
import type { Holder, HolderState, Inventory } from './inventory.ts';

export interface Verdict {
  /**
   * `unverified` means that nothing is known to be stale or pending, but the bot can't tell which value some object
   * has. `failing` means that a workload doesn't work. `unread` means that Vault has the value, and nothing reads it.
   */
  readonly outcome: 'success' | 'unread' | 'unverified' | 'incomplete' | 'failing';
  /** Set for `success` and `unread`. An empty inventory shows nothing, so it is `unverified`. */
  readonly closed: Closed<Holder> | undefined;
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

export function isSettled({ state }: Holder): boolean {
  return settled.has(state);
}

export function verdictOf(inventory: Inventory): Verdict {
  const open = inventory.filter((each) => !isSettled(each));
  const closed = closeSurvey({ found: open, checked: inventory, gaps: [] });
  const success = inventory.some(({ type }) => type === 'unread-value') ? 'unread' : 'success';
  return {
    outcome: closed ? success : outcomeOf(open),
    closed,
    open,
    verifiedWorkloads: inventory.filter(({ type, state }) => type === 'workload' && state === 'verified')
      .length,
    hasUnusedSecret: inventory.some(({ state }) => state === 'no-workload'),
  };
}

function outcomeOf(open: Inventory): Verdict['outcome'] {
  if (open.some(({ state }) => state === 'failing')) return 'failing';
  return open.every(({ state }) => state === 'unverifiable') ? 'unverified' : 'incomplete';
}

export function isSuccess(inventory: Inventory): boolean {
  return verdictOf(inventory).closed !== undefined;
}

/**
 * Returns `success` (green) for a verdict with evidence, `failure` (red) for a failing workload, and `otherwise` for any other. A card about a secret's value
 * may get its green state only from this function. A test of the source code's structure enforces that.
 */
export function cardStateOf(
  { outcome, closed }: Verdict,
  otherwise: Exclude<CardState, 'success'> = 'warning',
): CardState {
  if (outcome === 'failing') return 'failure';
  return closed ? 'success' : otherwise;
}
