/** Takes a running operation through the gate, just before its effects. */

import type { Clock } from '../core/clock.ts';
import type { Permit } from '../core/permit.ts';
import type { GatedChange } from './gate.ts';
import type { Journal } from './journal/journal.ts';
import type { Context, PassGate } from './operation.ts';

/** A write, its sync and its restarts normally follow each other within this time, and then share one permit. */
const permitLifetimeMs = 30_000;

/** Returns a function that passes the gate, unless it has just done so. */
export function reusingPermits(clock: Clock, pass: () => Promise<Permit>): () => Promise<Permit> {
  let last: { readonly permit: Permit; readonly at: number } | undefined;
  return async () => {
    const at = clock.monotonic();
    if (last === undefined || at - last.at > permitLifetimeMs) last = { permit: await pass(), at };
    return last.permit;
  };
}

/** Adds the gate's warnings to the operation's card. */
export async function passWithJournal(
  passGate: PassGate,
  journal: Pick<Journal, 'entry' | 'addNotes'>,
  context: Context,
  change: GatedChange,
): Promise<Permit> {
  const { permit, warnings } = await passGate(context, change, journal.entry);
  journal.addNotes(warnings);
  return permit;
}
