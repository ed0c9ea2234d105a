/** Reads the metadata and key names of KV v2 secrets, never their values. */

import { z } from 'zod';
import type { Call, Clock } from '../../core/call.ts';
import { PropertyName, type RoleName, type VaultMount, VaultPath } from '../../core/names.ts';
import { oneLine } from '../../core/text.ts';
import type {
  AccessRole,
  AccessTerms,
  DynamicRole,
  DynamicRoleStatus,
  KeyPath,
  SecretMetadata,
  SecretVersion,
  StaticRole,
  StaticRoleStatus,
} from '../../ports/vault.ts';
import type { Answer } from '../http.ts';
import {
  type Attempt,
  answerFault,
  apiPath,
  deletedFault,
  GoneVersion,
  Keys,
  type KvArea,
  Metadata,
  missingFault,
  policyPath,
  Refusal,
  Subkeys,
  unexpectedAnswer,
} from './request.ts';
import type { RequestAsBot } from './session.ts';
import { serverTime, versionState } from './version-state.ts';

/** A KV v2 mount, with the function that sends requests to it. */
export interface Kv {
  readonly mount: VaultMount;
  readonly ask: RequestAsBot;
  readonly clock: Clock;
}

/** Throws vault-missing. Safe to repeat. */
export async function getMetadata(kv: Kv, path: VaultPath, call: Call): Promise<SecretMetadata> {
  const attempt = describeAttempt(kv, 'metadata', path, {
    doing: `reading the versions of ${kv.mount}/${path}`,
  });
  const answer = await kv.ask(attempt, { method: 'GET', path: apiPath(kv.mount, 'metadata', path) }, call);
  if (answer.status === 404) throw missingFault(attempt, `${kv.mount}/${path}`);
  return readMetadata(parseAnswer(attempt, Metadata, answer).data, serverTime(answer, kv.clock));
}

/** Describes a KV request for error messages. It is a read unless the caller overrides that. */
export function describeAttempt(
  kv: Kv,
  area: KvArea,
  path: VaultPath | '',
  what: Pick<Attempt, 'doing'> & Partial<Attempt>,
): Attempt {
  return { path: policyPath(kv.mount, area, path), capability: 'read', writes: false, ...what };
}

function readMetadata(data: Metadata['data'], now: number): SecretMetadata {
  const versions = Object.entries(data.versions)
    .map(
      ([number, facts]): SecretVersion => ({
        version: Number(number),
        createdTime: facts.created_time,
        ...versionState(facts, now),
      }),
    )
    .toSorted((a, b) => a.version - b.version);
  return {
    currentVersion: data.current_version,
    oldestVersion: versions[0]?.version ?? 0,
    ...versionLimit(data, versions.length),
    casRequired: data.cas_required,
    updatedTime: data.updated_time,
    versions,
    custom: data.custom_metadata ?? {},
  };
}

/** The number of versions that KV v2 keeps if neither the path nor the mount sets a limit. */
const defaultMaxVersions = 10;

/**
 * Estimates how many versions Vault keeps. The real limit is the larger of the path's and the mount's settings
 * (observed on OpenBao 2.4.0), but the bot may not be allowed to read the mount's. If versions have already been
 * dropped, the number that remain is the exact limit. Otherwise the estimate is the path's setting or the default,
 * and at least the number of existing versions.
 */
function versionLimit(
  data: Metadata['data'],
  existing: number,
): Pick<SecretMetadata, 'maxVersions' | 'maxVersionsIs'> {
  if (data.oldest_version > 1) {
    const left = data.current_version - data.oldest_version + 1;
    return { maxVersions: Math.max(1, left), maxVersionsIs: 'exact' };
  }
  return {
    maxVersions: Math.max(data.max_versions || defaultMaxVersions, existing),
    maxVersionsIs: data.max_versions > 0 || existing > defaultMaxVersions ? 'minimum' : 'default',
  };
}

/** Returns the validated body of a 200 response. Throws the matching error for any other response. */
export function parseAnswer<Schema extends z.ZodType>(
  attempt: Attempt,
  schema: Schema,
  answer: Answer,
): z.infer<Schema> {
  if (answer.status !== 200) throw answerFault(attempt, answer);
  const parsed = schema.safeParse(answer.body);
  // Discard zod's error, because it quotes the response.
  if (!parsed.success) throw unexpectedAnswer(attempt, answer);
  return parsed.data;
}

/** Throws vault-missing, vault-deleted. Safe to repeat. */
export async function getProperties(kv: Kv, path: VaultPath, call: Call): Promise<readonly PropertyName[]> {
  const attempt = describeAttempt(kv, 'subkeys', path, {
    doing: `reading the property names of ${kv.mount}/${path}`,
  });
  // List only the top level. A nested object counts as one key, and the names inside it may themselves be sensitive.
  const url = `${apiPath(kv.mount, 'subkeys', path)}?depth=1`;
  const answer = await kv.ask(attempt, { method: 'GET', path: url }, call);
  if (answer.status === 404) throw notFoundFault(attempt, `${kv.mount}/${path}`, answer);
  return Object.keys(parseAnswer(attempt, Subkeys, answer).data.subkeys)
    .flatMap((name) => PropertyName.safeParse(name).data ?? [])
    .toSorted();
}

/** Throws vault-missing, vault-deleted. Safe to repeat. */
export async function getVersionKeys(
  kv: Kv,
  path: VaultPath,
  version: number | 'current',
  call: Call,
): Promise<readonly KeyPath[]> {
  const attempt = describeAttempt(kv, 'subkeys', path, {
    doing: `listing the keys in ${version === 'current' ? '' : `v${version} of `}${kv.mount}/${path}`,
  });
  const url = `${apiPath(kv.mount, 'subkeys', path)}${version === 'current' ? '' : `?version=${version}`}`;
  const answer = await kv.ask(attempt, { method: 'GET', path: url }, call);
  if (answer.status === 404) throw notFoundFault(attempt, `${kv.mount}/${path}`, answer);
  return keyPaths(parseAnswer(attempt, Subkeys, answer).data.subkeys);
}

/** Flattens nested objects into the paths of their values. */
export function keyPaths(data: object): readonly KeyPath[] {
  return Object.entries(data).flatMap(([name, value]: [string, unknown]) => {
    const nested = typeof value === 'object' && value !== null ? keyPaths(value) : [];
    return nested.length === 0 ? [[name]] : nested.map((rest) => [name, ...rest]);
  });
}

/**
 * Creates the error for a 404 from KV v2. The body names the deleted version, or is empty if the path never had one.
 */
export function notFoundFault(attempt: Attempt, where: string, answer: Answer): Error {
  const gone = GoneVersion.safeParse(answer.body);
  if (!gone.success) return missingFault(attempt, where);
  const { data } = gone.data;
  return deletedFault(attempt, where, 'metadata' in data ? data.metadata : data);
}

/** Lists the names directly under a prefix, sorted. Returns an empty list if there are none. Safe to repeat. */
export async function listNames(kv: Kv, prefix: VaultPath | '', call: Call): Promise<readonly string[]> {
  const attempt = describeAttempt(kv, 'metadata', prefix, {
    doing: `listing ${prefix === '' ? kv.mount : `${kv.mount}/${prefix}`}`,
    capability: 'list',
  });
  // Use GET, because some proxies block Vault's custom LIST method.
  const url = `${apiPath(kv.mount, 'metadata', prefix)}?list=true`;
  const answer = await kv.ask(attempt, { method: 'GET', path: url }, call);
  if (answer.status === 404) return [];
  return parseAnswer(attempt, Keys, answer)
    .data.keys.filter((key) => VaultPath.safeParse(key.replace(/\/$/, '')).success)
    .toSorted();
}

const RoleFacts = z.object({
  data: z.object({
    username: z.string(),
    last_vault_rotation: z.string(),
    rotation_period: z.number().optional(),
  }),
});

/** Reads a static role of the database engine. The password is under `static-creds`, which the bot can't read. */
export async function readStaticRole(
  ask: RequestAsBot,
  role: StaticRole,
  call: Call,
): Promise<StaticRoleStatus> {
  const { data } = await readRole(ask, RoleFacts, { role, kind: 'static-roles' }, call);
  return {
    user: oneLine(data.username, 128),
    lastRotation: oneLine(data.last_vault_rotation, 64),
    ...(data.rotation_period === undefined ? {} : { periodMs: data.rotation_period * 1000 }),
  };
}

const UserFacts = z.object({ data: z.object({ default_ttl: z.number() }) });

/** Reads a dynamic role of the database engine. Credentials are issued under `creds`, which the bot can't read. */
export async function readDynamicRole(
  ask: RequestAsBot,
  role: DynamicRole,
  call: Call,
): Promise<DynamicRoleStatus> {
  const { data } = await readRole(ask, UserFacts, { role, kind: 'roles' }, call);
  return data.default_ttl > 0 ? { longestMs: data.default_ttl * 1000 } : {};
}

interface WhichRole {
  readonly role: StaticRole | DynamicRole;
  readonly kind: 'static-roles' | 'roles';
}

async function readRole<Facts extends z.ZodType>(
  ask: RequestAsBot,
  facts: Facts,
  { role, kind }: WhichRole,
  call: Call,
): Promise<z.infer<Facts>> {
  const path = `${role.mount}/${kind}/${role.name}`;
  const attempt: Attempt = {
    doing: `looking at Vault’s role ${role.name}`,
    path,
    capability: 'read',
    writes: false,
  };
  const answer = await ask(attempt, { method: 'GET', path: apiPath(path) }, call);
  if (answer.status === 404) throw missingFault(attempt, path);
  return parseAnswer(attempt, facts, answer);
}

const Terms = z.object({
  data: z.object({ token_max_ttl: z.number().nonnegative(), secret_id_num_uses: z.int().nonnegative() }),
});

/**
 * Reads the limits of a person's AppRole: the maximum token lifetime, and whether a secret ID is single-use. Throws
 * vault-missing. Safe to repeat.
 */
export async function getAccessTerms(
  ask: RequestAsBot,
  { person, ...role }: AccessRole & { readonly person: RoleName },
  call: Call,
): Promise<AccessTerms> {
  const path = `${loginsOf(role)}/role/${person}`;
  const attempt = look(path, 'read', `looking at what ${person} may use of Vault`);
  const answer = await ask(attempt, { method: 'GET', path: apiPath(path) }, call);
  if (answer.status === 404) throw missingFault(attempt, path);
  const { token_max_ttl: seconds, secret_id_num_uses: uses } = parseAnswer(attempt, Terms, answer).data;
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
  ask: RequestAsBot,
  { person, ticket, ...role }: AccessRole & { readonly person: RoleName; readonly ticket: string },
  call: Call,
): Promise<string | undefined> {
  const path = `${loginsOf(role)}/role/${person}/secret-id/lookup`;
  const attempt = look(path, 'update', `looking whether somebody has let ${person} in`);
  const answer = await ask(
    attempt,
    { method: 'POST', path: apiPath(path), json: { secret_id: ticket } },
    call,
  );
  if (answer.status === 204) return undefined;
  return parseAnswer(attempt, Ticket, answer).data.expiration_time;
}

/** Lists the leases of the active logins for an access role. Safe to repeat. */
export async function listAccessLogins(
  ask: RequestAsBot,
  role: AccessRole,
  call: Call,
): Promise<readonly string[]> {
  const path = `sys/leases/lookup/${loginsOf(role)}/login`;
  const attempt = look(path, 'list', `looking who is logged in for ${role.mount}/${role.name}`);
  const answer = await ask(attempt, { method: 'GET', path: `${apiPath(path)}?list=true` }, call);
  return answer.status === 404 ? [] : parseAnswer(attempt, Keys, answer).data.keys;
}

const Login = z.object({ data: z.object({ expire_time: Time }) });

/** Returns when a login's lease expires, or undefined if it has already ended. Safe to repeat. */
export async function getAccessEnd(
  ask: RequestAsBot,
  { login, ...role }: AccessRole & { readonly login: string },
  call: Call,
): Promise<string | undefined> {
  const path = 'sys/leases/lookup';
  const attempt = look(path, 'update', `looking when access to ${role.mount}/${role.name} ends`);
  const json = { lease_id: `${loginsOf(role)}/login/${login}` };
  const answer = await ask(attempt, { method: 'POST', path, json }, call);
  if (hasEnded(answer)) return undefined;
  return parseAnswer(attempt, Login, answer).data.expire_time;
}

function hasEnded({ status, body }: Answer): boolean {
  const errors = Refusal.safeParse(body).data?.errors ?? [];
  return status === 400 && errors.includes('invalid lease');
}

function loginsOf({ mount, name }: AccessRole): string {
  return `auth/lease/${mount}/${name}`;
}

function look(path: string, capability: Attempt['capability'], doing: string): Attempt {
  return { doing, path, capability, writes: false, isRepeatable: true };
}
