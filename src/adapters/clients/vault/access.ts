/**
 * Looks up the AppRole logins that give people temporary access to credentials.
 *
 * The bot can only observe them. A login needs both a role ID and a secret ID (ticket), and the bot's policy lets it
 * neither read role IDs nor register secret IDs.
 */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import type { RoleName } from '../../../core/names/names.ts';
import type { AccessRole, AccessTerms } from '../../../core/ports/vault.ts';
import type { HttpResponse } from '../http.ts';
import type { RequestAsBot } from './bot-client.ts';
import { missingError, parseResponse, type RequestInfo } from './errors.ts';
import { apiPath } from './request.ts';
import { ErrorBody, Keys } from './schemas.ts';

const Terms = z.object({
  data: z.object({ token_max_ttl: z.number().nonnegative(), secret_id_num_uses: z.int().nonnegative() }),
});

/**
 * Reads the limits of a person's AppRole: the maximum token lifetime, and whether a secret ID is single-use. Throws
 * vault-missing. Safe to repeat.
 */
export async function getAccessTerms(
  send: RequestAsBot,
  { person, ...role }: AccessRole & { readonly person: RoleName },
  call: Call,
): Promise<AccessTerms> {
  const path = `${authMountOf(role)}/role/${person}`;
  const info = describeLookup(path, 'read', `checking ${person}’s access to Vault`);
  const response = await send(info, { method: 'GET', path: apiPath(path) }, call);
  if (response.status === 404) throw missingError(info, path);
  const { token_max_ttl: seconds, secret_id_num_uses: uses } = parseResponse(info, Terms, response).data;
  return { maxMs: seconds === 0 ? undefined : seconds * 1000, isOnce: uses === 1 };
}

/** A timestamp, reduced from Vault's nanosecond precision to milliseconds. */
const Time = z
  .string()
  .refine((text) => !Number.isNaN(Date.parse(text)))
  .transform((text) => new Date(text).toISOString());

const Ticket = z.object({ data: z.object({ expiration_time: Time }) });

/** Returns when a secret ID (ticket) expires, or undefined if it isn't registered. Safe to repeat. */
export async function getAccessTicket(
  send: RequestAsBot,
  { person, ticket, ...role }: AccessRole & { readonly person: RoleName; readonly ticket: string },
  call: Call,
): Promise<string | undefined> {
  const path = `${authMountOf(role)}/role/${person}/secret-id/lookup`;
  const info = describeLookup(path, 'update', `checking whether access for ${person} was approved`);
  const response = await send(
    info,
    { method: 'POST', path: apiPath(path), json: { secret_id: ticket } },
    call,
  );
  if (response.status === 204) return undefined;
  return parseResponse(info, Ticket, response).data.expiration_time;
}

/** Lists the leases of the active logins for an access role. Safe to repeat. */
export async function listAccessLogins(
  send: RequestAsBot,
  role: AccessRole,
  call: Call,
): Promise<readonly string[]> {
  const path = `sys/leases/lookup/${authMountOf(role)}/login`;
  const info = describeLookup(path, 'list', `listing active logins for ${role.mount}/${role.name}`);
  const response = await send(info, { method: 'GET', path: `${apiPath(path)}?list=true` }, call);
  return response.status === 404 ? [] : parseResponse(info, Keys, response).data.keys;
}

const Lease = z.object({ data: z.object({ expire_time: Time }) });

/** Returns when a login's lease expires, or undefined if it has already ended. Safe to repeat. */
export async function getAccessEnd(
  send: RequestAsBot,
  { login, ...role }: AccessRole & { readonly login: string },
  call: Call,
): Promise<string | undefined> {
  const path = 'sys/leases/lookup';
  const info = describeLookup(path, 'update', `checking when access to ${role.mount}/${role.name} expires`);
  const json = { lease_id: `${authMountOf(role)}/login/${login}` };
  const response = await send(info, { method: 'POST', path, json }, call);
  if (hasEnded(response)) return undefined;
  return parseResponse(info, Lease, response).data.expire_time;
}

function hasEnded({ status, body }: HttpResponse): boolean {
  const errors = ErrorBody.safeParse(body).data?.errors ?? [];
  return status === 400 && errors.includes('invalid lease');
}

function authMountOf({ mount, name }: AccessRole): string {
  return `auth/lease/${mount}/${name}`;
}

function describeLookup(path: string, capability: RequestInfo['capability'], activity: string): RequestInfo {
  return { activity, path, capability, writes: false, isRepeatable: true };
}
