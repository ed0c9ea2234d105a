/**
 * Rotates a user pair: a secret that alternates between two database users. The apps are switched from the active
 * user to the other, idle one.
 */

import { z } from 'zod';
import { planChange } from '../../../changes/checks/plan-change.ts';
import { afterDelivery } from '../../../changes/delivery/after-delivery.ts';
import { changeOfDelivery } from '../../../changes/delivery/change.ts';
import { singleDelivery } from '../../../changes/delivery/deliveries.ts';
import { deliveryFacts, writeStates } from '../../../changes/delivery/facts.ts';
import { isVerifiedEverywhere, timeToVerifyMs } from '../../../changes/delivery/inventory.ts';
import { prepareClusters, restartClusters } from '../../../changes/delivery/pipeline.ts';
import { choicesOf } from '../../../changes/delivery/plan/choices.ts';
import type { PlanContext } from '../../../changes/delivery/plan/context.ts';
import { recipientsOfCredentials } from '../../../changes/delivery/plan/recipients.ts';
import { stepsOfDelivery } from '../../../changes/delivery/plan-steps.ts';
import { otherHoldersOf } from '../../../changes/delivery/reach.ts';
import { recheckDelivery } from '../../../changes/delivery/recheck-delivery.ts';
import { requireActiveUser } from '../../../changes/holders/active-user.ts';
import { syncFirstCluster } from '../../../changes/operations/first-sync.ts';
import { recordSwitch, recordVerifiedSwitch } from '../../../changes/write/record-user-pair.ts';
import { namespaceOf, VaultPath } from '../../../core/names/names.ts';
import { noteSteps } from '../../../core/plan.ts';
import { credentialsPath } from '../../../core/ports/vault.ts';
import type { ResultFacts } from '../../../core/result/schema.ts';
import { noteUnusedFlags } from '../../../core/unused-flags.ts';
import type { StepContext } from '../../../engine/operation.ts';
import { storedAs } from '../../../engine/records/stored-names.ts';
import { readSwitchRecord } from '../../../keys/metadata/user-pairs.ts';
import { checkRoleOptions, defineRotation, type RotationRequest, unverifiedResult } from './definition.ts';
import {
  isRoleUnchanged,
  roleEffects,
  roleStep,
  routeOfRole,
  StaticRoleState,
  setInDatabase,
  sharedByRole,
  touchedByRole,
} from './static-role.ts';

/** `role` and `user` describe the login that the apps switch to. */
export const UserPairState = z.strictObject({
  ...StaticRoleState.shape,
  /** Whether the apps switch back to the previous login, without changing its password. */
  isUndo: z.boolean(),
  /** The KV path whose custom_metadata records the active login. `key` is the value to record there. */
  path: VaultPath,
  key: z.string(),
  /** The login that was active before the switch. Its password is not changed, so running pods keep working. */
  old: z.strictObject({ role: StaticRoleState.shape.role, user: z.string() }),
  /** The progress of the switch. While it is `intended`, new pods may get either login, and both work. */
  switchState: storedAs('turn', z.enum(['waiting', 'intended', 'done'])),
  warnings: z.array(z.string()).optional(),
});

export type UserPairState = z.infer<typeof UserPairState>;

/** Whether the user asked for a switch, or named a secret that has nothing but a user pair. */
function isSwitchRequested({ secret, keys, role, overlap }: RotationRequest): boolean {
  const isWholeSecret = role === undefined && keys.length === 0 && secret.paths.length === 0;
  return overlap === true || (isWholeSecret && secret.target.userPair !== undefined);
}

/**
 * Finds everything that a switch to the other login will affect, or throws if the switch is refused. Changes nothing.
 */
async function planSwitch(context: PlanContext, request: RotationRequest): Promise<UserPairState> {
  checkRoleOptions(context, request, request.keys);
  noteUnusedFlags(context, 'always-overlaps', { 'no-overlap': request.overlap === false });
  const { secret, reason, isUndo = false, warnings = [] } = request;
  const { vault, call } = context;
  const target = secret.name;
  const login = await requireActiveUser(context, secret);
  const { path, active: old, idle: next } = login;
  checkPermission({ ...context, state: { target, path, role: next.role, old, isUndo } });
  const [{ user, connection, lastRotation }, oldStatus] = await Promise.all([
    vault.staticRole(next.role, call),
    vault.staticRole(old.role, call),
  ]);
  const readers = context.secretSync.readersOfRole(next.role);
  const activity = `switching the login of ${target}`;
  const delivery = await planChange(context, {
    target,
    source: { type: 'user-pair', login, isUndo, activeUser: oldStatus.user, idleUser: user },
    recipients: recipientsOfCredentials(context, readers, next.role),
    request: { ...choicesOf(request), isOtherLogin: true, activity },
  });
  checkPermission({ ...context, state: { ...delivery, target, path, role: next.role, old, isUndo } });
  return {
    ...delivery,
    target,
    role: next.role,
    user,
    connection,
    reason,
    before: lastRotation,
    rotation: { state: isUndo ? 'done' : 'waiting' },
    isUndo,
    path,
    inUse: old.key,
    key: next.key,
    old: { role: old.role, user: oldStatus.user },
    switchState: 'waiting',
    ...(request.isLeak === true && { replacesLeak: true }),
    ...(warnings.length > 0 && { warnings: [...warnings] }),
  };
}

type PermissionScope = Pick<UserPairState, 'target' | 'path' | 'role' | 'isUndo' | 'others'> & {
  readonly old: Pick<UserPairState['old'], 'role'>;
};

/**
 * Requires permission for the path and for both roles. Threat: someone who can edit an ExternalSecret names another
 * team's roles or path in it.
 */
function checkPermission({
  state: { target, path, role, old, isUndo, others },
  permissions,
  actor,
}: Pick<StepContext<PermissionScope>, 'state' | 'permissions' | 'actor'>): void {
  const namespace = namespaceOf(target);
  const permission = isUndo ? 'set' : 'rotate';
  permissions.require(actor, permission, { namespace, path, holders: otherHoldersOf({ others }) });
  for (const each of [role, old.role]) permissions.require(actor, permission, { namespace, role: each });
}

/**
 * Switches the apps to the other database user, which first gets a new password unless this is an undo. Both users
 * can log in throughout, even if the operation stops partway.
 */
export const userPairRotation = defineRotation({
  applies: isSwitchRequested,
  plan: planSwitch,
  locks: ({ role, old }) => [credentialsPath(role), credentialsPath(old.role)],
  rotatedAt: async ({ vault, call }, { path }) =>
    Date.parse(readSwitchRecord(await vault.metadata(path, call))?.at ?? ''),
  sharedInBatch: sharedByRole,
  // After a verified switch, no app uses the old login. `repeat` makes the batch plan the item again, and so rotate
  // the old login's password as an ordinary static role.
  async finishInBatch(context) {
    if (unverifiedResult(context, 'password') === undefined)
      await recheckDelivery(context, async () => undefined);
    return unverifiedResult(context, 'password') ?? 'repeat';
  },
  planStepsInBatch: ({ old }, viewer) => [roleStep(old, viewer)],
  operation: {
    kind: 'switch-login',
    state: UserPairState,
    facts: switchFacts,
    check: checkPermission,
    deliveries: (state) => [singleDelivery(state, 'database-login')],
    planSteps: (state, viewer) => [
      ...(state.isUndo ? [] : [roleStep(state, viewer)]),
      { ...roleStep(state, viewer), action: 'switch-login' },
      ...noteSteps(state.target, state.warnings ?? []),
      ...stepsOfDelivery(state, viewer),
    ],
    change: (state) => ({
      ...changeOfDelivery(
        state.isUndo ? 'undo' : routeOfRole(state),
        state,
        [],
        state.switchState === 'done' ? [] : [...roleEffects(state), `switch ${state.path}`],
      ),
      overwrites: true,
      hasWritten: state.switchState !== 'waiting',
    }),
    touches: touchedBySwitch,
    timeToVerifyMs,
    isPending: ({ rotation, switchState, isUndo }) =>
      switchState === 'waiting' && (isUndo || rotation.state === 'waiting'),
    ...afterDelivery,
    steps: [
      { name: 'prepare', run: (context) => prepareClusters(context, isRoleUnchanged(context.state)) },
      { name: 'rotate', run: setInDatabase },
      { name: 'switch', run: switchActiveUser },
      { name: 'sync', run: syncFirstCluster },
      { name: 'restart', run: restartClusters },
      { name: 'prove', run: recordIfVerified },
    ],
  },
});

/** Records that every app has switched. Until then, the bot refuses to give the previous login a new password. */
async function recordIfVerified(context: StepContext<UserPairState>): Promise<void> {
  if (isVerifiedEverywhere(context.state))
    await recordVerifiedSwitch(context, { ...context.state, operation: context.id });
}

function touchedBySwitch(state: UserPairState): readonly string[] {
  return [...touchedByRole(state), state.path, credentialsPath(state.old.role)];
}

/** Records the other login as the active one. Safe to repeat. */
async function switchActiveUser(context: StepContext<UserPairState>): Promise<void> {
  const { state } = context;
  if (state.switchState === 'done') return;
  // The restart annotations use this operation's ID, so that a later sync can tell which workloads have the new
  // login.
  const consumers = state.consumers.map((each) => ({ ...each, mark: undefined }));
  const permit = await context.passGate();
  await context.save({ switchState: 'intended', consumers });
  await recordSwitch(context, { ...state, operation: context.id }, permit);
  await context.save({ switchState: 'done' });
}

function switchFacts(state: UserPairState): ResultFacts {
  const { role, user, old, rotation, switchState, isUndo } = state;
  // An undo keeps both passwords. Its only write is the switch itself.
  const write = writeStates[isUndo ? switchState : rotation.state];
  const switched = { ...role, type: 'static', user, previousUser: old.user, write } as const;
  return { ...deliveryFacts(state), roles: [switched] };
}
