/** The operation that waits until a person has copied an app's values into Vault, and then hands over to a sync. */

import { stepsAfterMerge } from '../../../changes/delivery/after-merge.ts';
import { planContextOf } from '../../../changes/delivery/plan/context.ts';
import { waitForClusters } from '../../../changes/delivery/plan/loading-clusters.ts';
import type { DeliveryState } from '../../../changes/delivery/state.ts';
import { copyQuestion, noReceiptWarning } from '../../../changes/entry/cards.ts';
import type { AwaitedWrite } from '../../../changes/entry/new-versions.ts';
import { awaitCommand, rememberUndelivered } from '../../../changes/entry/wait.ts';
import { planSync } from '../../../changes/operations/sync/plan.ts';
import type { SyncState } from '../../../changes/operations/sync/state.ts';
import { sync } from '../../../changes/operations/sync/sync.ts';
import { readPath } from '../../../changes/operations/version/plan.ts';
import { vaultLock } from '../../../changes/write/vault-lock.ts';
import { isInterruption } from '../../../core/async/interruption.ts';
import { say, suggest } from '../../../core/cards/message.ts';
import { ChatelaineError, describeUnknown } from '../../../core/errors.ts';
import {
  formatObjectName,
  namespaceOf,
  type ResourceName,
  type VaultPath,
} from '../../../core/names/names.ts';
import type { PlanStep } from '../../../core/plan.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import { narrowContext } from '../../../engine/child.ts';
import { noEffects } from '../../../engine/gate.ts';
import { defineOperation, type StepContext } from '../../../engine/operation.ts';
import { inVault } from '../../../engine/plan-steps.ts';
import { despiteOutage } from '../../../engine/worker-job.ts';
import { valuesOverdue } from '../errors.ts';
import { findNeeds } from '../offer/needs.ts';
import { leaksUncheckedCard, moveInCard } from './cards.ts';
import { copiedLeakField, copyCautions } from './cautions.ts';
import { pathCopyCommand } from './command.ts';
import { lineId, watchSpecs } from './renewal.ts';
import { MoveInState } from './state.ts';

type Context = StepContext<MoveInState>;

export const moveIn = defineOperation({
  kind: 'move-in',
  state: MoveInState,
  card: moveInCard,
  check: checkMoveIn,
  deliveries: () => [],
  planSteps: ({ target, members, mount, paths }, viewer) => [
    ...paths.map(
      ({ path, before, keys }): PlanStep => ({
        action: 'write',
        ...inVault(`${mount}/${path}`, viewer),
        version: before + 1,
        keys: keys.map((name) => ({ name })),
        message: 'you copy the values that the app has now',
      }),
    ),
    ...members.map((name): PlanStep => ({ action: 'sync', kind: 'ExternalSecret', name })),
    ...stepsAfterMerge(
      target,
      paths
        .flatMap(({ path }) => viewer.secretSync.readersOf(path))
        .map(({ namespace, targetSecret }) => ({ namespace, name: targetSecret, isDelivered: true })),
      viewer,
    ),
  ],
  change: ({ target, paths, secrets }) => ({
    ...noEffects('first-values', target),
    writes: paths.map(({ path, keys }) => ({
      path,
      generated: [],
      entered: keys,
      how: 'add',
      isDone: false,
      copies: secrets,
    })),
  }),
  touches: ({ target, members, paths }) => [
    namespaceOf(target),
    ...members,
    ...paths.map(({ path }) => path),
  ],
  afterError,
  successor: (state) => state.sync && { kind: sync.kind, state: state.sync },
  steps: [
    { name: 'wait', run: awaitCopy },
    { name: 'plan', run: (context) => despiteOutage(context, () => planDelivery(context)) },
  ],
});

export function checkMoveIn({
  state,
  permissions,
  actor,
}: Pick<Context, 'state' | 'permissions' | 'actor'>): void {
  if (state.from) permissions.require(actor, 'read', { path: state.from.path, isChosen: true });
  for (const { path } of state.paths)
    for (const permission of ['set', 'sync'] as const)
      permissions.require(actor, permission, { namespace: namespaceOf(state.target), path });
}

/** The sync is planned after the copy, so there are no baselines to keep meanwhile. */
const noDelivery: DeliveryState = {
  readers: [],
  consumers: [],
  databaseUsers: [],
  syncMs: 0,
  rolloutMs: 0,
  settleMs: 0,
};

export function nameReaders(
  { secretSync }: Pick<Context, 'secretSync'>,
  paths: readonly { readonly path: VaultPath }[],
): string[] {
  return [...new Set(paths.flatMap(({ path }) => secretSync.possibleReadersOf(path)).map(formatObjectName))];
}

/** Threat: someone begins to read the path while the command waits, and so gets the app's values. */
function assertSameReaders(context: Context, state: string): void {
  const { target, paths, readers } = context.state;
  if (nameReaders(context, paths).every((name) => readers.includes(name))) return;
  throw new ChatelaineError({
    code: 'bad-argument',
    activity: `moving ${target} to Vault`,
    problem: 'another ExternalSecret has begun to read one of its paths',
    state,
    next: say`To see what reads them, run ${suggest('secret uses', { target })}.`,
  });
}

async function awaitCopy(context: Context): Promise<void> {
  const { target, paths, until } = context.state;
  if (context.takenOver > 0) await waitForClusters(context);
  const waiting = narrowContext(context, {
    read: ({ mount, entry }) => ({ ...noDelivery, target, mount, entry }),
    write: (_state, { entry }) => (entry === undefined ? {} : { entry }),
  });
  const renewIfEdited = watchSpecs(context);
  await awaitCommand(waiting, {
    kind: 'copy',
    question: copyQuestion,
    targets: [target],
    until,
    pollMs: 2_000,
    locks: paths.map(({ path }) => vaultLock(context.vault, path, `moving ${target} to Vault`)),
    // The source may lack a key. The next step finds that out.
    writes: () =>
      context.state.paths.map((each) => ({
        ...each,
        keys: [],
        request: lineId(context.id, context.state.renewals),
      })),
    renew: (open) => renew(context, open),
    check: (actor) => checkMoveIn({ ...context, state: context.state, actor }),
    nobodyWrote: () =>
      valuesOverdue(target, 'nobody copied the values in time', 'Chatelaine changed nothing.'),
    async assertWanted() {
      assertSameReaders(context, 'Don’t run the command that was shown.');
      await renewIfEdited();
    },
  });
  await despiteOutage(context, () => copyCautions(context));
  assertSameReaders(context, 'The values are in Vault, but Chatelaine hasn’t synced or restarted anything.');
}

/** Once Vault has some of its values, a Secret has to be copied by hand. */
async function renew(context: Context, open: readonly AwaitedWrite[]): Promise<void> {
  const { from } = context.state;
  const paths = context.state.paths.map((each) => ({
    ...each,
    before: open.find(({ path }) => path === each.path)?.before ?? each.before,
  }));
  if (from === undefined) return context.save({ paths, command: undefined });
  assertSameReaders(context, 'Don’t run the command that was shown.');
  const version = (await readPath(context, from.path)).metadata.currentVersion;
  const copy = { paths, from: from.path, version, request: context.id };
  await context.save({ paths, command: await pathCopyCommand(context, copy, await context.passGate()) });
}

/** External Secrets may sync a copy that nobody confirmed, so its leaks and marks follow it too. */
async function afterError(context: Context): Promise<void> {
  await rememberUndelivered(context);
  if (context.state.entry === undefined) return;
  await copyCautions(context).catch(async (error: unknown) => {
    if (isInterruption(error, context.call)) throw error;
    context.log.warn({ reason: describeUnknown(error) }, 'leaks and marks not copied');
    await context.reply(leaksUncheckedCard(context.state.target, context.actor), 'leaks unchecked');
  });
}

function namesEveryKey({ reads }: SyncedSecret, paths: readonly VaultPath[]): boolean {
  return reads.every(
    ({ how, path, property }) =>
      how !== 'find' && (!paths.includes(path) || (how === 'data' && property !== undefined)),
  );
}

async function planDelivery(context: Context): Promise<void> {
  const { target, members, settings, mount } = context.state;
  const planning = planContextOf(context, settings);
  const first = planning.secrets.find(target, 'sync');
  const all = members.map((name) => planning.secrets.find(name, 'sync'));
  const needs = await findNeeds(context, [first.target, ...all.map((each) => each.target)]);
  if (needs.length > 0)
    return context.save({
      missing: needs.flatMap(({ path, keys }) => (keys.length > 0 ? keys : `${mount}/${path}`)),
    });
  const paths = context.state.paths.map(({ path }) => path);
  // The readers of the app's other paths, such as a shared one, have nothing to do with the copy.
  const readers = uniqueBy(
    [...all.map((each) => each.target), ...paths.flatMap((path) => context.secretSync.readersOf(path))],
    formatObjectName,
  );
  // Only a stored journal has a copy that nobody confirmed.
  if (context.state.entry?.evidence === 'none') {
    if (!readers.every((each) => namesEveryKey(each, paths))) return rememberUndelivered(context);
    await context.reply(
      { state: 'warning', title: 'The copy has no receipt', lines: [noReceiptWarning] },
      'no receipt',
    );
  }
  const planned = await planSync(planning, { ...first, paths, readers }, { mode: 'needed' });
  await context.save({
    sync: { ...planned, ...(await copiedLeakField(context)), ...copiedSecretsField(context, readers) },
  });
}

function copiedSecretsField(
  { state, workloads }: Context,
  readers: readonly SyncedSecret[],
): Pick<SyncState, 'copiedSecrets'> {
  const copiedSecrets = (state.sources ?? []).flatMap(({ member, name }) =>
    readers
      .filter((each) => formatObjectName(each) === member)
      .map(({ namespace, targetSecret }) => {
        const isUsed = (secret: ResourceName): boolean =>
          workloads.workloadsUsing(namespace, secret).length > 0;
        const hasSwitched = name === targetSecret || (isUsed(targetSecret) && !isUsed(name));
        return { from: name, to: targetSecret, hasSwitched };
      }),
  );
  return copiedSecrets.length === 0 ? {} : { copiedSecrets };
}
