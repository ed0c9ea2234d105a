/**
 * Plans the work in one cluster (a stage), for a rotation or sync of a secret that has its own value in each cluster.
 */

import type { PlanContext } from '../../../changes/delivery/plan/context.ts';
import { planSync } from '../../../changes/operations/sync/plan.ts';
import { sync } from '../../../changes/operations/sync/sync.ts';
import type { KeyName } from '../../../core/names/names.ts';
import type { Vault } from '../../../core/ports/vault.ts';
import type { ConfirmedFindings } from '../../../engine/gate.ts';
import type { Lock } from '../../../engine/operation.ts';
import type { Refusal } from '../../../keys/refusals/refusal.ts';
import { assertNoRefusal } from '../../../keys/refusals/refusal-error.ts';
import { findSecretToChange } from '../../../keys/selection/choose-path.ts';
import { lacksAnswer } from '../../gate/surprises.ts';
import { kindFor, kindNamed, rotationLocks } from '../kinds/kinds.ts';
import { planWithSurprises, unansweredRefusal } from '../unanswered.ts';
import { operationOf, type StagedRequest, type StageWork, stateOfWork } from './state.ts';

/**
 * Returns the operation to run in this cluster, with its initial state. `context` must be for the stage's Vault
 * mount. Throws if the rotation or sync is refused. Changes nothing.
 */
export async function planStage(
  context: PlanContext,
  target: string,
  staged: StagedRequest,
): Promise<StageWork> {
  const { action, path, properties: keys, ...options } = staged;
  if (action === 'sync')
    return { kind: sync.kind, state: await planSync(context, context.secrets.find(target, 'sync'), options) };
  const secret = await findSecretToChange(context, { target, permission: 'rotate', keys, path });
  const refuseMissing = (created: readonly KeyName[]): Refusal => ({
    code: 'no-first-value',
    reader: target,
    keys: created,
  });
  const request = { ...options, attendance: 'command', secret, keys, path, refuseMissing } as const;
  const kind = kindFor(request, context);
  return { kind: kind.operation.kind, state: await kind.plan(context, request) };
}

/** Like `planStage`, when the stage's turn has come. Refuses it for a question that isn't among the answers. */
export async function planAnsweredStage(
  context: PlanContext,
  target: string,
  staged: StagedRequest,
  answers: ConfirmedFindings,
): Promise<StageWork> {
  const { planned, surprises } = await planWithSurprises(
    context,
    (noting) => planStage(noting, target, staged),
    (work, viewer) => operationOf(work).planSteps(stateOfWork(work), viewer),
  );
  const open = surprises.filter((each) => lacksAnswer(each, answers));
  assertNoRefusal(
    open.map((each) => unansweredRefusal(target, staged.properties, each)),
    `changing ${target}`,
  );
  return planned;
}

/** Returns the locks on the Vault paths that a stage rotates. A stage that only syncs needs none. */
export function stageLocks(vault: Vault, target: string, work: StageWork): readonly Lock[] {
  return rotationLocks(vault, target, kindNamed(work.kind)?.locks(stateOfWork(work)) ?? []);
}
