/** The operation that delivers a version that a person writes with the Vault CLI. */

import { isRecoverable } from '../../../core/async/interruption.ts';
import { retryWhileUnavailable } from '../../../core/async/retry.ts';
import { say, suggest } from '../../../core/cards/message.ts';
import { renderShellCommand } from '../../../core/cards/shell-command.ts';
import { ChatelaineError } from '../../../core/errors.ts';
import { formatObjectName, namespaceOf } from '../../../core/names/names.ts';
import { defineOperation, type StepContext } from '../../../engine/operation.ts';
import { readVersionRecords } from '../../../keys/metadata/versions.ts';
import { timeToVerifyMs } from '../../delivery/inventory.ts';
import { recordDatabaseBaselines } from '../../delivery/steps/await-databases.ts';
import { writeCommand } from '../../entry/command.ts';
import { withNewReaders } from '../../entry/new-readers.ts';
import { awaitCommand, keysInVault } from '../../entry/wait.ts';
import { withRestoredBaselines } from '../../holders/pending-passwords.ts';
import { compareRestored } from '../../write/compare-restored.ts';
import { changeOfVersion, describeSubject, touchedByVersion, versionFacts } from '../../write/state.ts';
import { isWriteFinished } from '../../write/write-step.ts';
import { undoCard } from '../restore/by-hand-cards.ts';
import { versionDelivery } from '../version/deliveries.ts';
import { afterVersion, versionSteps } from '../version/steps.ts';
import { setByHandCard } from './cards.ts';
import { noteProvenKeys } from './issued-values.ts';
import { checkSet } from './plan.ts';
import { stepsOfSet } from './plan-steps.ts';
import { SetByHandState } from './state.ts';

/**
 * Waits, without holding a lock, for someone to write a version with the Vault CLI. Then takes the lock, delivers the
 * version and verifies it.
 */
export const setByHand = defineOperation({
  kind: 'set-by-hand',
  state: SetByHandState,
  card: (state, status) =>
    state.restores === undefined ? setByHandCard(state, status) : undoCard(state, state.restores, status),
  facts: versionFacts,
  check: checkSet,
  deliveries: (state) => [versionDelivery(state, state.restores === undefined ? 'entered' : 'existing')],
  planSteps: stepsOfSet,
  change: (state) => changeOfVersion(state.restores === undefined ? 'set' : 'undo', state),
  touches: touchedByVersion,
  timeToVerifyMs,
  ...afterVersion,
  steps: versionSteps<SetByHandState>({
    name: 'wait',
    action: 'set',
    run: (context) => wait(context).then(() => lookAgain(context)),
    afterVerifying: noteProvenKeys,
  }),
});

/**
 * Waits for the person's version. Versions that the bot's other operations write meanwhile, such as a rotation of a
 * sibling key, are ignored; those operations record their versions before they release the lock. So is a version that
 * lacks one of the keys. The displayed command is then updated to the new version number,
 * since its check-and-set would otherwise fail.
 */
async function wait(context: StepContext<SetByHandState>): Promise<void> {
  if (isWriteFinished(context.state.write)) return;
  for (;;) {
    const { before, path, lock: key, target, until } = context.state;
    const hasWritten = await awaitCommand(context, {
      targets: context.state.readers.map(formatObjectName),
      until,
      pollMs: 5_000,
      locks: [{ key, what: `delivering the new version of ${target}` }],
      isWritten: async () =>
        (await context.vault.metadata(path, context.within(10_000))).currentVersion > before,
      assertWanted: () => assertNotCancelled(context),
      databaseBaselines: () => renewDatabaseBaselines(context),
    });
    if (!hasWritten) throw nobodyWrote(context.state);
    const metadata = await retryWhileUnavailable(context.clock, context.call, () =>
      context.vault.metadata(path, context.call),
    );
    const version = metadata.currentVersion;
    const recorded = new Set(readVersionRecords(metadata).map((record) => record.version));
    const written = Array.from({ length: version - before }, (_, index) => before + 1 + index);
    if (!written.every((each) => recorded.has(each)) && (await hasAllKeys(context)))
      return saveWrite(context, version);
    if (context.state.restores !== undefined) throw changedMeanwhile(context.state, version);
    const permit = await retryWhileUnavailable(context.clock, context.call, () => context.passGate());
    const writes = [{ path, after: version, keys: context.state.properties }];
    const command = await writeCommand(context, { writes, request: context.id }, permit);
    await context.save({ before: version, command: renderShellCommand(command) });
  }
}

async function hasAllKeys(context: StepContext<SetByHandState>): Promise<boolean> {
  const { path, properties, restores } = context.state;
  const keys = restores === undefined ? properties.map(({ name }) => name) : [];
  const found = await retryWhileUnavailable(context.clock, context.call, () =>
    keysInVault(context, path, keys),
  );
  return found.length === keys.length;
}

/** The person has written with their own login, so a new reader outside the grant doesn't stop the delivery to the others. */
async function lookAgain(context: StepContext<SetByHandState>): Promise<void> {
  const { state, permissions, actor } = context;
  permissions.require(actor, 'set', { namespace: namespaceOf(state.target) });
  const { holders } = await withNewReaders(context, state, {
    ...(state.choices ?? { mode: state.skipsRestart ? 'none' : 'needed' }),
    path: state.path,
    keys: state.properties.map(({ name }) => name),
    version: state.write.version ?? state.before,
    isUndo: state.restores !== undefined,
    createsNoKey: state.createsNoKey,
  });
  context.update(holders);
}

async function saveWrite(context: StepContext<SetByHandState>, version: number): Promise<void> {
  const { restores, others = [] } = context.state;
  const mismatch =
    restores === undefined ? undefined : await compareRestored(context, { written: version, restores });
  await context.save({
    write: { state: 'unknown', version },
    ...(mismatch && { others: [...others, mismatch] }),
  });
}

/** Throws cancelled if someone pressed Cancel on an undo. If that can't be checked, the next poll tries again. */
async function assertNotCancelled(context: StepContext<SetByHandState>): Promise<void> {
  const { target, restores } = context.state;
  if (restores === undefined) return;
  const isCancelled = await context.isCancelled(target).catch((error: unknown) => {
    if (!isRecoverable(error, context.call)) throw error;
    return false;
  });
  if (!isCancelled) return;
  throw new ChatelaineError({
    code: 'cancelled',
    activity: `undoing the change to ${target}`,
    problem: 'the request was cancelled',
    state: 'Nothing was changed.',
    next: say`To start again, run ${suggest('secret undo', { target })}.`,
  });
}

/**
 * The error for an undo when a new version has appeared since the request. Restoring now would undo that version too.
 */
function changedMeanwhile({ mount, path, target }: SetByHandState, version: number): ChatelaineError {
  return new ChatelaineError({
    code: 'vault-conflict',
    activity: `undoing the change to ${target}`,
    problem: `another operation has since written v${version} of ${mount}/${path}, and an undo would also revert that change`,
    state: 'Nothing was undone.',
    next: say`Check what changed with ${suggest('secret history', { target })}, then run ${suggest('secret undo', { target })} again.`,
  });
}

function nobodyWrote({ mount, path, before, target, ...state }: SetByHandState): ChatelaineError {
  return new ChatelaineError({
    code: 'deadline-passed',
    activity: `waiting for a new version of ${mount}/${path}`,
    problem: `nobody wrote ${describeSubject({ ...state, target })} in time`,
    state: `${before === 0 ? '' : `At the last check, the newest version was v${before}. `}Nothing was changed.`,
    next: say`When you are ready, run ${suggest(state.restores === undefined ? 'secret set' : 'secret undo', { target })} again.`,
  });
}

async function renewDatabaseBaselines(
  context: StepContext<SetByHandState>,
): Promise<SetByHandState['databaseUsers']> {
  const { path, restores } = context.state;
  const users = await recordDatabaseBaselines(context, 'all');
  if (restores === undefined || users.length === 0) return users;
  const metadata = await context.vault.metadata(path, context.within(10_000));
  return withRestoredBaselines(context, users, { path, metadata, restores });
}
