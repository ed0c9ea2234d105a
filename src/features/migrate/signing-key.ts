/**
 * Checks that the configured key is the running bot's own. The bot would ignore records signed with any other key, and
 * their originals would be gone by then.
 */

import type { Call } from '../../core/async/call.ts';
import { type ChatelaineError, errorBeforeChange } from '../../core/errors.ts';
import type { Lease } from '../../core/ports/leases.ts';
import { RecordStore, type RecordStoreOptions } from '../../engine/records/records.ts';
import { beforeRestore } from '../../engine/records/signed-lease.ts';
import { signatureAnnotation } from './old-leases.ts';

export const runInBotPod =
  'Run this command in a bot pod, where the key is mounted. See docs/upgrading.md#migrating-old-records for instructions.';

/**
 * Throws config-invalid unless the configured key is the bot's own. The bot signs each record with its own key first,
 * then with the terminal key and the agent key. So the configured key is accepted only if it made the first signature
 * of some existing record, and no later signature of any record.
 */
export async function assertBotKey(options: RecordStoreOptions, call: Call): Promise<void> {
  const keys = { bot: options.keys.bot, terminal: [], agent: [] };
  const store = new RecordStore({ ...options, keys });
  const signed = (await store.listAll(call)).filter((lease) => signaturesOf(lease).length > 0);
  const verifies = (lease: Lease, signatures: readonly string[]): boolean => {
    const annotations = { ...lease.annotations, [signatureAnnotation]: signatures.join(' ') };
    return [lease, beforeRestore(lease) ?? lease].some((each) => store.isSigned({ ...each, annotations }));
  };
  if (signed.some((lease) => verifies(lease, signaturesOf(lease).slice(1))))
    throw wrongKey(
      'signing.keys contains a key for the CLI or for coding agents, instead of the bot’s own key',
      runInBotPod,
    );
  if (signed.some((lease) => verifies(lease, signaturesOf(lease).slice(0, 1)))) return;
  throw wrongKey(
    'can’t confirm that signing.keys contains the bot’s key, because no existing record is signed with it',
    `${runInBotPod} If you already ran it there, open Chatelaine’s Home tab in Slack, which makes the bot sign a record. Then try again.`,
  );
}

function signaturesOf({ annotations }: Lease): readonly string[] {
  return annotations[signatureAnnotation]?.split(' ') ?? [];
}

export function wrongKey(problem: string, next: string): ChatelaineError {
  return errorBeforeChange({ code: 'config-invalid', activity: 'checking the signing key', problem, next });
}
