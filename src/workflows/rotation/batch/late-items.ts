/** Applies the rule for late requests (../late-request.ts) to each item of a batch. */

import { commandExample } from '../../../core/cards/message.ts';
import type { SecretMetadata } from '../../../core/ports/vault.ts';
import type { RequestContext } from '../../../engine/operation.ts';
import { dateOfKey } from '../../../keys/metadata/dates.ts';
import { isAfterArrival } from '../late-request.ts';
import { isPasswordReplaced, isReplaced, isWrittenSince } from './item.ts';
import type { PathRotation, PlannedManualStep, RoleRotation } from './state.ts';

/** Returns what is left to do if every key got its value after the request arrived, and otherwise undefined. */
export function planLateKeys(
  context: RequestContext,
  metadata: SecretMetadata,
  item: Pick<PathRotation, 'path' | 'target' | 'properties'>,
  isLeak: boolean,
): readonly PlannedManualStep[] | undefined {
  if (context.askedAt === undefined || item.properties.length === 0) return undefined;
  const since = new Date(context.askedAt).toISOString();
  const isLate = item.properties.every((key) => {
    const date = dateOfKey(metadata, key);
    return date?.by !== undefined && isAfterArrival(context, Date.parse(date.last));
  });
  if (!isLate || !isWrittenSince(metadata, since)) return undefined;
  return leaveAlone(context, item.target, isReplaced(context, metadata, item, { since, isLeak }));
}

/** Like `planLateKeys`, for a static role's password. */
export async function planLateRole(
  context: RequestContext,
  { role, target }: Pick<RoleRotation, 'role' | 'target'>,
): Promise<readonly PlannedManualStep[] | undefined> {
  const { askedAt, vault, call } = context;
  if (askedAt === undefined) return undefined;
  if (!isAfterArrival(context, Date.parse((await vault.staticRole(role, call)).lastRotation)))
    return undefined;
  return leaveAlone(
    context,
    target,
    await isPasswordReplaced(context, role, new Date(askedAt).toISOString()),
  );
}

function leaveAlone(
  { addNote }: RequestContext,
  target: string,
  isFinished: boolean,
): readonly PlannedManualStep[] {
  addNote?.('replaced-since-asked', target);
  const next = `It already has a new value. To see what is left to do, run ${commandExample('secret status', { target })}.`;
  return isFinished ? [] : [{ cause: 'replaced', what: target, next }];
}
