/** Takes a change through the gate, just before its effects. */

import type { Call } from '../core/async/call.ts';
import { attempt } from '../core/async/interruption.ts';
import { isKnownError } from '../core/errors.ts';
import type { VaultPath } from '../core/names/names.ts';
import { isPermitted, type Permit } from '../core/permit.ts';
import { deletionOf, effectsOf, type GatedChange } from './gate.ts';
import type { Journal } from './journal/journal.ts';
import type { Context, PassGate, StepContext, StepGate, View } from './operation.ts';

/** A write, its sync and its restarts normally follow each other within this time, and then share one permit. */
const permitLifetimeMs = 30_000;

type Reader = Pick<Context, 'clock' | 'vault' | 'call'>;

/** Returns a function that passes the gate, unless it has just done so for the same effects and versions. */
export function reusingPermits(
  context: () => Reader,
  change: () => GatedChange,
  pass: () => Promise<Permit>,
): StepGate {
  let last: { readonly permit: Permit; readonly at: number } | undefined;
  return async ({ ignoresVersions = false } = {}) => {
    const at = context().clock.monotonic();
    const recent = last !== undefined && at - last.at <= permitLifetimeMs ? last.permit : undefined;
    const fits = recent !== undefined && effectsOf(change()).every((each) => isPermitted(recent, each));
    if (fits && (ignoresVersions || !(await hasMoved(context(), recent, change())))) return recent;
    last = { permit: await pass(), at };
    return last.permit;
  };
}

/** Whether a path may have a version that is neither the checked one nor the change's own write on top of it. */
async function hasMoved({ vault, call }: Reader, permit: Permit, { writes }: GatedChange): Promise<boolean> {
  const moved = [...permit.versions].map(async ([path, checked]) => {
    const isWritten = writes.some((each) => each.path === path && each.version === checked + 1);
    const expected = checked + Number(isWritten);
    return attempt(call, async () => (await vault.metadata(path, call)).currentVersion !== expected).recover(
      (error) => expected > 0 || !isKnownError(error, 'vault-missing'),
    );
  });
  return (await Promise.all(moved)).includes(true);
}

const sharedForMs = 1_000;

/** Returns a function with which effects that start together pass the gate once. */
export function sharingPermits(
  context: Pick<StepContext<never>, 'clock' | 'passGate'>,
): () => Promise<Permit> {
  let last: { readonly permit: Promise<Permit>; readonly at: number } | undefined;
  return () => {
    const at = context.clock.monotonic();
    if (last === undefined || at - last.at > sharedForMs) last = { permit: context.passGate(), at };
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

const nobody = { id: '', name: 'Chatelaine', surface: 'terminal' } as const;

/** Passes the gate for a command that a person may run, with nobody to ask. */
export async function permitDeletion(
  { passGate, clock, log }: Pick<Context, 'clock' | 'log'> & { readonly passGate: PassGate },
  view: View,
  path: VaultPath,
  call: Call,
): Promise<Permit | undefined> {
  const context = { ...view, actor: nobody, requestId: call.requestId, replyTo: {}, call, clock, log };
  try {
    const { permit, warnings } = await passGate(context, deletionOf(path), { answers: [] });
    return warnings.length === 0 ? permit : undefined;
  } catch (error) {
    if (!isKnownError(error, 'data-lost')) throw error;
    return undefined;
  }
}
