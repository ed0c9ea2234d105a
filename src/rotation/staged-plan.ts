/** Plans one stage of a rotation or sync that goes through several clusters, each with its own value. */

import { ChatelaineError } from '../core/errors.ts';
import { say, suggest } from '../core/message.ts';
import type { PlanContext } from '../delivery/plan-context.ts';
import type { Lock } from '../engine/operation.ts';
import type { Vault } from '../ports/vault.ts';
import { findSecretToChange } from '../secrets/choose-path.ts';
import { planSync } from '../secrets/plan-sync.ts';
import { sync } from '../secrets/sync.ts';
import { kindFor, kindNamed, rotationLocks } from './kinds.ts';
import type { StagedRequest, StageWork } from './staged-state.ts';

/** `context` is in the stage's view. Throws if the stage is refused. Changes nothing. */
export async function planStage(
  context: PlanContext,
  target: string,
  staged: StagedRequest,
): Promise<StageWork> {
  const { action, path, ...options } = staged;
  if (action === 'sync')
    return { kind: sync.kind, state: await planSync(context, context.secrets.find(target, 'sync'), options) };
  const { properties } = options;
  const secret = await findSecretToChange(context, { target, permission: 'rotate', properties, path });
  // A key's first value may need an approval, which a later stage can't check.
  const assertApproved = async (_path: unknown, names: readonly string[]): Promise<void> => {
    throw new ChatelaineError({
      code: 'no-such-property',
      doing: `rotating ${target}`,
      wrong: `${target} has no value for ${names.join(', ')} yet`,
      state: 'Nothing changed.',
      next: say`Generate the first value with a separate command: ${suggest(`/secret rotate ${target} ${names.join(' ')}`)}`,
    });
  };
  const request = { ...options, secret };
  const kind = kindFor(request);
  return { kind: kind.operation.kind, state: await kind.plan({ ...context, assertApproved }, request) };
}

/** Returns the locks on the Vault paths that a stage rotates. A stage that only syncs needs none. */
export function stageLocks(vault: Vault, target: string, { kind, state }: StageWork): readonly Lock[] {
  return rotationLocks(vault, target, kindNamed(kind)?.locks(state) ?? []);
}
