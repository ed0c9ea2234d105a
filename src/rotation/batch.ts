import { z } from 'zod';
import type { Answer } from '../core/card.ts';
import { namespaceOf } from '../core/names.ts';
import { findProblem } from '../delivery/cards.ts';
import type { Operation, RequestContext, StepContext } from '../engine/operation.ts';
import { defineOperation } from '../engine/operation.ts';
import { start } from '../engine/start.ts';
import type { Secrets } from '../permissions/visible-secrets.ts';
import { secretsVisibleTo } from '../permissions/visible-secrets.ts';
import { credentialsPath } from '../ports/vault.ts';
import { vaultLock } from '../secrets/vault-lock.ts';
import { touchedByVersion } from '../secrets/version-state.ts';
import { previewCard, rotateManyCard } from './batch-cards.ts';
import { isoTime, isPasswordReplaced, isReplaced, planOne, planOneRole } from './batch-item.ts';
import { reasonOf } from './batch-manual-steps.ts';
import type { ManyRequest } from './batch-plan.ts';
import { planMany } from './batch-plan.ts';
import type { Result } from './batch-state.ts';
import { BatchState, PathRotation, RoleRotation, vaultPathOf } from './batch-state.ts';
import { deleteLeakedVersions } from './delete-leaked-versions.ts';
import { DualLoginState, switchDualLogin, touchedBySwitch } from './dual-login.ts';
import { RotateState, rotate } from './kv.ts';
import { reportCards } from './leak-report.ts';
import { rotateStaticRole, StaticRoleState, touchedByRole } from './static-role.ts';

/**
 * Rotates many secrets as `rotate` does, one after the other: each is proven before the next begins, so that a fault stops
 * at one app. Another replica goes on where this one stopped.
 */
export const rotateBatch = defineOperation({
  kind: 'rotate-many',
  state: BatchState,
  card: rotateManyCard,
  check(context) {
    const { permissions, actor, state } = context;
    permissions.require(actor, 'rotate', {});
    if (state.current === undefined) return;
    if ('turn' in state.current) switchDualLogin.check(contextOfCurrent(context, DualLoginState, 0));
    else if ('role' in state.current) rotateStaticRole.check(contextOfCurrent(context, StaticRoleState, 0));
    else rotate.check(contextOfCurrent(context, RotateState, 0));
  },
  touches({ current, rotations }) {
    if (current !== undefined && 'turn' in current) return touchedBySwitch(current);
    if (current !== undefined) return 'role' in current ? touchedByRole(current) : touchedByVersion(current);
    const next = rotations.find(({ state }) => state === 'waiting');
    return next === undefined ? [] : [next.target, namespaceOf(next.target), vaultPathOf(next)];
  },
  isPending: ({ current, rotations }) =>
    current === undefined && rotations.every(({ state }) => state === 'waiting'),
  repliesAtEnd: (state, end) => (state.isLeak ? reportCards(state, end) : []),
  steps: [{ name: 'rotate', run: rotateAll }],
});

async function rotateAll(context: StepContext<BatchState>): Promise<void> {
  for (;;) {
    const { rotations } = context.state;
    const index = rotations.findIndex(({ state }) => state === 'waiting');
    const rotation = rotations[index];
    if (rotation === undefined) return;
    const rotating =
      'role' in rotation ? rotateNextRole(context, rotation, index) : rotateNext(context, rotation, index);
    const result = await rotating.catch((error: unknown) => {
      return { state: 'failed' as const, why: reasonOf(context, rotation.target, error) };
    });
    await context.save({ current: undefined, rotations: rotations.with(index, { ...rotation, ...result }) });
  }
}

/** The database refuses the old password, so nothing is to be deleted. */
async function rotateNextRole(
  context: StepContext<BatchState>,
  rotation: RoleRotation,
  index: number,
): Promise<Result> {
  const { isLeak, reason, settings, current, since } = context.state;
  const { role, target } = rotation;
  const planning = { ...context, settings, secrets: secretsOfActor(context) };
  if (current === undefined) {
    if (await isPasswordReplaced(planning, role, since)) return { state: 'rotated' };
    await context.save({ current: await planOneRole(planning, { role, target, isLeak, reason }) });
  }
  const planned = context.state.current;
  const isSwitch = planned !== undefined && 'turn' in planned;
  const place = credentialsPath(role);
  const one = isSwitch
    ? await runSteps(context, switchDualLogin, contextOfCurrent(context, DualLoginState, index), [
        place,
        credentialsPath(planned.role),
      ])
    : await runSteps(context, rotateStaticRole, contextOfCurrent(context, StaticRoleState, index), [place]);
  const problem = findProblem(one, 'password');
  if (problem !== undefined) return unproven(problem);
  if (!isSwitch) return { state: 'rotated', at: isoTime(context.clock.now()) };
  // No app has it any more, so that its old password can end.
  await context.save({ current: undefined });
  return rotateNextRole(context, rotation, index);
}

function secretsOfActor({
  actor,
  secretSync,
  workloads,
  permissions,
  vault,
}: StepContext<BatchState>): Secrets {
  return secretsVisibleTo({ actor, secretSync, workloads, permissions, mount: vault.mount });
}

/** Runs the steps that one secret has by itself, with these places of Vault locked. Answers how it stands then. */
async function runSteps<State extends RotateState | StaticRoleState | DualLoginState>(
  context: StepContext<BatchState>,
  { steps }: Pick<Operation, 'steps'>,
  one: StepContext<State>,
  places: readonly string[],
): Promise<State> {
  const what = `rotating ${one.state.target}`;
  await context.lock(places.map((place) => vaultLock(context.vault, place, what)));
  for (const step of steps) await step.run(one);
  return one.state;
}

function unproven({ title, why }: { readonly title: string; readonly why: string }): Result {
  return { state: 'unproven', why: `${title}. ${why}`.trim() };
}

async function rotateNext(
  context: StepContext<BatchState>,
  rotation: PathRotation,
  index: number,
): Promise<Result> {
  const { vault, clock } = context;
  const { isLeak, reason, location, settings, current, since } = context.state;
  if (current === undefined) {
    const metadata = await vault.metadata(rotation.path, context.call);
    if (isReplaced(metadata, { since, isLeak }))
      return { state: 'rotated', version: metadata.currentVersion, at: isoTime(metadata.updatedTime) };
    const planning = { ...context, secrets: secretsOfActor(context), settings };
    await context.save({ current: await planOne(planning, { ...rotation, isLeak, reason, location }) });
  }
  const one = await runSteps(context, rotate, contextOfCurrent(context, RotateState, index), [rotation.path]);
  const { readers, write } = one;
  const problem = findProblem(one, 'value');
  if (problem !== undefined) return unproven(problem);
  if (write.state !== 'written' || write.version === undefined)
    return { state: 'unproven', why: 'the new value may be somebody else’s' };
  const { path, properties: rotated } = rotation;
  const why = isLeak
    ? await deleteLeakedVersions(context, { path, rotated, written: write.version, verified: readers })
    : undefined;
  const result: Result = why === undefined ? { state: 'rotated' } : { state: 'unproven', why };
  return { ...result, version: write.version, at: isoTime(clock.now()) };
}

/** The work on one secret, as its own operation sees it. Marks and records need an id for each. */
function contextOfCurrent<State extends RotateState | StaticRoleState | DualLoginState>(
  context: StepContext<BatchState>,
  schema: z.ZodType<State>,
  index: number,
): StepContext<State> {
  const currentState = (): State => schema.parse(context.state.current);
  return {
    ...context,
    id: `${context.id}-${index + 1}`,
    get state() {
      return currentState();
    },
    save: (change) => context.save({ current: { ...currentState(), ...change } }),
    show: (change) => context.show({ current: { ...currentState(), ...change } }),
  };
}

/** Shows the plan, or carries it out once it is confirmed. */
export async function answerMany(
  context: RequestContext,
  { confirm = false, ...request }: ManyRequest & { readonly confirm?: boolean | undefined },
): Promise<Answer> {
  const { state, hasUnknownLocation } = await planMany(context, request);
  if (!confirm || state.rotations.length === 0) {
    const card = previewCard({ state, hasUnknownLocation });
    // The user asked for a rotation that didn't happen, so a script must not see success.
    const isRefused = confirm && state.left.length > 0;
    return {
      card: isRefused ? { ...card, state: 'warning' } : card,
      planned: { kind: rotateBatch.kind, state },
    };
  }
  return { operationCard: await start(context, rotateBatch, state) };
}
