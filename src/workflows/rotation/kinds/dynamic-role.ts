/** Replaces the database user that an app gets from a dynamic role. */

import { z } from 'zod';
import { planChange } from '../../../changes/checks/plan-change.ts';
import { afterDelivery } from '../../../changes/delivery/after-delivery.ts';
import { changeOfDelivery } from '../../../changes/delivery/change.ts';
import { singleDelivery } from '../../../changes/delivery/deliveries.ts';
import { deliveryFacts } from '../../../changes/delivery/facts.ts';
import { timeToVerifyMs } from '../../../changes/delivery/inventory.ts';
import { prepareClusters, restartClusters } from '../../../changes/delivery/pipeline.ts';
import { choicesOf } from '../../../changes/delivery/plan/choices.ts';
import type { PlanContext } from '../../../changes/delivery/plan/context.ts';
import { recipientsOfCredentials } from '../../../changes/delivery/plan/recipients.ts';
import { stepsOfDelivery } from '../../../changes/delivery/plan-steps.ts';
import { deliveryFields, touchedByDelivery } from '../../../changes/delivery/state.ts';
import { syncFirstCluster } from '../../../changes/operations/first-sync.ts';
import { attempt } from '../../../core/async/interruption.ts';
import { formatObjectName, namespaceOf, RoleName, VaultMount } from '../../../core/names/names.ts';
import type { PlanStep } from '../../../core/plan.ts';
import { type DynamicRole, newUserPath } from '../../../core/ports/vault.ts';
import type { ResultFacts } from '../../../core/result/schema.ts';
import type { Secret } from '../../../engine/permissions/visible-secrets.ts';
import { inVault } from '../../../engine/plan-steps.ts';
import { checkRoleOptions, defineRotation, type RotationRequest } from './definition.ts';

export const DynamicRoleState = z.strictObject({
  /** The secret's name, such as `home/reports`. */
  target: z.string(),
  roles: z.array(z.strictObject({ mount: VaultMount, name: RoleName })),
  /** The maximum lifetime of the old user, counted from its creation. */
  longestMs: z.number().optional(),
  reason: z.string().optional(),
  ...deliveryFields,
});

export type DynamicRoleState = z.infer<typeof DynamicRoleState>;

/** Finds the workloads to restart with the new user, or throws if the rotation is refused. Changes nothing. */
async function planDynamicRoleRotation(
  context: PlanContext,
  request: RotationRequest,
): Promise<DynamicRoleState> {
  checkRoleOptions(context, request);
  const { secret, reason } = request;
  const { name, target, dynamicRoles } = secret;
  context.permissions.require(context.actor, 'rotate', { namespace: target.namespace });
  const delivery = await planChange(context, {
    target: name,
    source: { type: 'dynamic-role', reader: target },
    recipients: recipientsOfCredentials(context, [target]),
    request: {
      ...choicesOf(request),
      activity: `rotating the database user for ${name}`,
      newCredentialsFor: name,
    },
  });
  const lifetimes = await Promise.all(dynamicRoles.map((role) => readMaxLifetimeMs(context, role)));
  return {
    ...delivery,
    target: name,
    longestMs: lifetimes.includes(undefined) ? undefined : Math.max(...lifetimes.map((each) => each ?? 0)),
    roles: [...dynamicRoles],
    reason,
  };
}

/**
 * Rotates dynamic credentials by syncing the ExternalSecret and restarting its workloads. There is no write step,
 * because each sync makes Vault create a new database user. No app is locked out, because the old user stays valid
 * during the restart.
 */
export const dynamicRoleRotation = defineRotation({
  applies: ({ secret, keys }) => isDynamicRoleRequested(secret, keys),
  plan: planDynamicRoleRotation,
  // Lock by the ExternalSecret's name instead of `target`. `target` depends on whether the user typed a cluster, so
  // two requests for the same secret could get different locks.
  locks: ({ readers }) => readers.map((reader) => `users/${formatObjectName(reader)}`),
  operation: {
    kind: 'rotate-user',
    state: DynamicRoleState,
    facts: dynamicRoleFacts,
    check: ({ state, permissions, actor }) =>
      permissions.require(actor, 'rotate', { namespace: namespaceOf(state.target) }),
    deliveries: (state) => [singleDelivery(state, 'database-login')],
    planSteps: (state, viewer) => [
      ...state.roles.map(
        (role): PlanStep => ({ action: 'create-user', ...inVault(newUserPath(role), viewer) }),
      ),
      ...stepsOfDelivery(state, viewer),
    ],
    change: (state) => changeOfDelivery('rotate', state),
    touches: (state) => [...touchedByDelivery(state), ...state.roles.map(newUserPath)],
    timeToVerifyMs,
    isPending: ({ readers }) => readers.every(({ state }) => state === 'waiting'),
    ...afterDelivery,
    steps: [
      { name: 'prepare', run: prepareClusters },
      { name: 'sync', run: syncFirstCluster },
      { name: 'restart', run: restartClusters },
    ],
  },
});

/**
 * Returns the maximum lifetime of the role's users, or undefined if it can't be read. The value is only
 * informational.
 */
export async function readMaxLifetimeMs(
  { vault, call }: Pick<PlanContext, 'vault' | 'call'>,
  role: DynamicRole,
): Promise<number | undefined> {
  return attempt(call, async () => (await vault.dynamicRole(role, call)).longestMs).recover(() => undefined);
}

/** Whether the request is for dynamic credentials: either it names a dynamic role, or the secret reads nothing else. */
function isDynamicRoleRequested(
  { paths, staticRoles, dynamicRoles }: Secret,
  [key, another]: readonly string[],
): boolean {
  if (key === undefined) return paths.length + staticRoles.length === 0 && dynamicRoles.length > 0;
  return another === undefined && dynamicRoles.some(({ name }) => name === key);
}

function dynamicRoleFacts(state: DynamicRoleState): ResultFacts {
  return { ...deliveryFacts(state), roles: state.roles.map((role) => ({ ...role, type: 'dynamic' })) };
}
