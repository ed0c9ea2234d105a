/** Turns one item of a batch into a rotation, unless its value was already replaced. */

import { ChatelaineError } from '../core/errors.ts';
import { say, suggest } from '../core/message.ts';
import type { PlanContext } from '../delivery/context.ts';
import type { SecretMetadata, StaticRole } from '../ports/vault.ts';
import { credentialsPath } from '../ports/vault.ts';
import { isTurnProven, readActiveLogin } from '../secrets/active-login.ts';
import { hasRead, isBehind, newestPassword } from '../secrets/newest.ts';
import { readProvenVersion } from '../secrets/version-metadata.ts';
import type { ManyRequest } from './batch-plan.ts';
import type { PlannedRole } from './batch-selection.ts';
import { PathRotation } from './batch-state.ts';
import { DualLoginState, planSwitch } from './dual-login.ts';
import { planRotation, RotateState } from './kv.ts';
import { planRoleRotation, StaticRoleState } from './static-role.ts';

/** Whether the newest value was written since and runs everywhere. After a leak nobody may read an older one, either. */
export function isReplaced(
  { custom, versions, currentVersion }: SecretMetadata,
  { since, isLeak }: { readonly since: string; readonly isLeak: boolean },
): boolean {
  const writtenAt = versions.find(({ version }) => version === currentVersion)?.createdTime ?? '';
  const isOldLive = versions.some(({ version, state }) => version !== currentVersion && state === 'live');
  return (
    readProvenVersion(custom) === currentVersion &&
    Date.parse(writtenAt) >= Date.parse(since) &&
    !(isLeak && isOldLive)
  );
}

export type OneRequest = Pick<PathRotation, 'path' | 'target' | 'properties'> &
  Pick<ManyRequest, 'isLeak' | 'reason' | 'location'>;

/** Its values exist, so none of them is the first one of something that waits for an approval. */
export function planOne(
  context: PlanContext,
  { path, target, properties, isLeak, reason, location }: OneRequest,
): Promise<RotateState> {
  const secret = { ...context.secrets.find(target, 'rotate', properties), paths: [path] };
  const assertApproved = async (): Promise<void> => {
    throw new ChatelaineError({
      code: 'no-such-property',
      doing: `rotating ${target}`,
      wrong: `Vault no longer has all of ${properties.join(', ')}`,
      state: 'Nothing changed.',
      next: say`See what it has with ${suggest(`/secret status ${target}`)}.`,
    });
  };
  return planRotation(
    { ...context, assertApproved },
    // What mounts a value may have read the old one at its start.
    { secret, properties, recipeOptions: {}, mode: isLeak ? 'all' : 'needed', reason, location },
  );
}

/** If apps have it and another user can take its turn, they go over to that one first. */
export async function planOneRole(
  context: PlanContext,
  { role, target, isLeak, reason }: PlannedRole & Pick<ManyRequest, 'isLeak' | 'reason'>,
): Promise<StaticRoleState | DualLoginState> {
  // The right to rotate is that to the role, whatever else the secret has.
  const secret = context.secrets.find(target, 'read');
  const request = { secret, mode: isLeak ? 'all' : 'needed', reason } as const;
  const turn = await readActiveLogin(context, secret.target);
  return turn !== undefined && credentialsPath(turn.active.role) === credentialsPath(role)
    ? planSwitch(context, { ...request, isUndo: false })
    : planRoleRotation(context, { ...request, role });
}

/** Whether Vault has set one since, and everything runs with that. */
export async function isPasswordReplaced(
  { vault, secretSync, secrets, call }: Pick<PlanContext, 'vault' | 'secretSync' | 'secrets' | 'call'>,
  role: StaticRole,
  since: string,
): Promise<boolean> {
  const { lastRotation } = await vault.staticRole(role, call);
  if (Date.parse(lastRotation) < Date.parse(since)) return false;
  const readers = secretSync.readersOfRole(role);
  const inTurn = readers.find(({ dualLogin }) => dualLogin !== undefined);
  const turn = inTurn && (await readActiveLogin({ vault, call }, inTurn));
  if (turn !== undefined && !isTurnProven(turn)) return false;
  if (turn !== undefined && credentialsPath(turn.idle.role) === credentialsPath(role)) return true;
  const newest = newestPassword(role, lastRotation, turn);
  return (
    readers.every((reader) => hasRead(reader, newest)) &&
    secrets
      .consumersOf(readers)
      .every((each) => !isBehind(each, newest, 'no') && !isBehind(each, newest, 'unknown'))
  );
}

export function isoTime(at: string | number): string {
  return new Date(at).toISOString();
}
