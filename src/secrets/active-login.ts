/** Tracks which of the two database users of a dual login the apps use. */

import { ChatelaineError, describeUnknown, isKnownError } from '../core/errors.ts';
import { isInterruption } from '../core/interruption.ts';
import type { Wording } from '../core/message.ts';
import { say, suggest } from '../core/message.ts';
import type { VaultPath } from '../core/names.ts';
import { formatObjectName } from '../core/names.ts';
import { retryWhileUnavailable } from '../core/retry.ts';
import type { PlanContext } from '../delivery/context.ts';
import type { StepContext } from '../engine/operation.ts';
import type { Secret } from '../permissions/visible-secrets.ts';
import type { DualLogin, DualLoginSide, SyncedSecret } from '../ports/secret-sync.ts';
import { activeLogin } from '../ports/secret-sync.ts';
import type { StaticRole } from '../ports/vault.ts';
import { credentialsPath } from '../ports/vault.ts';
import type { LoginRecord } from './login-metadata.ts';
import {
  changingLoginPatch,
  loginRecordPatch,
  readChangingLogin,
  readLoginRecord,
} from './login-metadata.ts';

/*
 * Two users of one database take turns, so that a new password works before the old one ends: Vault sets it for the user that no
 * app has, then the apps go over to that one. Which one they have is said in a path's custom_metadata, and External Secrets makes
 * the Secret from it.
 */

export interface ActiveLogin {
  readonly path: VaultPath;
  /** The one in the Secret. */
  readonly active: DualLoginSide;
  readonly idle: DualLoginSide;
  /** Absent if no command has ever switched, or seen all apps have the same one. */
  readonly record: LoginRecord | undefined;
  /** Whether Vault may hand out a password of the idle one that its database doesn't take. */
  readonly isIdleUnsure: boolean;
}

/** Undefined if a secret has no two logins, or if it can't be told which one it has. Throws what Vault throws. */
export async function readActiveLogin(
  { vault, call }: Pick<PlanContext, 'vault' | 'call'>,
  { dualLogin }: Pick<SyncedSecret, 'dualLogin'>,
): Promise<ActiveLogin | undefined> {
  const [one, other] = dualLogin?.logins ?? [];
  if (dualLogin === undefined || one === undefined || other === undefined) return undefined;
  const { path } = dualLogin;
  const custom = await vault.metadata(path, call).then(
    (metadata) => metadata.custom,
    (error: unknown) => {
      if (isKnownError(error, 'vault-missing')) return {};
      throw error;
    },
  );
  const { [activeLogin]: key } = custom as Readonly<Record<string, string>>;
  const found = [one, other].find((each) => each.key === key);
  if (found === undefined) return undefined;
  const idle = found === one ? other : one;
  // A name that matches neither role may still mean the idle one.
  const isIdleUnsure = (readChangingLogin(custom) ?? found.role.name) !== found.role.name;
  return { path, active: found, idle, record: readLoginRecord(custom), isIdleUnsure };
}

/** Throws not-rotatable, with what is missing, if the secret has no two logins that can take turns. */
export async function requireActiveLogin(
  context: Pick<PlanContext, 'vault' | 'call' | 'secretSync'>,
  { name, target }: Pick<Secret, 'name' | 'target'>,
): Promise<ActiveLogin> {
  const { dualLogin } = target;
  if (dualLogin === undefined) {
    throw refused(name, {
      wrong: 'it has no second database user that apps could go over to',
      next:
        target.staticRoles?.length === 1
          ? say`Have that proposed: ${suggest(`/secret adopt ${name} password --overlap`)}.`
          : 'That takes two static roles of Vault, and an ExternalSecret that reads both: docs/databases.md has what to paste.',
    });
  }
  const [one, other] = dualLogin.logins;
  if (one === undefined || other === undefined) {
    throw refused(name, {
      wrong: `it reads two database passwords, but its template doesn’t choose between them by \`${activeLogin}\` alone`,
      next: 'Write the template as docs/databases.md has it.',
    });
  }
  assertReadAlike(context, name, dualLogin);
  const turn = await readActiveLogin(context, target);
  if (turn !== undefined) return turn;
  const where = `${context.vault.mount}/${dualLogin.path}`;
  throw refused(name, {
    wrong: `\`${activeLogin}\` in the metadata of ${where} is neither ${one.key} nor ${other.key}`,
    next: `Somebody with the right in Vault says which user the app has: \`bao kv metadata patch -custom-metadata=${activeLogin}=${one.key} ${where}\`.`,
  });
}

/** Threat: who reads one of the passwords in another way is locked out when that one changes. */
function assertReadAlike(
  { secretSync }: Pick<PlanContext, 'secretSync'>,
  target: string,
  dualLogin: DualLogin,
): void {
  const roles = dualLogin.logins.map(({ role }) => credentialsPath(role));
  const other = secretSync
    .externalSecrets()
    .filter(
      (each) =>
        each.dualLogin?.path === dualLogin.path ||
        each.staticRoles?.some((role) => roles.includes(credentialsPath(role))) === true,
    )
    .find((each) => describeTurns(each.dualLogin) !== describeTurns(dualLogin));
  if (other === undefined) return;
  throw refused(target, {
    wrong: `${formatObjectName(other)} uses the same users or the same \`${activeLogin}\` in another way, and could lose its login`,
    next: `Have it read them as ${target} does, or give it users and a path of its own.`,
  });
}

function describeTurns(dualLogin: DualLogin | undefined): string {
  const logins = dualLogin?.logins.map(({ key, role }) => `${key}=${credentialsPath(role)}`) ?? [];
  return [dualLogin?.path, ...logins.toSorted()].join();
}

/** Whether every app was seen to have the active login, and nobody has switched since. */
export function isTurnProven({ active, record }: Pick<ActiveLogin, 'active' | 'record'>): boolean {
  return record?.key === active.key && record.isProven;
}

/**
 * Throws not-rotatable if an app may still have the idle login: its password must not change then. Threat: a switch that was
 * interrupted, or made by hand, with pods that go on as they were.
 */
export function assertIdle(target: string, turn: ActiveLogin): void {
  if (isTurnProven(turn)) return;
  const { active, idle } = turn;
  throw refused(target, {
    wrong: `some app may still log in with ${idle.role.name}, whose password would change`,
    next: say`Have every app take ${active.role.name} first: ${suggest(`/secret sync ${target} --restart`)}. Then ask again.`,
  });
}

/** Threat: somebody has switched since this was planned, and apps have the login whose password would change. */
export async function assertStillIdle(
  { vault, clock, call }: Omit<RecordContext, 'log'>,
  { target, user, path, inUse }: IdleLogin,
): Promise<void> {
  if (path === undefined) return;
  const read = () => vault.metadata(path, call);
  const { custom } = await retryWhileUnavailable(clock, call, read, { timeoutMs: patienceMs });
  const record = readLoginRecord(custom);
  if (custom[activeLogin] === inUse && record?.key === inUse && record?.isProven === true) return;
  throw refused(target, {
    wrong: `some app may have gone over to ${user} since this was asked`,
    next: say`See what they have now: ${suggest(`/secret status ${target}`)}.`,
  });
}

interface IdleLogin {
  readonly target: string;
  readonly user: string;
  /** Absent if it takes no turns. */
  readonly path?: VaultPath | undefined;
  readonly inUse?: string | undefined;
}

export interface RecordedLogin extends Pick<LoginRecord, 'key' | 'operation'> {
  readonly path: VaultPath;
  readonly role: StaticRole;
}

type RecordContext = Pick<StepContext<never>, 'vault' | 'clock' | 'call' | 'log'>;

/** How long Vault may be unavailable. */
const patienceMs = 60_000;

/** Has the Secret take a login from its next sync on (`isSwitch`), or notes that every app has it. Safe to repeat. */
export async function recordLogin(
  { vault, clock, call }: RecordContext,
  { path, role, key, operation }: RecordedLogin,
  { isSwitch }: { readonly isSwitch: boolean },
): Promise<void> {
  const write = async (): Promise<void> => {
    const { lastRotation } = await vault.staticRole(role, call);
    const at = new Date(clock.now()).toISOString();
    const record = loginRecordPatch({ key, operation, at, lastRotation, isProven: !isSwitch });
    await vault.annotate(path, { ...(isSwitch ? { [activeLogin]: key } : {}), ...record }, call);
  };
  await retryWhileUnavailable(clock, call, write, { timeoutMs: patienceMs });
}

/** A failure is only logged: the next rotation then asks for a sync first. */
export async function recordProvenLogin(context: RecordContext, login: RecordedLogin): Promise<void> {
  try {
    await recordLogin(context, login, { isSwitch: false });
  } catch (error) {
    if (isInterruption(error, context.call)) throw error;
    const { path, operation } = login;
    context.log.warn({ operation, path, reason: describeUnknown(error) }, 'login not recorded');
  }
}

/**
 * Notes in the path's metadata that the idle login's password changes, or that it has. Threat: OpenBao 2.4 was seen to forget it on
 * the way, and to hand out the one before, which is dead: nobody may go back to that login.
 */
export async function noteChange(
  { vault, clock, call }: Omit<RecordContext, 'log'>,
  path: VaultPath,
  role: StaticRole | undefined,
): Promise<void> {
  const write = () => vault.annotate(path, changingLoginPatch(role?.name ?? null), call);
  await retryWhileUnavailable(clock, call, write, { timeoutMs: patienceMs });
}

/**
 * Whose turn it is where a role's password can change without any app noticing, since they have another login. Undefined for one
 * that takes no turns. Throws not-rotatable if apps have it right now, whoever asks for it.
 */
export async function findIdleTurn(
  context: Pick<PlanContext, 'vault' | 'call' | 'secretSync'>,
  role: StaticRole,
): Promise<ActiveLogin | undefined> {
  const target = context.secretSync.readersOfRole(role).find(({ dualLogin }) => dualLogin !== undefined);
  if (target === undefined) return undefined;
  const name = formatObjectName(target);
  const turn = await requireActiveLogin(context, { name, target });
  if (credentialsPath(turn.active.role) === credentialsPath(role)) {
    throw refused(name, {
      wrong: `apps log in with ${role.name} right now`,
      next: say`Have them go over to a new password first: ${suggest(`/secret rotate ${name} --overlap`)}. Then this one can end.`,
    });
  }
  assertIdle(name, turn);
  return turn;
}

export function refused(
  target: string,
  { wrong, next }: { readonly wrong: string; readonly next: Wording },
): ChatelaineError {
  return new ChatelaineError({
    code: 'not-rotatable',
    doing: `changing the database login of ${target}`,
    wrong,
    state: 'Nothing changed.',
    next,
  });
}
