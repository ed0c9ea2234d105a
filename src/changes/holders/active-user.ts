/** Determines which of the two database users of a user pair the apps use. */

import { retryWhileUnavailable } from '../../core/async/retry.ts';
import { formatObjectName, type VaultPath } from '../../core/names/names.ts';
import type { SyncedSecret, UserPair, UserPairSide } from '../../core/ports/secret-sync.ts';
import { credentialsPath, type StaticRole } from '../../core/ports/vault.ts';
import type { Secret } from '../../engine/permissions/visible-secrets.ts';
import { noEntries } from '../../keys/metadata/lists.ts';
import {
  readActiveUserKey,
  readChangingUser,
  readSwitchRecord,
  type SwitchRecord,
} from '../../keys/metadata/user-pairs.ts';
import type { Refusal } from '../../keys/refusals/refusal.ts';
import { RefusalError } from '../../keys/refusals/refusal-error.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { type RecordContext, vaultTimeoutMs } from '../write/record-user-pair.ts';
import { readMetadataIfAny } from './read-path.ts';

/*
 * A user pair alternates between two users of one database, so that a new password works before the old one is
 * revoked. Vault sets the new password on the idle user, and then the apps switch to that user. A KV path's
 * custom_metadata names the active user, and External Secrets builds the Secret accordingly.
 */

export interface ActiveUser {
  readonly path: VaultPath;
  /** The login that the Secret contains. */
  readonly active: UserPairSide;
  readonly idle: UserPairSide;
  /** Absent if no command has ever switched logins or verified that all apps use the same login. */
  readonly record: SwitchRecord | undefined;
  /** Whether Vault may return a password for the idle login that the database rejects. */
  readonly isIdlePasswordUncertain: boolean;
}

/**
 * Reads from Vault's metadata which login is active. Returns undefined if the secret has no user pair, or if the
 * metadata names neither login, or does so in both of its possible paths. Vault errors propagate.
 */
export async function readActiveUser(
  context: Pick<PlanContext, 'vault' | 'call'>,
  { userPair }: Pick<SyncedSecret, 'userPair'>,
): Promise<ActiveUser | undefined> {
  const found = userPair === undefined ? [] : await readSettings(context, userPair);
  return found.length === 1 ? found[0] : undefined;
}

/** Reads each path that may have the setting. If only one has it, a working ExternalSecret reads that one. */
async function readSettings(
  context: Pick<PlanContext, 'vault' | 'call'>,
  userPair: UserPair,
): Promise<readonly ActiveUser[]> {
  const found = await Promise.all(settingPaths(userPair).map((path) => readSetting(context, userPair, path)));
  return found.filter((each) => each !== undefined);
}

function settingPaths(userPair: UserPair | undefined): readonly VaultPath[] {
  return [userPair?.path, userPair?.otherPath].filter((path) => path !== undefined);
}

async function readSetting(
  { vault, call }: Pick<PlanContext, 'vault' | 'call'>,
  { logins: [one, other] }: UserPair,
  path: VaultPath,
): Promise<ActiveUser | undefined> {
  if (one === undefined || other === undefined) return undefined;
  const metadata = (await readMetadataIfAny(vault, path, call)) ?? noEntries;
  const key = readActiveUserKey(metadata);
  const found = [one, other].find((each) => each.key === key);
  if (found === undefined) return undefined;
  const idle = found === one ? other : one;
  // Vault metadata names the role whose password change is unconfirmed, if any. Distrust the idle password if that is
  // any name other than the active role's, because an unrecognised name may still refer to the idle login.
  const isIdlePasswordUncertain = (readChangingUser(metadata) ?? found.role.name) !== found.role.name;
  return { path, active: found, idle, record: readSwitchRecord(metadata), isIdlePasswordUncertain };
}

/** Like `readActiveUser`, but throws not-rotatable, naming what is missing, if the secret has no usable user pair. */
export async function requireActiveUser(
  context: Pick<PlanContext, 'vault' | 'call' | 'secretSync'>,
  { name, target }: Pick<Secret, 'name' | 'target'>,
): Promise<ActiveUser> {
  const { userPair } = target;
  if (userPair === undefined)
    throw userPairError({
      code: 'no-second-login',
      target: name,
      isAdoptable: target.staticRoles?.length === 1,
    });
  const [one, other] = userPair.logins;
  if (one === undefined || other === undefined)
    throw userPairError({ code: 'login-template-unsupported', target: name });
  const [login, second] = await readSettings(context, userPair);
  if (login !== undefined && second !== undefined)
    throw userPairError({
      code: 'login-path-ambiguous',
      target: name,
      path: login.path,
      otherPath: second.path,
    });
  assertAllReadersAgree(context, name, userPair, login?.path ?? userPair.path);
  if (login !== undefined) return login;
  const where = `${context.vault.mount}/${userPair.path}`;
  throw userPairError({ code: 'active-login-unknown', target: name, where, keys: [one.key, other.key] });
}

/**
 * Throws unless every ExternalSecret that uses these roles or this path describes the same user pair. Threat: an app
 * that reads one of the passwords in another way doesn't switch with the others, and is locked out when that password
 * changes.
 */
function assertAllReadersAgree(
  { secretSync }: Pick<PlanContext, 'secretSync'>,
  target: string,
  userPair: UserPair,
  path: VaultPath,
): void {
  const readsSetting = (each: SyncedSecret): boolean => settingPaths(each.userPair).includes(path);
  const roles = userPair.logins.map(({ role }) => credentialsPath(role));
  const other = secretSync
    .externalSecrets()
    .filter(
      (each) =>
        readsSetting(each) ||
        each.staticRoles?.some((role) => roles.includes(credentialsPath(role))) === true,
    )
    .find((each) => !readsSetting(each) || userPairSignature(each.userPair) !== userPairSignature(userPair));
  if (other === undefined) return;
  throw userPairError({ code: 'logins-differ', target, reader: formatObjectName(other) });
}

function userPairSignature(userPair: UserPair | undefined): string {
  const logins = userPair?.logins.map(({ key, role }) => `${key}=${credentialsPath(role)}`) ?? [];
  return logins.toSorted().join();
}

/** Whether every app was verified to use the active login, and no one has switched logins since. */
export function isActiveUserVerified({ active, record }: Pick<ActiveUser, 'active' | 'record'>): boolean {
  return record?.key === active.key && record.isProven;
}

/**
 * Returns a refusal if an app may still use the idle login, because its password must not change then. Threat:
 * after an interrupted or manual switch, pods keep running with the previous login.
 */
export function checkIdle(target: string, login: ActiveUser): Refusal<'login-may-be-in-use'> | undefined {
  if (isActiveUserVerified(login)) return undefined;
  return { code: 'login-may-be-in-use', target, active: login.active.role.name, idle: login.idle.role.name };
}

/**
 * Repeats the idle check just before the change. Threat: someone switched logins after planning, so apps now use the
 * login whose password would change.
 */
export async function assertStillIdle(
  { vault, clock, call }: Omit<RecordContext, 'log'>,
  { target, user, path, inUse }: IdleUser,
): Promise<void> {
  if (path === undefined) return;
  const read = () => vault.metadata(path, call);
  const metadata = await retryWhileUnavailable(clock, call, read, { timeoutMs: vaultTimeoutMs });
  const record = readSwitchRecord(metadata);
  if (readActiveUserKey(metadata) === inUse && record?.key === inUse && record?.isProven === true) return;
  throw userPairError({ code: 'login-just-switched', target, user });
}

interface IdleUser {
  readonly target: string;
  readonly user: string;
  /** Absent if the user is not part of a user pair. */
  readonly path?: VaultPath | undefined;
  readonly inUse?: string | undefined;
}

/**
 * Returns the state of the user pair in which this role is the idle side, so that its password can change without
 * affecting any app. Returns undefined if the role is not part of a user pair. Throws not-rotatable if apps
 * currently use the role, no matter who asks.
 */
export async function findUserPairOfIdleRole(
  context: Pick<PlanContext, 'vault' | 'call' | 'secretSync'>,
  role: StaticRole,
): Promise<ActiveUser | undefined> {
  const target = context.secretSync.readersOfRole(role).find(({ userPair }) => userPair !== undefined);
  if (target === undefined) return undefined;
  const name = formatObjectName(target);
  const login = await requireActiveUser(context, { name, target });
  if (credentialsPath(login.active.role) === credentialsPath(role))
    throw userPairError({ code: 'login-in-use', target: name, role: role.name });
  const inUse = checkIdle(name, login);
  if (inUse !== undefined) throw userPairError(inUse);
  return login;
}

function userPairError(refusal: Extract<Refusal, { readonly target: string }>): RefusalError {
  return new RefusalError(refusal, `rotating ${refusal.target}`);
}
