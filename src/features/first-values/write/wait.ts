/** Waits until a person has written the entered values with the Vault CLI. */

import { recordRolloutBaselines } from '../../../changes/delivery/steps/prepare.ts';
import { awaitCommand, keysInVault } from '../../../changes/entry/wait.ts';
import { recordAuthor } from '../../../changes/write/record-version.ts';
import { vaultLock } from '../../../changes/write/vault-lock.ts';
import { retryWhileUnavailable } from '../../../core/async/retry.ts';
import { say, suggest } from '../../../core/cards/message.ts';
import { ChatelaineError, isKnownError } from '../../../core/errors.ts';
import type { Vault } from '../../../core/ports/vault.ts';
import type { Lock, StepContext } from '../../../engine/operation.ts';
import { checkFirstValues } from './plan.ts';
import { enteredKeys, type FirstValuesState, namesOfKeys, type PathWrite } from './state.ts';

type Context = StepContext<FirstValuesState>;

export function locksOfPaths(vault: Vault, { target, paths }: FirstValuesState): readonly Lock[] {
  return paths.map(({ path }) => vaultLock(vault, path, `providing the values of ${target}`));
}

/** Holds no lock while it waits. Afterwards, the state lists what is left to generate. Safe to repeat. */
export async function awaitEnteredValues(context: Context): Promise<void> {
  const { clock, call, vault, state } = context;
  const { byHand } = state;
  if (byHand === undefined || byHand.hasWritten) return;
  const hasWritten = await awaitCommand(context, {
    until: byHand.until,
    pollMs: 2_000,
    locks: locksOfPaths(vault, state),
    isWritten: () => hasEnteredKeys(context),
  });
  if (!hasWritten) throw nobodyWrote(state);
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

async function hasEnteredKeys(context: Context): Promise<boolean> {
  for (const { path, keys } of context.state.paths) {
    const wanted = namesOfKeys(enteredKeys(keys));
    if ((await keysInVault(context, path, wanted)).length < wanted.length) return false;
  }
  return true;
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
  const written = await keysInVault(context, path, namesOfKeys(planned.keys));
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
