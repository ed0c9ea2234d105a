/** Sends the payloads of `chatelaine write` to Vault, and leaves their receipts. */

import type { WriteLine } from '../../changes/entry/line.ts';
import { amendError, isKnownError } from '../../core/errors.ts';
import { receiptPatch } from '../../keys/metadata/receipts.ts';
import { patchCustomMetadata, sendVersion } from '../../worker/versions.ts';
import { describeWritten, type WrittenPath } from './cards.ts';
import { versionMoved } from './check.ts';
import { askAgain, refusal } from './errors.ts';
import type { Payload } from './payloads.ts';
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
  let result = await sendVersion(vault, target, data, write.after === 0 ? 'POST' : 'PATCH');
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
