import { z } from 'zod';
import type { Action, Card, Step } from '../core/card.ts';
import { errorLines, sentence } from '../core/card.ts';
import { say, suggest } from '../core/message.ts';
import { formatObjectName, namespaceOf, VaultPath } from '../core/names.ts';
import { nameOrCount, plural } from '../core/text.ts';
import { restartedWords } from '../delivery/cards.ts';
import type { PlanContext } from '../delivery/context.ts';
import type { Conclusion, DeliveryWording, StopReason } from '../delivery/delivery-card.ts';
import { deliveryCard, reasonLines } from '../delivery/delivery-card.ts';
import { deliverySteps } from '../delivery/pipeline.ts';
import { planDelivery } from '../delivery/plan.ts';
import { recipientsOfCredentials } from '../delivery/recipients.ts';
import type { RestartMode } from '../delivery/restart-decision.ts';
import type { DeliveryState } from '../delivery/state.ts';
import { provenMs } from '../delivery/state.ts';
import type { OperationStatus, StepContext } from '../engine/operation.ts';
import { defineOperation } from '../engine/operation.ts';
import type { Secret } from '../permissions/visible-secrets.ts';
import type { DualLoginSide } from '../ports/secret-sync.ts';
import { credentialsPath } from '../ports/vault.ts';
import type { ActiveLogin } from '../secrets/active-login.ts';
import {
  assertIdle,
  recordLogin,
  recordProvenLogin,
  refused,
  requireActiveLogin,
} from '../secrets/active-login.ts';
import { assertPasswordArrives } from '../secrets/decoding.ts';
import { rotationStep, StaticRoleState, setInDatabase, touchedByRole } from './static-role.ts';

/** `role` and `user` are those that the apps go over to. */
export const DualLoginState = z.strictObject({
  ...StaticRoleState.shape,
  /** Back to a login whose password stays as it is. */
  isUndo: z.boolean(),
  /** Whose custom_metadata says which login is in use, and what it says from now on. */
  path: VaultPath,
  key: z.string(),
  /** The login until then. Its password stays as it is, so that running pods go on. */
  old: z.strictObject({ role: StaticRoleState.shape.role, user: z.string() }),
  /** intended: new pods may get either login. Both work. */
  turn: z.enum(['waiting', 'intended', 'done']),
});

export type DualLoginState = z.infer<typeof DualLoginState>;

export interface SwitchRequest {
  readonly secret: Secret;
  readonly mode: RestartMode;
  readonly reason?: string | undefined;
  readonly regenerate?: boolean | undefined;
  readonly isUndo: boolean;
}

/** Finds everything that a switch to the other login will touch, or throws the reason for refusing. Changes nothing. */
export async function planSwitch(
  context: PlanContext,
  { secret, mode, reason, regenerate, isUndo }: SwitchRequest,
): Promise<DualLoginState> {
  const { vault, call } = context;
  const target = secret.name;
  const turn = await requireActiveLogin(context, secret);
  const { path, active: old, idle: next } = turn;
  checkPermission({ ...context, state: { target, path, role: next.role, old, isUndo } });
  if (isUndo) assertWorks(target, turn);
  else assertIdle(target, turn);
  const [{ user, lastRotation }, was] = await Promise.all([
    vault.staticRole(next.role, call),
    vault.staticRole(old.role, call),
  ]);
  assertNamed(target, next, { user, other: old });
  const readers = context.secretSync.readersOfRole(next.role);
  const doing = `switching the login of ${target}`;
  const delivery = await planDelivery(context, recipientsOfCredentials(context, readers), {
    mode,
    isOtherLogin: true,
    doing,
    regenerate,
    assertAcceptable(plan) {
      assertAllSwitch(target, plan, was.user);
      if (!isUndo) assertPasswordArrives(readers, doing);
    },
  });
  return {
    ...delivery,
    target,
    role: next.role,
    user,
    reason,
    before: lastRotation,
    rotation: { state: isUndo ? 'done' : 'waiting' },
    isUndo,
    path,
    inUse: old.key,
    key: next.key,
    old: { role: old.role, user: was.user },
    turn: 'waiting',
  };
}

function assertAllSwitch(target: string, { readers }: DeliveryState, oldUser: string): void {
  const skipped = readers.find(({ state }) => state === 'skipped');
  if (skipped === undefined) return;
  throw refused(target, {
    wrong: `${formatObjectName(skipped)} would stay with ${oldUser}: ${skipped.why ?? 'it can’t be synced'}`,
    next: 'Change that first, then ask again.',
  });
}

/** The password of a login that takes its turn is new otherwise. */
function assertWorks(target: string, { idle, isIdleUnsure }: ActiveLogin): void {
  if (!isIdleUnsure) return;
  throw refused(target, {
    wrong: `Vault was setting a new password for ${idle.role.name}, and never said that it has`,
    next: say`Have it set another one: ${suggest(`/secret rotate ${target} --overlap`)}.`,
  });
}

/** Threat: a Secret with one user's name and the other's password. */
function assertNamed(
  target: string,
  { text }: DualLoginSide,
  { user, other }: { readonly user: string; readonly other: DualLoginSide },
): void {
  if (text === undefined || (text.includes(user) && text !== other.text)) return;
  throw refused(target, {
    wrong: `its Secret would have the password of ${user}, but not the name`,
    next: 'Have the template choose the username, too: docs/databases.md has one to paste.',
  });
}

type Checked = Pick<DualLoginState, 'target' | 'path' | 'role' | 'isUndo'> & {
  readonly old: Pick<DualLoginState['old'], 'role'>;
};

/** Threat: who may write an ExternalSecret names other people's users there, or their path. */
function checkPermission({
  state: { target, path, role, old, isUndo },
  permissions,
  actor,
}: Pick<StepContext<Checked>, 'state' | 'permissions' | 'actor'>): void {
  const namespace = namespaceOf(target);
  const right = isUndo ? 'set' : 'rotate';
  permissions.require(actor, right, { namespace, path });
  for (const each of [role, old.role]) permissions.require(actor, right, { namespace, role: each });
}

/**
 * Has apps log in to their database as another user, whose password is new, or the one from before. Both users can log in all the
 * while, whatever step it stops at.
 */
export const switchDualLogin = defineOperation({
  kind: 'switch-login',
  state: DualLoginState,
  card: dualLoginCard,
  check: checkPermission,
  touches: touchedBySwitch,
  provenMs,
  isPending: ({ rotation, turn, isUndo }) => turn === 'waiting' && (isUndo || rotation.state === 'waiting'),
  steps: deliverySteps<DualLoginState>({
    write: [
      { name: 'rotate', run: setInDatabase },
      { name: 'switch', run: switchTurn },
    ],
    // Only after this may the other login get a new password.
    onVerified: (context) => recordProvenLogin(context, { ...context.state, operation: context.id }),
  }),
});

export function touchedBySwitch(state: DualLoginState): readonly string[] {
  return [...touchedByRole(state), state.path, credentialsPath(state.old.role)];
}

/** Safe to repeat. */
async function switchTurn(context: StepContext<DualLoginState>): Promise<void> {
  const { state } = context;
  if (state.turn === 'done') return;
  // This operation's id marks the restarts, so that a later sync can tell who has the new login.
  const consumers = state.consumers.map((each) => ({ ...each, mark: undefined }));
  await context.save({ turn: 'intended', consumers });
  await recordLogin(context, { ...state, operation: context.id }, { isSwitch: true });
  await context.save({ turn: 'done' });
}

function dualLoginCard(state: DualLoginState, status: OperationStatus): Card {
  const { target, user, role, old, isUndo } = state;
  const isSwitching = state.turn !== 'waiting';
  return deliveryCard(state, status, {
    working: working(state),
    writeSteps: [...(isUndo ? [] : [rotationStep(state)]), turnStep(state)],
    newValue: 'the other login',
    noun: 'login',
    details: [
      ...reasonLines(state),
      `Vault’s roles: ${credentialsPath(role)}, before that ${credentialsPath(old.role)}`,
    ],
    isUnchanged: !isSwitching && state.rotation.state === 'waiting',
    failure: isSwitching ? undefined : status.fault && notSwitched(state, status.fault),
    incomplete: {
      explain: (reason) => `Nobody is locked out: ${old.user} and ${user} can both log in. ${reason}`,
      stoppedTitle: `Not every app of ${target} has its new login`,
      actions: undoActions(state),
    },
    complete: switched(state),
  });
}

function working({ target, user, old, consumers, isUndo }: DualLoginState): DeliveryWording['working'] {
  const restarted = consumers.filter(({ by }) => by !== 'nobody').map(formatObjectName);
  const goOver =
    restarted.length === 0
      ? `apps go over to ${user}`
      : `${nameOrCount(restarted, 'workload')} ${plural(restarted.length, 'restarts', 'restart')} and ${plural(restarted.length, 'logs', 'log')} in as ${user}`;
  return {
    title: isUndo
      ? `Going back to the previous database login of ${target}`
      : `Rotating the database password of ${target}`,
    lines: [
      `${isUndo ? 'Next' : `Vault sets a new one for ${user}, then`} ${goOver}. ${old.user} can log in all the while.`,
    ],
  };
}

function notSwitched({ target, old, rotation, isUndo }: DualLoginState, fault: StopReason): Conclusion {
  const title = isUndo
    ? `${target} still has its newest database login`
    : `The database password of ${target} was not rotated`;
  // What was begun has changed only the password that no app has.
  if (rotation.state !== 'intended') return { state: 'failure', title, lines: errorLines(fault) };
  return {
    state: 'failure',
    title,
    lines: [`${sentence(fault.wrong)} Apps go on as ${old.user}, whose password works.`],
    actions: [{ label: 'Rotate again', command: `secret rotate ${target} --overlap` }],
  };
}

function undoActions({ target, isUndo }: DualLoginState): readonly Action[] {
  return isUndo ? [] : [{ label: 'Undo', command: `secret undo ${target} --overlap` }];
}

function switched(state: DualLoginState): Conclusion {
  const { target, user, old, isUndo } = state;
  const end: Action = { label: 'End the old password', command: `secret rotate ${target} ${old.role.name}` };
  return {
    state: 'success',
    title: isUndo
      ? `${target} has its previous database login again`
      : `The database password of ${target} is rotated`,
    lines: [
      `Apps log in as ${user} ${isUndo ? 'again' : 'now'}.${restartedWords(state)}`,
      `The password of ${old.user} still works. End it if somebody else may know it.`,
    ],
    actions: [end, ...undoActions(state)],
  };
}

function turnStep({ turn, user }: DualLoginState): Step {
  switch (turn) {
    case 'waiting':
      return { state: 'waiting', text: `have the Secret take ${user}` };
    case 'intended':
      return { state: 'working', text: `having the Secret take ${user}` };
    case 'done':
      return { state: 'done', text: `the Secret takes ${user} from now on` };
  }
}
