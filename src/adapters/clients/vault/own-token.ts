/** Limits what the CLI does with a person's own Vault token. */

import type { Call } from '../../../core/async/call.ts';
import { ChatelaineError } from '../../../core/errors.ts';
import type { RequestAsBot } from './bot-client.ts';
import { parseResponse } from './errors.ts';
import { raftPath } from './raft.ts';
import type { ApiRequest } from './request.ts';
import { CapabilitiesSelf } from './schemas.ts';

const capabilitiesPath = 'sys/capabilities-self';

/**
 * Sends only GET requests for metadata, key names and settings. Threat: a person's token can usually read values and
 * write, which the bot's policy forbids.
 *
 * With `mayWrite`, it also sends the bot's writes to the KV mounts, while that returns true.
 */
export function readOnlyRequests(
  send: RequestAsBot,
  mounts: readonly string[],
  mayWrite?: () => boolean,
): RequestAsBot {
  return async (info, request, call) => {
    const { activity } = info;
    const state = 'Nothing was changed.';
    if (!isAllowed(request, mounts, mayWrite))
      throw new ChatelaineError({
        code: 'not-permitted',
        activity,
        problem: `without a configuration file, Chatelaine ${mayWrite ? 'only makes the KV writes of a confirmed plan,' : 'changes nothing'} and reads no value`,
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
      next:
        request.method === 'GET'
          ? 'Use a token that can read the metadata and subkeys of the KV mount.'
          : 'Log in with a token that has it.',
      status: 403,
    });
  };
}

function isAllowed(
  { method, path }: ApiRequest,
  mounts: readonly string[],
  mayWrite: (() => boolean) | undefined,
): boolean {
  if (method === 'GET') return isHarmless(path, mounts);
  if (mayWrite === undefined) return false;
  if (path === capabilitiesPath) return true;
  const areas = method === 'PATCH' ? ['data', 'metadata'] : ['data', 'delete'];
  return mounts.some((mount) => areas.some((area) => path.startsWith(`${mount}/${area}/`))) && mayWrite();
}

/** A database mount comes from the cluster, so it may pose as a path inside a KV mount: `kv/data`. */
function isHarmless(path: string, kvMounts: readonly string[]): boolean {
  const kv = kvMounts.find((mount) => path.startsWith(`${mount}/`));
  if (kv !== undefined) return /^(?:metadata(?:[/?]|$)|subkeys\/|config$)/.test(path.slice(kv.length + 1));
  if (path === raftPath) return true;
  return /\/(?:static-)?roles\/[^/]+$/.test(path) && !/\/(?:data|creds|static-creds)\//.test(path);
}

/** Returns the token's capabilities on a path as it appears in policies, such as `read`, `deny` or `root`. */
export async function fetchCapabilities(
  send: RequestAsBot,
  path: string,
  call: Call,
): Promise<readonly string[]> {
  const info = {
    activity: 'checking your Vault permissions',
    path: capabilitiesPath,
    capability: 'update',
    writes: false,
    isRepeatable: true,
  } as const;
  const response = await send(
    info,
    { method: 'POST', path: capabilitiesPath, json: { paths: [path] } },
    call,
  );
  return parseResponse(info, CapabilitiesSelf, response).data[path] ?? [];
}
