/** Sends the payloads of `chatelaine write` to Vault, and leaves their receipts. */

import type { LineWrite, WriteLine } from '../../changes/entry/line.ts';
import { amendError, isKnownError } from '../../core/errors.ts';
import type { SecretValue } from '../../core/secret-value.ts';
import { receiptPatch } from '../../keys/metadata/receipts.ts';
import { patchCustomMetadata, readVersion, sendVersion, type Target } from '../../worker/versions.ts';
import { describeWritten, type WrittenPath } from './cards.ts';
import { versionMoved } from './check.ts';
import { askAgain, refusal } from './errors.ts';
import { type Payload, withChanges } from './payloads.ts';
import type { OwnVault } from './vault.ts';

/** An error names the paths that were written before it. */
export async function sendPayloads(
  vault: OwnVault,
  line: WriteLine,
  payloads: readonly Payload[],
): Promise<readonly WrittenPath[]> {
  const written: WrittenPath[] = [];
  for (const payload of payloads) {
    try {
      // Ctrl-C must not come between a write and its receipt, or between two paths of one app.
      written.push(await send({ ...vault, signal: new AbortController().signal }, line, payload));
    } catch (error) {
      if (!isKnownError(error)) throw error;
      const where = `${line.mount}/${payload.write.path}`;
      const own = error.outcomeUnknown
        ? `${where} may or may not have been written.`
        : `Nothing was written to ${where}.`;
      const state = [...written.map((each) => `${describeWritten(each)}.`), own].join(' ');
      const next = 'Check Chatelaine’s message. Running the line again is safe, because it only works once.';
      throw amendError(error, { state, ...(error.outcomeUnknown && { next }) });
    }
  }
  return written;
}

async function send(vault: OwnVault, line: WriteLine, { write, keys, data }: Payload): Promise<WrittenPath> {
  const { mount, request, isRepair } = line;
  const where = `${mount}/${write.path}`;
  const target = { mount, path: write.path, current: write.after };
  let result = await (write.after === 0
    ? sendVersion(vault, target, data, 'POST')
    : patch(vault, target, write, data));
  // A deleted version can't be patched, and has no other keys to keep.
  if (result === 'missing' && isRepair) result = await sendVersion(vault, target, data, 'POST');
  if (result === 'conflict') throw versionMoved(where, write.after);
  if (result === 'missing')
    throw refusal(`${where} or its newest version doesn’t exist`, askAgain, 'vault-missing');
  const hasReceipt =
    request === undefined
      ? undefined
      : await patchCustomMetadata(vault, target, receiptPatch(result, request, keys)).then(
          () => true,
          () => false,
        );
  return { where, version: result.version, keys, hasReceipt };
}

/** Like `vault kv patch`, this reads the version and writes it back if the token may update, but not patch. */
async function patch(
  vault: OwnVault,
  target: Target,
  write: LineWrite,
  data: SecretValue,
): ReturnType<typeof sendVersion> {
  try {
    return await sendVersion(vault, target, data, 'PATCH');
  } catch (error) {
    if (!isKnownError(error, 'vault-denied') || write.keys.some(({ isNested }) => isNested)) throw error;
    const old = await readVersion(vault, target, write.after);
    return old === undefined ? 'missing' : sendVersion(vault, target, withChanges(old.data, data), 'POST');
  }
}
