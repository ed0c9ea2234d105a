/** Reads how many versions a KV mount keeps. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import { isKnownError } from '../../../core/errors.ts';
import { parseResponse, queryInfo } from './errors.ts';
import type { Kv } from './read.ts';
import { apiPath } from './request.ts';

const Config = z.object({ data: z.object({ max_versions: z.int().min(0) }) });

/** A bulk rotation asks once for each path. */
const cacheMs = 5_000;

/** Implements `Vault.mountMaxVersions`. */
export function mountMaxVersionsReader(kv: Kv): (call: Call) => Promise<number | undefined> {
  let known: { readonly limit: number | undefined; readonly at: number } | undefined;
  return async (call) => {
    if (known === undefined || kv.clock.monotonic() - known.at >= cacheMs)
      known = { limit: await readLimit(kv, call), at: kv.clock.monotonic() };
    return known.limit;
  };
}

async function readLimit({ mount, send }: Kv, call: Call): Promise<number | undefined> {
  const path = `${mount}/config`;
  const info = queryInfo('read', path, `reading ${path}`);
  try {
    return parseResponse(info, Config, await send(info, { method: 'GET', path: apiPath(path) }, call)).data
      .max_versions;
  } catch (error) {
    call.signal.throwIfAborted();
    // The policy of an earlier release doesn't allow this request.
    if (isKnownError(error)) return undefined;
    throw error;
  }
}
