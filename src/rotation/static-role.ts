import { z } from 'zod';
import { retryWhileUnavailable } from '../core/call.ts';
import type { Card, Step } from '../core/card.ts';
import { errorLines } from '../core/card.ts';
import { ChatelaineError, isKnownError } from '../core/errors.ts';
import { isRecoverable } from '../core/interruption.ts';
import { say, suggest } from '../core/message.ts';
import { formatObjectName, namespaceOf, RoleName, VaultMount, VaultPath } from '../core/names.ts';
import { poll } from '../core/poll.ts';
import { nameOrCount, plural } from '../core/text.ts';
import { describeDuration } from '../core/time.ts';
import { partitionByAction, restartedWords } from '../delivery/cards.ts';
import type { PlanContext } from '../delivery/context.ts';
import { assertAllFollow, assertNoneFails } from '../delivery/database-refusals.ts';
import type { Conclusion, DeliveryWording, StopReason } from '../delivery/delivery-card.ts';
import { deliveryCard, reasonLines } from '../delivery/delivery-card.ts';
import { deliverySteps } from '../delivery/pipeline.ts';
import { planDelivery } from '../delivery/plan.ts';
import { recipientsOfCredentials } from '../delivery/recipients.ts';
import type { RestartMode } from '../delivery/restart-decision.ts';
import { deliveryFields, isUpToDate, provenMs, touchedByDelivery } from '../delivery/state.ts';
import type { OperationStatus, StepContext } from '../engine/operation.ts';
import { defineOperation } from '../engine/operation.ts';
import type { Secret } from '../permissions/visible-secrets.ts';
import type { StaticRole } from '../ports/vault.ts';
import { credentialsPath } from '../ports/vault.ts';
import { assertStillIdle, findIdleTurn, noteChange } from '../secrets/active-login.ts';
import { assertPasswordArrives } from '../secrets/decoding.ts';

export const StaticRoleState = z.strictObject({
  /** `home/paperless` */
  target: z.string(),
  role: z.strictObject({ mount: VaultMount, name: RoleName }),
  /** As the database knows it. */
  user: z.string(),
  reason: z.string().optional(),
  /** If another login has its turn: whose custom_metadata says so. */
  path: VaultPath.optional(),
  /** What it says there while no app has this one. */
  inUse: z.string().optional(),
  /** When Vault had last set the password, at the time of planning. */
  before: z.string(),
  /** intended: Vault may have set a new one, or may still do so. */
  rotation: z.strictObject({
    state: z.enum(['waiting', 'intended', 'done']),
    tookMs: z.number().optional(),
  }),
  ...deliveryFields,
});

export type StaticRoleState = z.infer<typeof StaticRoleState>;

export interface RoleRotationRequest {
  readonly secret: Secret;
  readonly role: StaticRole;
  readonly mode: RestartMode;
  readonly reason?: string | undefined;
  readonly regenerate?: boolean | undefined;
}

/** Finds everything that a new password will touch, or throws the reason for refusing. Changes nothing. */
export async function planRoleRotation(
  context: PlanContext,
  { secret, role, mode, reason, regenerate }: RoleRotationRequest,
): Promise<StaticRoleState> {
  const { permissions, actor, vault, secretSync, call } = context;
  const target = secret.name;
  permissions.require(actor, 'rotate', { namespace: secret.target.namespace, role });
  const { user, lastRotation } = await vault.staticRole(role, call);
  const turn = await findIdleTurn(context, role);
  const readers = secretSync.readersOfRole(role);
  const doing = `rotating ${target}`;
  // No app uses the idle role of a dual login, so its new password changes no Secret.
  const recipients = recipientsOfCredentials(context, turn === undefined ? readers : []);
  const delivery = await planDelivery(context, recipients, {
    mode,
    doing,
    regenerate,
    assertAcceptable(plan) {
      assertAllFollow({ doing: 'rotating', target }, plan, mode !== 'none');
      assertNoneFails(target, recipients.readers);
      assertPasswordArrives(readers, doing);
    },
  });
  return {
    ...delivery,
    target,
    role,
    user,
    reason,
    path: turn?.path,
    inUse: turn?.active.key,
    before: lastRotation,
    rotation: { state: 'waiting' },
  };
}

/** Has Vault set a new password in the database, and delivers it. Nobody but Vault and the cluster ever has it. */
export const rotateStaticRole = defineOperation({
  kind: 'rotate-role',
  state: StaticRoleState,
  card: staticRoleCard,
  check: ({ state, permissions, actor }) =>
    permissions.require(actor, 'rotate', {
      namespace: namespaceOf(state.target),
      role: state.role,
    }),
  touches: touchedByRole,
  provenMs,
  isPending: ({ rotation }) => rotation.state === 'waiting',
  steps: deliverySteps({ write: [{ name: 'rotate', run: setInDatabase }] }),
});

export function touchedByRole(state: StaticRoleState): readonly string[] {
  return [...touchedByDelivery(state), credentialsPath(state.role)];
}

/** As long as a database usually takes to be up again. */
const patienceMs = 3 * 60_000;

/**
 * Safe to repeat: only one more new password comes of it. Threat, seen on OpenBao 2.4: killed after the database's COMMIT,
 * it forgets the new password, hands out the dead one, and never tries again by itself. So this asks again until Vault says
 * that it has set one, and nothing is synced before.
 */
export async function setInDatabase(context: StepContext<StaticRoleState>): Promise<void> {
  const { clock, state } = context;
  if (state.rotation.state === 'done') return;
  await assertStillIdle(context, state);
  const started = clock.monotonic();
  const tookMs = (): number => Math.round(clock.monotonic() - started);
  let setAt = await waitForRotation(context, 0);
  if (setAt === undefined && state.path !== undefined) await noteChange(context, state.path, state.role);
  while (setAt === undefined) {
    if (tookMs() >= patienceMs) throw notSet(state);
    await requestRotation(context);
    setAt = await waitForRotation(context, lookMs);
  }
  if (state.path !== undefined) await noteChange(context, state.path, undefined);
  // As the restart's mark, the time tells a later sync which password the pods have.
  const consumers = context.state.consumers.map((each) => ({ ...each, mark: setAt }));
  await context.save({ rotation: { state: 'done', tookMs: tookMs() }, consumers });
}

/** Throws only what makes it certain that another request is in vain. */
async function requestRotation(context: StepContext<StaticRoleState>): Promise<void> {
  const { vault, call, state } = context;
  const isFirst = state.rotation.state === 'waiting';
  await context.save({ rotation: { state: 'intended' } });
  try {
    await vault.rotateRole(state.role, call);
  } catch (error) {
    const isRefused = isKnownError(error, 'vault-denied', 'vault-missing');
    if (isRefused && isFirst) await context.save({ rotation: { state: 'waiting' } });
    if (isRefused || !isRecoverable(error, call)) throw error;
  }
}

function notSet({ target, user, role, path }: StaticRoleState): ChatelaineError {
  return new ChatelaineError({
    code: 'vault-no-answer',
    doing: `rotating the database password of ${target}`,
    wrong: `Vault was asked for ${describeDuration(patienceMs)}, and has set no new one`,
    state: 'The old one works until Vault, which goes on trying, has set the new one.',
    next:
      path === undefined
        ? say`Look whether the database is up, then rotate it again, or the apps of ${user} will be locked out: ${suggest(`/secret rotate ${target}`)}`
        : say`Look whether the database is up, then end it again: ${suggest(`/secret rotate ${target} ${role.name}`)}`,
  });
}

/** Vault retries by itself, some seconds after the database is back. */
const lookMs = 20_000;

const pauseMs = 500;

/** When Vault has set a password since this was planned. Looks for so many milliseconds; undefined if it hasn't. */
async function waitForRotation(
  { vault, clock, call, state }: StepContext<StaticRoleState>,
  milliseconds: number,
): Promise<string | undefined> {
  return poll({ clock, call }, { intervalMs: pauseMs, timeoutMs: milliseconds }, async () => {
    const ask = () => vault.staticRole(state.role, call);
    const { lastRotation } = await retryWhileUnavailable(clock, call, ask, { timeoutMs: 60_000 });
    return lastRotation === state.before ? undefined : lastRotation;
  });
}

function staticRoleCard(state: StaticRoleState, status: OperationStatus): Card {
  const { target, role, rotation } = state;
  return deliveryCard(state, status, {
    working: working(state),
    writeSteps: [rotationStep(state)],
    newValue: 'the new password',
    noun: 'password',
    details: [...reasonLines(state), `Vault’s role: ${role.mount}/${role.name}`],
    isUnchanged: rotation.state === 'waiting',
    failure: rotation.state === 'done' ? undefined : status.fault && notRotated(state, status.fault),
    incomplete: {
      explain: (reason) => `The database takes only the new password. ${reason}`,
      stoppedTitle: `The new database password of ${target} is not delivered everywhere`,
      hasPlainSyncButton: true,
    },
    complete: live(state),
  });
}

function working({ target, user, consumers }: StaticRoleState): DeliveryWording['working'] {
  const acted = consumers.filter(({ by }) => by !== 'nobody');
  const restarted = partitionByAction(acted).restarted.map(formatObjectName);
  const then =
    restarted.length === 0
      ? ''
      : `, then ${nameOrCount(restarted, 'workload')} ${plural(restarted.length, 'restarts', 'restart')}. New logins may fail for a few seconds in between`;
  return {
    title: `Rotating the database password of ${target}`,
    lines: [`Vault sets it for ${user}${then}.`],
  };
}

function notRotated({ target, role, path, rotation }: StaticRoleState, fault: StopReason): Conclusion {
  if (rotation.state === 'waiting') {
    return {
      state: 'failure',
      title: `The database password of ${target} was not rotated`,
      lines: errorLines(fault),
    };
  }
  // No app has it: what matters is whether somebody else could still use it.
  if (path !== undefined) {
    return {
      state: 'warning',
      title: `The old database password of ${target} may still work`,
      lines: errorLines(fault),
      actions: [{ label: 'End it again', command: `secret rotate ${target} ${role.name}` }],
    };
  }
  return {
    state: 'warning',
    title: `The database password of ${target} may have changed`,
    lines: errorLines(fault),
    actions: [{ label: 'Rotate again', command: `secret rotate ${target}` }],
  };
}

function live(state: StaticRoleState): Conclusion {
  const { target, user, readers } = state;
  if (readers.length === 0) {
    return {
      state: 'success',
      title: `The old database password of ${target} has ended`,
      lines: [`Vault set a new one for ${user}, which no app uses now. Nothing had to restart.`],
    };
  }
  const names = nameOrCount(readers.filter(isUpToDate).map(formatObjectName), 'ExternalSecret');
  return {
    state: 'success',
    title: `The database password of ${target} is rotated`,
    lines: [`Vault set it for ${user}. Live in ${names}.${restartedWords(state)}`],
  };
}

export function rotationStep({ rotation, user }: Pick<StaticRoleState, 'rotation' | 'user'>): Step {
  switch (rotation.state) {
    case 'waiting':
      return { state: 'waiting', text: `Vault sets a new password for ${user}` };
    case 'intended':
      return { state: 'working', text: `waiting until Vault has set a new password for ${user}` };
    case 'done':
      return { state: 'done', text: `Vault set a new password for ${user}`, tookMs: rotation.tookMs };
  }
}
