import { z } from 'zod';
import type { Card, Text } from '../core/card.ts';
import { errorLines, sentence } from '../core/card.ts';
import { ChatelaineError } from '../core/errors.ts';
import { isRecoverable } from '../core/interruption.ts';
import { formatObjectName, namespaceOf, RoleName, VaultMount } from '../core/names.ts';
import { nameOrCount, plural } from '../core/text.ts';
import { describeDuration } from '../core/time.ts';
import { restartedWords } from '../delivery/cards.ts';
import type { PlanContext } from '../delivery/context.ts';
import type { Conclusion, DeliveryWording, StopReason } from '../delivery/delivery-card.ts';
import { deliveryCard, reasonLines } from '../delivery/delivery-card.ts';
import { deliverySteps } from '../delivery/pipeline.ts';
import { planDelivery } from '../delivery/plan.ts';
import { recipientsOfCredentials } from '../delivery/recipients.ts';
import type { RestartMode } from '../delivery/restart-decision.ts';
import { deliveryFields, isUpToDate, provenMs, touchedByDelivery } from '../delivery/state.ts';
import type { OperationStatus } from '../engine/operation.ts';
import { defineOperation } from '../engine/operation.ts';
import type { Secret } from '../permissions/visible-secrets.ts';
import type { DynamicRole } from '../ports/vault.ts';
import { newUserPath } from '../ports/vault.ts';

export const DynamicRoleState = z.strictObject({
  /** `home/reports` */
  target: z.string(),
  roles: z.array(z.strictObject({ mount: VaultMount, name: RoleName })),
  /** How long Vault lets the old user live at most, from when it was made. */
  longestMs: z.number().optional(),
  reason: z.string().optional(),
  ...deliveryFields,
});

export type DynamicRoleState = z.infer<typeof DynamicRoleState>;

export interface UserRotationRequest {
  readonly secret: Secret;
  readonly mode: RestartMode;
  readonly reason?: string | undefined;
  readonly regenerate?: boolean | undefined;
}

/** Finds who restarts with the new user, or throws the reason for refusing. Changes nothing. */
export async function planUserRotation(
  context: PlanContext,
  { secret, mode, reason, regenerate }: UserRotationRequest,
): Promise<DynamicRoleState> {
  const { name, target, dynamicRoles } = secret;
  context.permissions.require(context.actor, 'rotate', { namespace: target.namespace });
  if (target.updateBlocker !== undefined) {
    throw new ChatelaineError({
      code: 'not-rotatable',
      doing: `rotating the user of ${name}`,
      wrong: `External Secrets never reads another one: ${target.updateBlocker.why}`,
      state: 'Nothing changed.',
      next: `Change that in Git first: ${target.updateBlocker.fix}.`,
    });
  }
  const lives = await Promise.all(dynamicRoles.map((role) => longestLife(context, role)));
  const delivery = await planDelivery(context, recipientsOfCredentials(context, [target]), {
    mode,
    doing: `rotating the user of ${name}`,
    regenerate,
    newCredentialsFor: name,
  });
  return {
    ...delivery,
    target: name,
    longestMs: lives.includes(undefined) ? undefined : Math.max(...lives.map((each) => each ?? 0)),
    roles: [...dynamicRoles],
    reason,
  };
}

/** Each read of External Secrets makes another user. Nobody is logged out: the old one outlives the restart. */
export const rotateDynamicRole = defineOperation({
  kind: 'rotate-user',
  state: DynamicRoleState,
  card: dynamicRoleCard,
  check: ({ state, permissions, actor }) =>
    permissions.require(actor, 'rotate', { namespace: namespaceOf(state.target) }),
  touches: (state) => [...touchedByDelivery(state), ...state.roles.map(newUserPath)],
  provenMs,
  isPending: ({ readers }) => readers.every(({ state }) => state === 'waiting'),
  steps: deliverySteps(),
});

/** Undefined if it can't be told: nothing depends on it. */
export async function longestLife(
  { vault, call }: Pick<PlanContext, 'vault' | 'call'>,
  role: DynamicRole,
): Promise<number | undefined> {
  try {
    return (await vault.dynamicRole(role, call)).longestMs;
  } catch (error) {
    if (!isRecoverable(error, call)) throw error;
    return undefined;
  }
}

/** Vault's own rule. When that token ends is a setting that the bot may not read. */
export function describeEnd(longestMs: number | undefined): string {
  const latest =
    longestMs === undefined ? '' : `, at the latest ${describeDuration(longestMs)} after it was made`;
  return `ends with the token in Vault that External Secrets got it by${latest}`;
}

function dynamicRoleCard(state: DynamicRoleState, status: OperationStatus): Card {
  const { target, readers } = state;
  const end = describeEnd(state.longestMs);
  const names = nameOrCount(readers.map(formatObjectName), 'ExternalSecret');
  return deliveryCard(state, status, {
    working: working(state),
    newValue: 'a new user',
    noun: 'user',
    details: detailsOf(state),
    failure: readers.some(isUpToDate) ? undefined : noNewUser(state, status.fault),
    incomplete: {
      explain: (reason) => `${reason} The old one ${end}, and locks out who still has it.`,
      stoppedTitle: `Not every app has the new user of ${target}`,
      hasPlainSyncButton: true,
    },
    complete: {
      state: 'success',
      title: `${target} has a new user`,
      lines: [`Live in ${names}.${restartedWords(state)} The old one ${end}.`],
    },
  });
}

function working({ target, consumers }: DynamicRoleState): DeliveryWording['working'] {
  const restarted = consumers.filter(({ by }) => by !== 'nobody').map(formatObjectName);
  const then =
    restarted.length === 0
      ? ''
      : `, then ${nameOrCount(restarted, 'workload')} ${plural(restarted.length, 'restarts', 'restart')}`;
  return {
    title: `Rotating the user of ${target}`,
    lines: [`Vault makes another one${then}. The old one works until then.`],
  };
}

function detailsOf(state: DynamicRoleState): readonly Text[] {
  const { readers, roles } = state;
  return [
    ...reasonLines(state),
    // Threat: a role of others, named in somebody's own namespace. It brings no user there, and no command against all of its users.
    ...(readers.some(isUpToDate) ? roles : []).map(
      (role): Text => [
        'After a leak, an administrator can end all users of this role now: the new one, too, and those of other apps. Then rotate each of them again: ',
        { code: `bao lease revoke -sync -prefix ${newUserPath(role)}` },
      ],
    ),
  ];
}

function noNewUser(
  { target, readers, longestMs }: DynamicRoleState,
  fault: StopReason | undefined,
): Conclusion {
  const end = describeEnd(longestMs);
  const why = readers.flatMap(({ why: reason }) => (reason === undefined ? [] : [sentence(reason)]));
  return {
    state: 'failure',
    title: `${target} got no new user`,
    lines: [...(fault === undefined ? why : errorLines(fault)), `The old one ${end}.`],
    actions: [{ label: 'Rotate again', command: `secret rotate ${target}` }],
  };
}
