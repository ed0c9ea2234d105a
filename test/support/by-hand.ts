/** Lets a test that writes a version by itself tell the waiting request that the version is its own. */

import type { World } from '../../playground/world.ts';
import { receiptPatch } from '../../src/keys/metadata/receipts.ts';
import type { Harness } from './harness.ts';
import { untilPasses } from './until.ts';

const waitingRequest = /(?<=secret set --answer )\w+(?=-cancel)/g;

function lastMatch(shown: unknown, pattern: RegExp): string {
  const found = JSON.stringify(shown).match(pattern)?.at(-1);
  if (found === undefined) throw new Error(`no message matches ${pattern}`);
  return found;
}

/** Gives the path's newest version a receipt for all its keys, by default for the last request that waits. */
export function leaveReceipt(
  { vault: { store }, messages }: Pick<Harness, 'vault' | 'messages'>,
  path: string,
  request = lastMatch(messages, waitingRequest),
): void {
  const { current: version, versions } = store.entry(path);
  const { at, data } = versions.get(version);
  const patch = receiptPatch(
    { version, createdTime: new Date(at).toISOString() },
    request,
    Object.keys(data),
  );
  store.annotate(path, 'somebody', false, (entry) => {
    entry.custom = { ...entry.custom, ...patch };
  });
}

/** Like `leaveReceipt`, for the playground's mock servers. */
export async function leaveReceiptInWorld(
  { vault, slack }: Pick<World, 'vault' | 'slack'>,
  path: string,
  id?: string,
) {
  const url = `${vault.url}/v1/kv/metadata/${path}`;
  const headers = { 'x-vault-token': vault.rootToken, 'content-type': 'application/merge-patch+json' };
  const { current_version: version, versions } = (await (await fetch(url, { headers })).json()).data;
  const request = id ?? (await untilPasses(() => lastMatch(slack.history, waitingRequest)));
  const written = { version, createdTime: versions[version].created_time };
  const patch = receiptPatch(written, request, Object.keys(vault.read(path).data));
  await fetch(url, { method: 'PATCH', headers, body: JSON.stringify({ custom_metadata: patch }) });
}

/** Skips the wait for a receipt, and answers the question with Yes. */
export async function confirmVersion({ slack }: Pick<World, 'slack'>, user: string, channel: string) {
  const request = await untilPasses(() => lastMatch(slack.history, waitingRequest), 60_000);
  const answer = (word: string) =>
    slack.say({ user, channel, text: `/secret set --answer ${request}-${word}` });
  await answer('written');
  await answer(
    await untilPasses(() => lastMatch(slack.history, RegExp(`(?<=${request}-)yes-\\w+`, 'g')), 60_000),
  );
}
