/** Reads the settings of a KV mount. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import { reuseRead } from '../../../core/async/shared-reads.ts';
import { isKnownError } from '../../../core/errors.ts';
import type { VaultPath } from '../../../core/names/names.ts';
import { parseResponse, queryInfo } from './errors.ts';
import { getVersionedMetadata, type Kv } from './read.ts';
import { apiPath } from './request.ts';

const Config = z.object({
  data: z.object({ max_versions: z.int().min(0), metadata_cas_required: z.boolean().catch(false) }),
});

type MountConfig = z.infer<typeof Config>['data'];

/** The mount's `max_versions`, or undefined if it can't be read. It isn't cached, because a stale limit could lose a version. */
export async function getMountLimit(kv: Kv, call: Call): Promise<number | undefined> {
  return (await reuseRead(call, [kv, 'config'], (own) => readConfig(kv, own)))?.max_versions;
}

/** Implements `Vault.mayRequireMetadataCas`. */
export async function mayRequireMetadataCas(kv: Kv, path: VaultPath, call: Call): Promise<boolean> {
  const { cas, isCasRequired } = await getVersionedMetadata(kv, path, call);
  if (cas === undefined) return false;
  return isCasRequired || ((await readConfig(kv, call))?.metadata_cas_required ?? true);
}

async function readConfig({ mount, send }: Kv, call: Call): Promise<MountConfig | undefined> {
  const path = `${mount}/config`;
  const info = queryInfo('read', path, `reading ${path}`);
  try {
    return parseResponse(info, Config, await send(info, { method: 'GET', path: apiPath(path) }, call)).data;
  } catch (error) {
    call.signal.throwIfAborted();
    // The bot's policy may not allow this request.
    if (isKnownError(error)) return undefined;
    throw error;
  }
}
