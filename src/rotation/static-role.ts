import { z } from 'zod';
import { retryWhileUnavailable } from '../core/call.ts';
import type { Card, Step } from '../core/card.ts';
import { errorLines, sentence } from '../core/card.ts';
import { ChatelaineError, isKnownError } from '../core/errors.ts';
import { isRecoverable } from '../core/interruption.ts';
import { say, suggest } from '../core/message.ts';
import { formatObjectName, namespaceOf, RoleName, VaultMount, VaultPath } from '../core/names.ts';
import { poll } from '../core/poll.ts';
import { nameOrCount, plural } from '../core/text.ts';
import { describeDuration } from '../core/time.ts';
import { fetchPolicyStatuses } from '../delivery/admission.ts';
import {
  canSync,
  consumerSteps,
  findProblem,
  nextLines,
  partitionByAction,
  readerSteps,
  restartedWords,
  syncAction,
} from '../delivery/cards.ts';
import type { PlanContext } from '../delivery/context.ts';
import { assertAllFollow, assertNoneFails } from '../delivery/database-refusals.ts';
import type { DeliveryPlan } from '../delivery/plan.ts';
import { describeFinal, planReaders } from '../delivery/plan.ts';
import { prepareDelivery } from '../delivery/prepare.ts';
import { confirmRegeneration } from '../delivery/regeneration.ts';
import { mayRestart, restartConsumers } from '../delivery/restart.ts';
import type { RestartMode, RestartRules } from '../delivery/restart-decision.ts';
import { planConsumers } from '../delivery/restart-decision.ts';
import {
  ConsumerProgress,
  DatabaseUserProgress,
  isUpToDate,
  provenMs,
  ReaderProgress,
  touchedNames,
} from '../delivery/state.ts';
import { syncReaders } from '../delivery/sync.ts';
import type { OperationStatus, StepContext } from '../engine/operation.ts';
import { defineOperation } from '../engine/operation.ts';
import type { Secret } from '../permissions/visible-secrets.ts';
import type { SyncedSecret } from '../ports/secret-sync.ts';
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
  readers: z.array(ReaderProgress),
  databaseUsers: z.array(DatabaseUserProgress).default([]),
  consumers: z.array(ConsumerProgress),
  syncMs: z.number(),
  rolloutMs: z.number(),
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
  const planned = await planRoleDelivery(context, role, { mode });
  // What no app has changes no Secret.
  const delivery = turn !== undefined ? { ...planned, readers: [], consumers: [] } : planned;
  assertAllFollow({ doing: 'rotating', target }, delivery, mode !== 'none');
  if (turn === undefined) assertNoneFails(target, secretSync.readersOfRole(role));
  const doing = `rotating ${target}`;
  assertPasswordArrives(secretSync.readersOfRole(role), doing);
  return {
    ...delivery,
    readers: confirmRegeneration(context, delivery.readers, { doing, regenerate }),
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

/** Finds who reads the role's password, and who restarts. */
export function planRoleDelivery(
  context: PlanContext,
  role: StaticRole,
  rules: RestartRules,
): Promise<DeliveryPlan> {
  return planDeliveryTo(context, context.secretSync.readersOfRole(role), rules);
}

/** Of a login that Vault makes itself. */
export async function planDeliveryTo(
  context: PlanContext,
  readers: readonly SyncedSecret[],
  rules: RestartRules,
): Promise<DeliveryPlan> {
  const { secrets, permissions, actor, settings } = context;
  const consumers = secrets.consumersOf(readers);
  const policyStatusOf = await fetchPolicyStatuses(context, consumers);
  const planned = planReaders(readers, policyStatusOf('ExternalSecret'), () => true);
  return {
    readers: planned.map((each, index) => {
      const updateBlocker = readers[index]?.updateBlocker;
      return updateBlocker === undefined
        ? each
        : { ...each, state: 'skipped', why: describeFinal(updateBlocker) };
    }),
    databaseUsers: [],
    consumers: planConsumers(consumers, {
      ...rules,
      allowed: (namespace) => mayRestart(permissions, actor, namespace),
      policyStatusOf,
    }),
    syncMs: settings.syncSeconds * 1000,
    rolloutMs: settings.rolloutSeconds * 1000,
  };
}

/** Has Vault set a new password in the database, and delivers it. Nobody but Vault and the cluster ever has it. */
export const rotateStaticRole = defineOperation({
  kind: 'rotate-role',
  state: StaticRoleState,
  card: rotateRoleCard,
  check: ({ state, permissions, actor }) =>
    permissions.require(actor, 'rotate', {
      namespace: namespaceOf(state.target),
      role: state.role,
    }),
  touches: touchedByRole,
  provenMs,
  isPending: ({ rotation }) => rotation.state === 'waiting',
  steps: [
    { name: 'prepare', run: prepareDelivery },
    { name: 'rotate', run: setInDatabase },
    { name: 'sync', run: syncReaders },
    { name: 'restart', run: restartConsumers },
  ],
});

export function touchedByRole({ target, role, readers, consumers }: StaticRoleState): readonly string[] {
  return [...touchedNames(target, readers, consumers), credentialsPath(role)];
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

function rotateRoleCard(state: StaticRoleState, { phase, fault, tookMs }: OperationStatus): Card {
  const { readers, consumers, reason, role } = state;
  const steps = [
    rotationStep(state),
    ...readerSteps(readers, 'the new password'),
    ...consumerSteps(consumers),
  ];
  if (phase === 'working') return { ...workingContent(state), steps };
  const details = [
    ...(reason === undefined ? [] : [`Reason: ${reason}`]),
    `Vault’s role: ${role.mount}/${role.name}`,
    `Took ${describeDuration(tookMs)}.`,
  ];
  const content =
    fault !== undefined && state.rotation.state !== 'done'
      ? notRotated(state, fault)
      : delivered(state, fault);
  return { ...content, steps: state.rotation.state === 'waiting' ? [] : steps, details };
}

type Content = Pick<Card, 'state' | 'title' | 'lines' | 'actions'>;

function workingContent({ target, user, consumers }: StaticRoleState): Content {
  const acted = consumers.filter(({ by }) => by !== 'nobody');
  const restarted = partitionByAction(acted).restarted.map(formatObjectName);
  const then =
    restarted.length === 0
      ? ''
      : `, then ${nameOrCount(restarted, 'workload')} ${plural(restarted.length, 'restarts', 'restart')}. New logins may fail for a few seconds in between`;
  return {
    state: 'working',
    title: `Rotating the database password of ${target}`,
    lines: [`Vault sets it for ${user}${then}.`],
  };
}

type Fault = NonNullable<OperationStatus['fault']>;

function notRotated({ target, role, path, rotation }: StaticRoleState, fault: Fault): Content {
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

function delivered(state: StaticRoleState, fault: Fault | undefined): Content {
  const { target } = state;
  const problem = findProblem(state, 'password') ?? stoppedProblem(target, fault);
  if (problem === undefined) return live(state);
  return {
    state: 'warning',
    title: problem.title,
    lines: [
      `The database takes only the new password. ${problem.why}`,
      ...nextLines(state, target, fault?.code === 'frozen'),
    ],
    actions: canSync(state) ? [syncAction(target)] : [],
  };
}

function stoppedProblem(target: string, fault: Fault | undefined) {
  const title = `The new database password of ${target} is not delivered everywhere`;
  return fault && { title, why: sentence(fault.wrong) };
}

function live(state: StaticRoleState): Content {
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
