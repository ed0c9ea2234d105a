/** The operation that delivers a version that a person writes with the Vault CLI. */

import { decisionCall } from '../../../core/async/decision.ts';
import { say, suggest } from '../../../core/cards/message.ts';
import { renderShellCommand } from '../../../core/cards/shell-command.ts';
import { ChatelaineError } from '../../../core/errors.ts';
import { formatObjectName, namespaceOf } from '../../../core/names/names.ts';
import { defineOperation, type StepContext } from '../../../engine/operation.ts';
import { timeToVerifyMs } from '../../delivery/inventory.ts';
import { recordDatabaseBaselines } from '../../delivery/steps/await-databases.ts';
import { keysQuestion, undoQuestion } from '../../entry/cards.ts';
import { writeCommand } from '../../entry/command.ts';
import { withNewReaders } from '../../entry/new-readers.ts';
import { awaitCommand, rememberUndelivered } from '../../entry/wait.ts';
import { withRestoredBaselines } from '../../holders/pending-passwords.ts';
import { compareRestored } from '../../write/compare-restored.ts';
import { changeOfVersion, describeSubject, touchedByVersion, versionFacts } from '../../write/state.ts';
import { isWriteFinished } from '../../write/write-step.ts';
import { undoCard } from '../restore/by-hand-cards.ts';
import { noteLateLeak } from '../restore/late-leak.ts';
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
  async afterError(context) {
    const { recorded, unrecorded } = context.state;
    if ((recorded ?? unrecorded) === undefined) await rememberUndelivered(context);
  },
  steps: versionSteps<SetByHandState>({
    name: 'wait',
    action: 'set',
    run: (context) => wait(context).then(() => lookAgain(context)),
    afterVerifying: noteProvenKeys,
  }),
});

async function wait(context: StepContext<SetByHandState>): Promise<void> {
  const { write, path, lock: key, target, until, readers, properties, restores } = context.state;
  if (isWriteFinished(write)) return;
  const isUndo = restores !== undefined;
  const keys = isUndo ? [] : properties.map(({ name }) => name);
  await awaitCommand(context, {
    kind: isUndo ? 'undo' : 'entry',
    question: isUndo ? undoQuestion : keysQuestion(keys),
    targets: readers.map(formatObjectName),
    until,
    pollMs: 5_000,
    locks: [{ key, what: `delivering the new version of ${target}` }],
    writes: () => [{ path, before: context.state.before, keys }],
    renew: ([open]) => renew(context, open?.before ?? context.state.before),
    check: (actor) => checkSet({ ...context, state: context.state, actor }),
    nobodyWrote: () => nobodyWrote(context.state),
    refresh: () => warnOfLateLeak(context),
    databaseBaselines: () => renewDatabaseBaselines(context),
  });
  for (const { version } of context.state.entry?.seen ?? []) await saveWrite(context, version);
}

/** The person may not have run an undo's command yet. */
async function warnOfLateLeak(context: StepContext<SetByHandState>): Promise<void> {
  const { vault, call, state } = context;
  if (state.restores !== undefined) noteLateLeak(context, await vault.metadata(state.path, call));
}

async function renew(context: StepContext<SetByHandState>, before: number): Promise<void> {
  const { path, properties: keys, restores } = context.state;
  if (restores !== undefined) throw changedMeanwhile(context.state, before);
  const line = { writes: [{ path, after: before, keys }], request: context.id };
  const command = await writeCommand(context, line, await context.passGate());
  await context.save({ before, command: renderShellCommand(command) });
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
  const metadata = await context.vault.metadata(path, decisionCall(context));
  return withRestoredBaselines(context, users, { path, metadata }, restores);
}
