/** Waits until a person has written the entered values with the Vault CLI. */

import { recordRolloutBaselines } from '../../../changes/delivery/steps/prepare.ts';
import { keysQuestion } from '../../../changes/entry/cards.ts';
import { type DeliveredTo, withNewReaders } from '../../../changes/entry/new-readers.ts';
import { type AwaitedWrite, keysInVault } from '../../../changes/entry/new-versions.ts';
import { awaitCommand } from '../../../changes/entry/wait.ts';
import { readMetadataIfAny } from '../../../changes/holders/read-path.ts';
import { recordAuthor } from '../../../changes/write/record-version.ts';
import { vaultLock } from '../../../changes/write/vault-lock.ts';
import { retryWhileUnavailable } from '../../../core/async/retry.ts';
import { say, suggest } from '../../../core/cards/message.ts';
import type { ChatelaineError } from '../../../core/errors.ts';
import { namespaceOf } from '../../../core/names/names.ts';
import type { MetadataPatch, Vault } from '../../../core/ports/vault.ts';
import type { Lock, StepContext } from '../../../engine/operation.ts';
import type { StoredEntries } from '../../../keys/metadata/lists.ts';
import { cannotProvide, valuesOverdue } from '../errors.ts';
import { commandForPaths } from './command.ts';
import { checkFirstValues } from './plan.ts';
import { enteredWrites, type FirstValuesState, namesOfKeys, type PathWrite } from './state.ts';

type Context = StepContext<FirstValuesState>;

/** Records how keys get their values. */
type KeysPatch = (metadata: StoredEntries, keys: PathWrite['keys']) => MetadataPatch;

export function locksOfPaths(vault: Vault, { target, paths }: FirstValuesState): readonly Lock[] {
  return paths.map(({ path }) => vaultLock(vault, path, `providing the values of ${target}`));
}

/** Holds no lock while it waits. Afterwards, the state lists what is left to generate. Safe to repeat. */
export async function awaitEnteredValues(context: Context, keysPatch: KeysPatch): Promise<void> {
  const { clock, call, vault, state } = context;
  const { byHand } = state;
  if (byHand === undefined || byHand.hasWritten) return;
  await awaitCommand(context, {
    kind: 'entry',
    question: keysQuestion(enteredWrites(state).flatMap(({ keys }) => keys)),
    targets: [state.target],
    until: byHand.until,
    pollMs: 2_000,
    locks: locksOfPaths(vault, state),
    writes: () => enteredWrites(context.state),
    renew: (open) => renew(context, open, byHand),
    check: (actor) => checkFirstValues({ ...context, state: context.state, actor }),
    nobodyWrote: () =>
      valuesOverdue(
        state.target,
        'nobody wrote all the entered values in time',
        'Chatelaine generated nothing.',
      ),
  });
  context.permissions.require(context.actor, 'set', { namespace: namespaceOf(state.target) });
  const paths: PathWrite[] = [];
  for (const each of context.state.paths)
    paths.push(await retryWhileUnavailable(clock, call, () => withoutWrittenKeys(context, each, keysPatch)));
  // If someone left out the keys that the command generates, a pod may have started without them.
  const isPartial = paths.some(({ isGeneratedLocally, isByHand }) => isGeneratedLocally && !isByHand);
  const consumers = isPartial ? await recordRolloutBaselines(context) : context.state.consumers;
  const { holders, isUnseen } = await lookAgain(context, { ...context.state, paths, consumers });
  // The checks come before the save, because a bot pod that takes over would go on to generate.
  context.update({ ...holders, paths, byHand: { ...byHand, hasWritten: true } });
  if (isUnseen) throw readersChanged(state);
  if (paths.some(({ isByHand }) => !isByHand)) checkFirstValues(context);
  await context.save({});
}

/** `isUnseen` is set if a value that is still to be generated may reach a reader that wasn't in the plan. */
async function lookAgain(
  context: Context,
  state: FirstValuesState,
): Promise<{ readonly holders: DeliveredTo; readonly isUnseen: boolean }> {
  let holders: DeliveredTo = state;
  let isUnseen = false;
  // A reader is only new once, so the paths with something to generate come first.
  const { open = [], done = [] } = Object.groupBy(state.paths, ({ isByHand }) =>
    isByHand ? 'done' : 'open',
  );
  for (const { path, keys, write, before, isByHand } of [...open, ...done]) {
    const version = write.version ?? before;
    const found = await withNewReaders(context, holders, {
      path,
      keys: namesOfKeys(keys),
      version,
      mode: 'needed',
    });
    holders = found.holders;
    isUnseen ||= found.hasNew && !isByHand;
  }
  return { holders, isUnseen };
}

/** The new command doesn't generate a key that someone has written meanwhile. */
async function renew(
  context: Context,
  open: readonly AwaitedWrite[],
  byHand: NonNullable<FirstValuesState['byHand']>,
): Promise<void> {
  const paths: PathWrite[] = [];
  const shown: PathWrite[] = [];
  for (const planned of context.state.paths) {
    const write = open.find(({ path }) => path === planned.path);
    paths.push({ ...planned, before: write?.before ?? planned.before });
    if (write === undefined) continue;
    const written = await keysInVault(context, planned.path, namesOfKeys(planned.keys));
    const keys = planned.keys.filter(({ name, recipe }) => recipe === undefined || !written.includes(name));
    shown.push({ ...planned, keys, before: write.before });
  }
  const command = await commandForPaths(context, shown, context.id, await context.passGate());
  await context.save({ paths, byHand: { ...byHand, command } });
}

/** The version is read before the keys, so that the bot's write fails if someone adds a key in between. */
async function withoutWrittenKeys(
  context: Context,
  planned: PathWrite,
  keysPatch: KeysPatch,
): Promise<PathWrite> {
  const { path, isGeneratedLocally } = planned;
  const version = (await readMetadataIfAny(context.vault, path, context.call))?.currentVersion ?? 0;
  const written = await keysInVault(context, path, namesOfKeys(planned.keys));
  // The bot knows nothing about a value that someone wrote in place of a generated one.
  const keys = planned.keys.map((key) =>
    key.recipe === undefined || isGeneratedLocally || !written.includes(key.name)
      ? key
      : { ...key, recipe: undefined, location: key.location === 'vault-only' ? undefined : key.location },
  );
  const write = { state: 'unknown', version } as const;
  // If the operation stops here, the next one only covers the missing keys, and wouldn't mark an entered encryption key.
  const moreMetadata = (metadata: StoredEntries): MetadataPatch =>
    keysPatch(
      metadata,
      keys.filter(({ name }) => written.includes(name)),
    );
  const { reason } = context.state;
  if (written.length > 0)
    await recordAuthor(context, { path, write, keys: written, action: 'set', reason, moreMetadata });
  if (written.length === keys.length) return { ...planned, keys, write, isByHand: true };
  const properties = planned.properties.filter(({ name }) => !written.includes(name));
  return { ...planned, keys, properties, before: version };
}

function readersChanged({ target }: FirstValuesState): ChatelaineError {
  return cannotProvide(target, {
    problem: 'the values may now reach an ExternalSecret or a workload that wasn’t in the plan',
    state: 'The entered values are in Vault, but Chatelaine generated nothing.',
    next: say`To see the current plan for the rest, run ${suggest('secret new', { target })}.`,
  });
}
