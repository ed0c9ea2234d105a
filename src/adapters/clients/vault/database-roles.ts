/** Reads the role definitions of Vault's database secrets engine. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import type {
  DynamicRole,
  DynamicRoleStatus,
  StaticRole,
  StaticRoleStatus,
} from '../../../core/ports/vault.ts';
import { oneLine } from '../../../core/sanitize.ts';
import type { RequestAsBot } from './bot-client.ts';
import { missingError, parseResponse, queryInfo } from './errors.ts';
import { type Kv, sendAndReadClock } from './read.ts';
import { apiPath } from './request.ts';

const StaticRoleResponse = z.object({
  data: z.object({
    username: z.string(),
    db_name: z.string().optional(),
    last_vault_rotation: z.string(),
    rotation_period: z.number().optional(),
  }),
});

/** Reads a static role of the database engine. The password is under `static-creds`, which the bot can't read. */
export async function readStaticRole(kv: Kv, role: StaticRole, call: Call): Promise<StaticRoleStatus> {
  const send: RequestAsBot = async (...args) => (await sendAndReadClock(kv, () => kv.send(...args))).response;
  const { data } = await readRole(send, StaticRoleResponse, { role, kind: 'static-roles' }, call);
  return {
    user: oneLine(data.username, 128),
    ...(data.db_name === undefined ? {} : { connection: oneLine(data.db_name, 128) }),
    lastRotation: oneLine(data.last_vault_rotation, 64),
    ...(kv.clockLagMs !== undefined && { clockLagMs: kv.clockLagMs }),
    ...(data.rotation_period === undefined ? {} : { periodMs: data.rotation_period * 1000 }),
  };
}

const DynamicRoleResponse = z.object({ data: z.object({ default_ttl: z.number() }) });

/** Reads a dynamic role of the database engine. Credentials are issued under `creds`, which the bot can't read. */
export async function readDynamicRole(
  send: RequestAsBot,
  role: DynamicRole,
  call: Call,
): Promise<DynamicRoleStatus> {
  const { data } = await readRole(send, DynamicRoleResponse, { role, kind: 'roles' }, call);
  return data.default_ttl > 0 ? { longestMs: data.default_ttl * 1000 } : {};
}

interface RoleReference {
  readonly role: StaticRole | DynamicRole;
  readonly kind: 'static-roles' | 'roles';
}

async function readRole<Schema extends z.ZodType>(
  send: RequestAsBot,
  schema: Schema,
  { role, kind }: RoleReference,
  call: Call,
): Promise<z.infer<Schema>> {
  const path = `${role.mount}/${kind}/${role.name}`;
  const info = queryInfo('read', path, `reading the Vault role ${role.name}`);
  const response = await send(info, { method: 'GET', path: apiPath(path) }, call);
  if (response.status === 404) throw missingError(info, path);
  return parseResponse(info, schema, response);
}
