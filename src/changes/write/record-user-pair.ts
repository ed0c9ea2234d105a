/** Writes changes to the state of a user pair to Vault metadata. */

import { isInterruption } from '../../core/async/interruption.ts';
import { retryWhileUnavailable } from '../../core/async/retry.ts';
import { describeUnknown } from '../../core/errors.ts';
import type { VaultPath } from '../../core/names/names.ts';
import { assertPermitted, type Permit } from '../../core/permit.ts';
import { activeUserField } from '../../core/ports/secret-sync.ts';
import type { StaticRole } from '../../core/ports/vault.ts';
import type { StepContext } from '../../engine/operation.ts';
import { updateHistory } from '../../keys/metadata/update.ts';
import { changingUserPatch, type SwitchRecord, switchRecordPatch } from '../../keys/metadata/user-pairs.ts';

export interface RecordedSwitch extends Pick<SwitchRecord, 'key' | 'operation'> {
  readonly path: VaultPath;
  readonly role: StaticRole;
}

export type RecordContext = Pick<StepContext<never>, 'vault' | 'clock' | 'call' | 'log'>;

/** How long Vault may be unavailable. */
export const vaultTimeoutMs = 60_000;

/**
 * With a permit, makes this login the active one from the next sync on. Otherwise, records that every app uses it.
 * Safe to repeat.
 */
export async function recordSwitch(
  { vault, clock, call }: RecordContext,
  { path, role, key, operation }: RecordedSwitch,
  permit?: Permit,
): Promise<void> {
  const isSwitch = permit !== undefined;
  if (isSwitch) assertPermitted(permit, `switch ${path}`);
  const write = async (): Promise<void> => {
    const { lastRotation } = await vault.staticRole(role, call);
    const at = new Date(clock.now()).toISOString();
    const record = switchRecordPatch({ key, operation, at, lastRotation, isProven: !isSwitch });
    await updateHistory({ vault, call }, path, {
      ...(isSwitch ? { [activeUserField]: key } : {}),
      ...record,
    });
  };
  await retryWhileUnavailable(clock, call, write, { timeoutMs: vaultTimeoutMs });
}

/**
 * Records that every app uses this login. A failure is only logged, because it is safe: without the record, the next
 * rotation asks the user to run a sync first.
 */
export async function recordVerifiedSwitch(context: RecordContext, login: RecordedSwitch): Promise<void> {
  try {
    await recordSwitch(context, login);
  } catch (error) {
    if (isInterruption(error, context.call)) throw error;
    const { path, operation } = login;
    context.log.warn({ operation, path, reason: describeUnknown(error) }, 'login not recorded');
  }
}

/**
 * Records in the path's metadata that the password of `role` is changing, or clears that record if `role` is
 * undefined. Threat: OpenBao 2.4 was seen to lose the new password mid-rotation and return the previous, invalid one.
 * Apps must not switch back to that login.
 */
export async function recordChangingRole(
  { vault, clock, call }: Omit<RecordContext, 'log'>,
  path: VaultPath,
  role: StaticRole | undefined,
): Promise<void> {
  const write = () => updateHistory({ vault, call }, path, changingUserPatch(role?.name ?? null));
  await retryWhileUnavailable(clock, call, write, { timeoutMs: vaultTimeoutMs });
}
