/** Limits what the CLI does with a person's own Vault token. */

import { ChatelaineError } from '../../core/errors.ts';
import type { RequestAsBot } from './bot-client.ts';
import { raftPath } from './raft.ts';

/**
 * Sends only GET requests for metadata, key names and settings. Threat: a person's token can usually read values and
 * write, which the bot's policy forbids.
 */
export function readOnlyRequests(send: RequestAsBot, mounts: readonly string[]): RequestAsBot {
  return async (info, request, call) => {
    const { activity } = info;
    const state = 'Nothing was changed.';
    if (request.method !== 'GET' || !isHarmless(request.path, mounts))
      throw new ChatelaineError({
        code: 'not-permitted',
        activity,
        problem: 'without a configuration file, Chatelaine changes nothing and reads no value',
        state,
        next: 'To install the bot, run `chatelaine init`.',
      });
    const response = await send(info, request, call);
    if (response.status !== 403) return response;
    throw new ChatelaineError({
      code: 'vault-denied',
      activity,
      problem: `your Vault token doesn’t have ${info.capability} access to ${info.path}`,
      state,
      next: 'Use a token that can read the metadata and subkeys of the KV mount.',
      status: 403,
    });
  };
}

/** A database mount comes from the cluster, so it may pose as a path inside a KV mount: `kv/data`. */
function isHarmless(path: string, kvMounts: readonly string[]): boolean {
  const kv = kvMounts.find((mount) => path.startsWith(`${mount}/`));
  if (kv !== undefined) return /^(?:metadata(?:[/?]|$)|subkeys\/|config$)/.test(path.slice(kv.length + 1));
  if (path === raftPath) return true;
  return /\/(?:static-)?roles\/[^/]+$/.test(path) && !/\/(?:data|creds|static-creds)\//.test(path);
}
