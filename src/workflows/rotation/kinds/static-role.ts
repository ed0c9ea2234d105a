/** Rotates the password of a static role in Vault's database engine. */

import { z } from 'zod';
import { planChange } from '../../../changes/checks/plan-change.ts';
import { afterDelivery } from '../../../changes/delivery/after-delivery.ts';
import { changeOfDelivery } from '../../../changes/delivery/change.ts';
import { singleDelivery } from '../../../changes/delivery/deliveries.ts';
import { deliveryFacts, writeStates } from '../../../changes/delivery/facts.ts';
import { timeToVerifyMs } from '../../../changes/delivery/inventory.ts';
import { prepareClusters, restartClusters } from '../../../changes/delivery/pipeline.ts';
import { choicesOf } from '../../../changes/delivery/plan/choices.ts';
import type { PlanContext } from '../../../changes/delivery/plan/context.ts';
import { recipientsOfCredentials } from '../../../changes/delivery/plan/recipients.ts';
import { stepsOfDelivery } from '../../../changes/delivery/plan-steps.ts';
import { otherHoldersOf, touchedByWrite } from '../../../changes/delivery/reach.ts';
import { deliveryFields } from '../../../changes/delivery/state.ts';
import { assertStillIdle, findUserPairOfIdleRole } from '../../../changes/holders/active-user.ts';
import { syncFirstCluster } from '../../../changes/operations/first-sync.ts';
import { checkRereadsPermission, withAnswer } from '../../../changes/reading/reading.ts';
import { recordChangingRole } from '../../../changes/write/record-user-pair.ts';
import { isRecoverable } from '../../../core/async/interruption.ts';
import { poll } from '../../../core/async/poll.ts';
import { retryWhileUnavailable } from '../../../core/async/retry.ts';
import { say, suggest } from '../../../core/cards/message.ts';
import { ChatelaineError, errorBeforeChange, isKnownError } from '../../../core/errors.ts';
import { namespaceOf, RoleName, VaultMount, VaultPath } from '../../../core/names/names.ts';
import { type Effect, permitted } from '../../../core/permit.ts';
import type { PlanStep } from '../../../core/plan.ts';
import { credentialsPath, type StaticRole } from '../../../core/ports/vault.ts';
import type { ResultFacts } from '../../../core/result/schema.ts';
import { plural } from '../../../core/text.ts';
import { describeDuration } from '../../../core/time.ts';
import type { ChangeRoute } from '../../../engine/gate.ts';
import type { StepContext, View } from '../../../engine/operation.ts';
import { inVault } from '../../../engine/plan-steps.ts';
import { checkRoleOptions, defineRotation, type RotationRequest, unverifiedResult } from './definition.ts';

export const StaticRoleState = z.strictObject({
  /** The secret's name, such as `home/paperless`. */
  target: z.string(),
  role: z.strictObject({ mount: VaultMount, name: RoleName }),
  /** The username in the database. */
  user: z.string(),
  /** The name of Vault's connection to the database. */
  connection: z.string().optional(),
  reason: z.string().optional(),
  /**
   * Set if this is the idle one of two alternating database users (a user pair). It is the KV path whose
   * custom_metadata records which of them is active.
   */
  path: VaultPath.optional(),
  /** The value recorded at `path` while the other login is active. */
  inUse: z.string().optional(),
  /** When Vault had last set the password, at the time of planning. */
  before: z.string(),
  /** Set if the password has leaked, so that its replacement mustn't wait for a slow check. */
  replacesLeak: z.literal(true).optional(),
  /** While the state is `intended`, Vault may have set a new password, or may still do so. */
  rotation: z.strictObject({
    state: z.enum(['waiting', 'intended', 'done']),
    tookMs: z.number().optional(),
  }),
  ...deliveryFields,
});

export type StaticRoleState = z.infer<typeof StaticRoleState>;

/** Finds everything that a new password will affect, or throws if the rotation is refused. Changes nothing. */
async function planStaticRoleRotation(
  context: PlanContext,
  request: RotationRequest,
): Promise<StaticRoleState> {
  const { secret, reason, role = chooseRole(request) } = request;
  checkRoleOptions(context, request);
  const { permissions, actor, vault, secretSync, call } = context;
  const target = secret.name;
  const scope = { namespace: secret.target.namespace, role };
  permissions.require(actor, 'rotate', scope);
  const { user, connection, lastRotation } = await vault.staticRole(role, call);
  const idleUser = await findUserPairOfIdleRole(context, role);
  const readers = secretSync.readersOfRole(role);
  const activity = `rotating ${target}`;
  // No app uses the idle role of a user pair, so its new password changes no Secret.
  const recipients = recipientsOfCredentials(context, idleUser === undefined ? readers : [], role);
  checkRereadsPermission(context, request, scope, recipients.consumers);
  const consumers = recipients.consumers.map((each) => withAnswer(each, request.rereads));
  const delivery = await planChange(context, {
    target,
    source: { type: 'static-role', roleReaders: readers },
    recipients: { ...recipients, consumers },
    request: { ...choicesOf(request), isPassword: true, locksOutOldPods: true, activity },
  });
  permissions.require(actor, 'rotate', { ...scope, holders: otherHoldersOf(delivery) });
  return {
    ...delivery,
    target,
    role,
    user,
    connection,
    reason,
    path: idleUser?.path,
    inUse: idleUser?.active.key,
    before: lastRotation,
    rotation: { state: 'waiting' },
    ...(request.isLeak === true && { replacesLeak: true }),
  };
}

/**
 * Asks Vault to set a new password in the database, and delivers it. Only Vault and the cluster ever see the
 * password.
 */
export const staticRoleRotation = defineRotation({
  applies: isStaticRoleRequested,
  plan: planStaticRoleRotation,
  locks: ({ role }) => [credentialsPath(role)],
  rotatedAt: async ({ vault, call }, { role }) =>
    Date.parse((await vault.staticRole(role, call)).lastRotation),
  sharedInBatch: sharedByRole,
  roleState: (state) => state,
  // Unlike with KV, there are no old versions to delete after a leak: the database already refuses the old password.
  finishInBatch: async (context) =>
    unverifiedResult(context, 'password') ?? {
      state: 'rotated',
      at: new Date(context.clock.now()).toISOString(),
    },
  operation: {
    kind: 'rotate-role',
    state: StaticRoleState,
    facts: staticRoleFacts,
    check: ({ state, permissions, actor }) =>
      permissions.require(actor, 'rotate', {
        namespace: namespaceOf(state.target),
        role: state.role,
        holders: otherHoldersOf(state),
      }),
    deliveries: (state) => [singleDelivery(state, 'static-role')],
    planSteps: (state, viewer) => [roleStep(state, viewer), ...stepsOfDelivery(state, viewer)],
    change: (state) => ({
      ...changeOfDelivery(routeOfRole(state), state, [], roleEffects(state)),
      overwrites: true,
      hasWritten: !isRoleUnchanged(state),
    }),
    touches: touchedByRole,
    timeToVerifyMs,
    isPending: isRoleUnchanged,
    ...afterDelivery,
    steps: [
      { name: 'prepare', run: (context) => prepareClusters(context, isRoleUnchanged(context.state)) },
      { name: 'rotate', run: setInDatabase },
      { name: 'sync', run: syncFirstCluster },
      { name: 'restart', run: restartClusters },
    ],
  },
});

/** Names the role's database, and the path that records its user pair. */
export function sharedByRole({ role, connection, path }: StaticRoleState): readonly string[] {
  return [`Connection ${role.mount}/${connection ?? ''}`, ...(path === undefined ? [] : [`Path ${path}`])];
}

export function isRoleUnchanged({ rotation }: StaticRoleState): boolean {
  return rotation.state === 'waiting';
}

export function routeOfRole({ replacesLeak }: StaticRoleState): ChangeRoute {
  return replacesLeak ? 'leak' : 'rotate';
}

export function roleEffects({ rotation, role }: StaticRoleState): readonly Effect[] {
  return rotation.state === 'done' ? [] : [`rotate ${credentialsPath(role)}`];
}

export function touchedByRole(state: StaticRoleState): readonly string[] {
  return [...touchedByWrite(state), credentialsPath(state.role)];
}

/** Long enough for a typical database restart. */
const rotationTimeoutMs = 3 * 60_000;

/**
 * Asks Vault to set a new password, and waits until it has. Safe to repeat: at worst, Vault sets one more password.
 *
 * Threat, observed on OpenBao 2.4: if the server is killed after the database's COMMIT, it forgets the new password,
 * keeps serving the invalid old one, and never retries. So this step repeats the request until Vault reports a new
 * password, and nothing is synced before then.
 */
export async function setInDatabase(context: StepContext<StaticRoleState>): Promise<void> {
  const { clock, state } = context;
  if (state.rotation.state === 'done') return;
  await assertStillIdle(context, state);
  const started = clock.monotonic();
  const tookMs = (): number => Math.round(clock.monotonic() - started);
  let setAt = await waitForRotation(context, 0);
  while (setAt === undefined) {
    if (tookMs() >= rotationTimeoutMs) throw rotationTimedOut(state);
    await requestRotation(context);
    setAt = await waitForRotation(context, waitPerRequestMs);
  }
  if (state.path !== undefined) await recordChangingRole(context, state.path, undefined);
  // The rotation time goes into the restart annotation, so that a later sync can tell which password the pods have.
  const consumers = context.state.consumers.map((each) => ({ ...each, mark: setAt }));
  await context.save({ rotation: { state: 'done', tookMs: tookMs() }, consumers });
}

/** Sends one rotation request. Throws only if the error shows that a retry can't succeed. */
async function requestRotation(context: StepContext<StaticRoleState>): Promise<void> {
  const { vault, call, state } = context;
  const isFirst = state.rotation.state === 'waiting';
  const permit = await context.passGate();
  // The record prevents a switch back to this login, so a rotation that the gate stops mustn't leave it behind.
  if (isFirst && state.path !== undefined) await recordChangingRole(context, state.path, state.role);
  await context.save({ rotation: { state: 'intended' } });
  try {
    await vault.rotateRole(state.role, permitted(permit, call));
  } catch (error) {
    const isRefused = isKnownError(error, 'vault-denied', 'vault-missing', 'frozen', 'data-lost');
    if (isRefused && isFirst) await context.save({ rotation: { state: 'waiting' } });
    if (isRefused || !isRecoverable(error, call)) throw error;
  }
}

function rotationTimedOut({ target, user, role, path }: StaticRoleState): ChatelaineError {
  return new ChatelaineError({
    code: 'vault-no-answer',
    activity: `rotating the database password for ${target}`,
    problem: `Vault did not set a new password within ${describeDuration(rotationTimeoutMs)}`,
    state: 'Vault will keep retrying, and the old password will work until it succeeds.',
    next:
      path === undefined
        ? say`When Vault succeeds, apps that log in as ${user} will be locked out, because they will still have the old password. To fix that, check that the database is up, then run ${suggest('secret rotate', { target })}.`
        : say`Check that the database is up, then revoke the password again: ${suggest('secret rotate', { target, properties: [role.name] })}.`,
  });
}

/** How long to wait after each request. Vault retries automatically a few seconds after the database is back. */
const waitPerRequestMs = 20_000;

const pollIntervalMs = 500;

/** Polls until Vault reports a rotation that happened after planning. Returns its time, or undefined on timeout. */
async function waitForRotation(
  { vault, clock, call, state }: StepContext<StaticRoleState>,
  timeoutMs: number,
): Promise<string | undefined> {
  return poll({ clock, call }, { intervalMs: pollIntervalMs, timeoutMs }, async () => {
    const readRole = () => vault.staticRole(state.role, call);
    const { lastRotation } = await retryWhileUnavailable(clock, call, readRole, { timeoutMs: 60_000 });
    return lastRotation === state.before ? undefined : lastRotation;
  });
}

function namedRole({ secret, keys }: RotationRequest): StaticRole | undefined {
  const word: string | undefined = keys.length === 1 ? keys[0] : undefined;
  return secret.staticRoles.find(({ name }) => name === word);
}

/** If a secret has both a static role and KV keys, arguments that don't name the role are keys. */
function isStaticRoleRequested(request: RotationRequest): boolean {
  const { secret, keys, role = namedRole(request) } = request;
  const areKeysNamed = secret.paths.length > 0 && keys.length > 0;
  return role !== undefined || (secret.staticRoles.length > 0 && !areKeysNamed);
}

/** Returns the named role, or the secret's only role if it reads nothing else. Throws ambiguous-secret. */
function chooseRole(request: RotationRequest): StaticRole {
  const { name, paths, staticRoles, target } = request.secret;
  const isOnly = staticRoles.length === 1 && paths.length === 0 && request.keys.length === 0;
  const chosen = isOnly ? staticRoles[0] : namedRole(request);
  if (chosen !== undefined) return chosen;
  const names = staticRoles.map((role) => role.name);
  const commands = target.userPair === undefined ? names : ['--overlap'];
  throw errorBeforeChange({
    code: 'ambiguous-secret',
    activity: `rotating ${name}`,
    problem: `this secret has ${names.length} Vault-managed database ${plural(names.length, 'password', 'passwords')} (${names.join(', ')})${paths.length === 0 ? '' : ' as well as other values'}`,
    next: say`Specify what to rotate. For example, to rotate a database password, run ${suggest('secret rotate', { target: name, ...(target.userPair === undefined ? { properties: names.slice(0, 1) } : { overlap: true }) })}.`,
    candidates: commands.map((each) => `${name} ${each}`),
  });
}

function staticRoleFacts(state: StaticRoleState): ResultFacts {
  const { role, user, rotation } = state;
  const write = writeStates[rotation.state];
  return { ...deliveryFacts(state), roles: [{ ...role, type: 'static', user, write }] };
}

export function roleStep(
  { role, user }: Pick<StaticRoleState, 'role' | 'user'>,
  viewer: Pick<View, 'fleet' | 'view'>,
): PlanStep {
  return { action: 'rotate-role', ...inVault(credentialsPath(role), viewer), user };
}
