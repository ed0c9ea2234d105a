/** Waits until a person has written the entered values with the Vault CLI. */

import { isDeepStrictEqual } from 'node:util';
import { recordRolloutBaselines } from '../../../changes/delivery/steps/prepare.ts';
import { recordAuthor } from '../../../changes/write/record-version.ts';
import { vaultLock } from '../../../changes/write/vault-lock.ts';
import { isRecoverable } from '../../../core/async/interruption.ts';
import { poll } from '../../../core/async/poll.ts';
import { retryWhileUnavailable } from '../../../core/async/retry.ts';
import { say, suggest } from '../../../core/cards/message.ts';
import { ChatelaineError, isKnownError } from '../../../core/errors.ts';
import type { KeyName, VaultPath } from '../../../core/names/names.ts';
import type { Vault } from '../../../core/ports/vault.ts';
import type { Lock, StepContext } from '../../../engine/operation.ts';
import { existingKeys } from '../../../keys/selection/existing.ts';
import { findLeaves } from '../../../keys/selection/nested.ts';
import { checkFirstValues } from './plan.ts';
import { enteredKeys, type FirstValuesState, namesOfKeys, type PathWrite } from './state.ts';

type Context = StepContext<FirstValuesState>;

const pollMs = 2_000;

const lockTimeoutMs = 15 * 60_000;

export function locksOfPaths(vault: Vault, { target, paths }: FirstValuesState): readonly Lock[] {
  return paths.map(({ path }) => vaultLock(vault, path, `providing the values of ${target}`));
}

/** Holds no lock while it waits. Afterwards, the state lists what is left to generate. Safe to repeat. */
export async function awaitEnteredValues(context: Context): Promise<void> {
  const { clock, call, vault, state } = context;
  const { byHand } = state;
  if (byHand === undefined || byHand.hasWritten) return;
  await retryWhileUnavailable(clock, call, () => context.lock([]));
  if (!(await awaitKeys(context, Date.parse(byHand.until)))) throw nobodyWrote(state);
  await retryWhileUnavailable(clock, call, () => context.lock(locksOfPaths(vault, state)), {
    also: ['already-at-work'],
    timeoutMs: lockTimeoutMs,
  });
  // An hour may have passed, in which the grants or the path's readers changed. The engine checks the freezes.
  checkFirstValues(context);
  const paths: PathWrite[] = [];
  for (const each of state.paths)
    paths.push(await retryWhileUnavailable(clock, call, () => withoutWrittenKeys(context, each)));
  // If someone left out the keys that the command generates, a pod may have started without them.
  const isPartial = paths.some(({ isGeneratedLocally, isByHand }) => isGeneratedLocally && !isByHand);
  const consumers = isPartial ? await recordRolloutBaselines(context) : context.state.consumers;
  await context.save({ paths, consumers, byHand: { ...byHand, hasWritten: true } });
}

/** The pods' baselines date from the last poll that found a key missing, because the app may start before the next. */
function awaitKeys(context: Context, until: number): Promise<boolean> {
  const timeLeftMs = (): number => until - context.clock.now();
  return poll(context, { intervalMs: () => Math.max(0, Math.min(pollMs, timeLeftMs())) }, async () => {
    const consumers = await recordRolloutBaselines(context);
    const isComplete = await hasEnteredKeys(context).catch((error: unknown) => {
      if (!isRecoverable(error, context.call)) throw error;
      return undefined;
    });
    if (isComplete) return true;
    if (isComplete === false && !isDeepStrictEqual(consumers, context.state.consumers))
      context.update({ consumers });
    return timeLeftMs() <= 0 ? false : undefined;
  });
}

async function hasEnteredKeys(context: Context): Promise<boolean> {
  for (const { path, keys } of context.state.paths) {
    const wanted = namesOfKeys(enteredKeys(keys));
    const existing = wanted.length === 0 ? [] : await readKeys(context, path);
    if (!wanted.every((key) => existing.includes(key))) return false;
  }
  return true;
}

async function readKeys(context: Context, path: VaultPath): Promise<readonly KeyName[]> {
  return findLeaves(await existingKeys(context.vault, path, context.within(10_000))).names;
}

/** The version is read before the keys, so that the bot's write fails if someone adds a key in between. */
async function withoutWrittenKeys(context: Context, planned: PathWrite): Promise<PathWrite> {
  const { path, isGeneratedLocally } = planned;
  const { currentVersion: version } = await context.vault
    .metadata(path, context.call)
    .catch((error: unknown) => {
      if (!isKnownError(error, 'vault-missing')) throw error;
      return { currentVersion: 0 };
    });
  const existing = await readKeys(context, path);
  const written = namesOfKeys(planned.keys).filter((key) => existing.includes(key));
  // The bot knows nothing about a value that someone wrote in place of a generated one.
  const keys = planned.keys.map((key) =>
    key.recipe === undefined || isGeneratedLocally || !written.includes(key.name)
      ? key
      : { ...key, recipe: undefined, location: key.location === 'vault-only' ? undefined : key.location },
  );
  const write = { state: 'unknown', version } as const;
  if (written.length === keys.length) return { ...planned, keys, write, isByHand: true };
  if (written.length > 0)
    await recordAuthor(context, { path, write, keys: written, action: 'set', reason: context.state.reason });
  const properties = planned.properties.filter(({ name }) => !written.includes(name));
  return { ...planned, keys, properties, before: version };
}

function nobodyWrote({ target }: FirstValuesState): ChatelaineError {
  return new ChatelaineError({
    code: 'deadline-passed',
    activity: `waiting for the values of ${target}`,
    problem: 'nobody wrote all the entered values in time',
    state: 'Chatelaine generated nothing.',
    next: say`When you are ready, run ${suggest('secret new', { target })}.`,
  });
}
