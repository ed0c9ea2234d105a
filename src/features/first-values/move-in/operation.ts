/** The operation that waits until a person has copied an app's values into Vault, and then hands over to a sync. */

import { planContextOf } from '../../../changes/delivery/plan/context.ts';
import { waitForClusters } from '../../../changes/delivery/plan/loading-clusters.ts';
import type { DeliveryState } from '../../../changes/delivery/state.ts';
import { awaitCommand } from '../../../changes/entry/wait.ts';
import { planSync } from '../../../changes/operations/sync/plan.ts';
import { sync } from '../../../changes/operations/sync/sync.ts';
import { readPath } from '../../../changes/operations/version/plan.ts';
import { vaultLock } from '../../../changes/write/vault-lock.ts';
import { waitUntil } from '../../../core/async/poll.ts';
import { say, suggest } from '../../../core/cards/message.ts';
import { ChatelaineError } from '../../../core/errors.ts';
import { formatObjectName, namespaceOf, type VaultPath } from '../../../core/names/names.ts';
import { noteSteps, type PlanStep } from '../../../core/plan.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import { narrowContext } from '../../../engine/child.ts';
import { noEffects } from '../../../engine/gate.ts';
import { defineOperation, type StepContext } from '../../../engine/operation.ts';
import { inVault } from '../../../engine/plan-steps.ts';
import { despiteOutage } from '../../../engine/worker-job.ts';
import { findNeeds } from '../offer/needs.ts';
import { moveInCard } from './cards.ts';
import { copyCautions } from './cautions.ts';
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
    ...noteSteps(target, ['The workloads that read these values are then restarted.']),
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

const pollMs = 2_000;

/** The sync is planned after the copy, so there are no baselines to keep meanwhile. */
const noDelivery: DeliveryState = { readers: [], consumers: [], databaseUsers: [], syncMs: 0, rolloutMs: 0 };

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
  const { target, paths, until, from } = context.state;
  if (context.takenOver > 0) await waitForClusters(context);
  const countWritten = async (): Promise<number> => {
    const now = await Promise.all(paths.map(({ path }) => readPath(context, path, true)));
    return paths.filter(({ before }, index) => now[index]?.metadata.currentVersion !== before).length;
  };
  const isCopied = await awaitCommand(narrowContext(context, { read: () => noDelivery, write: () => ({}) }), {
    targets: [target],
    until,
    pollMs,
    locks: paths.map(({ path }) => vaultLock(context.vault, path, `moving ${target} to Vault`)),
    assertWanted: async () => assertSameReaders(context, 'Don’t run the command that was shown.'),
    async isWritten() {
      if ((await countWritten()) === 0) return false;
      // The command writes one path after another, and the Secret may have no key for some.
      await waitUntil(
        context,
        { intervalMs: pollMs, timeoutMs: 30_000 },
        async () => (await countWritten()) === paths.length,
      );
      return true;
    },
  });
  if (isCopied && from) await despiteOutage(context, () => copyCautions(context, from.path));
  if (isCopied)
    return assertSameReaders(
      context,
      'The values are in Vault, but Chatelaine hasn’t synced or restarted anything.',
    );
  throw new ChatelaineError({
    code: 'deadline-passed',
    activity: `waiting for the values of ${target}`,
    problem: 'nobody copied the values in time',
    state: 'Nothing was changed.',
    next: say`When you are ready, run ${suggest('secret new', { target })}.`,
  });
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
  await context.save({ sync: await planSync(planning, { ...first, paths, readers }, { mode: 'needed' }) });
}
