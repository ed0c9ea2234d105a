import { z } from 'zod';
import type { Call } from '../core/call.ts';
import { retryWhileUnavailable, settleAll } from '../core/call.ts';
import { ChatelaineError } from '../core/errors.ts';
import type { Wording } from '../core/message.ts';
import { say, suggest } from '../core/message.ts';
import type { ObjectName, PropertyName } from '../core/names.ts';
import { formatObjectName, Namespace, ResourceName } from '../core/names.ts';
import type { Ports, StepContext } from '../engine/operation.ts';
import type { DatabaseUser, PasswordsSetAtStart, ValueChange } from '../ports/databases.ts';
import { databaseKinds } from '../ports/databases.ts';
import type { SecretSync, SyncedSecret } from '../ports/secret-sync.ts';
import type { SecretValues } from '../ports/vault.ts';
import type { WorkloadKind } from '../ports/workloads.ts';
import { reconcilerOf } from '../ports/workloads.ts';

/** What databases have to do with these properties. */
export interface DatabaseSide extends Carriers {
  /** Those that are trusted to bring new values to their databases. */
  readonly carriers: Carriers;
}

interface Carriers {
  /** Whose passwords or names the properties are, where an operator sets them. */
  readonly users: readonly DatabaseUser[];
  readonly atStart: PasswordsSetAtStart;
}

/**
 * Threat: somebody who may write to one namespace declares a database there for a path that others read, and the next rotation
 * locks those out. So with readers in several namespaces, only those that Flux applied from Git are trusted.
 */
export function readersForDatabases(
  secretSync: Pick<SecretSync, 'readersOf' | 'sourceNamespaces'>,
  { path, readers }: Pick<ValueChange, 'path' | 'readers'>,
): ValueChange['readers'] {
  const namespaces = new Set(secretSync.readersOf(path).map(({ namespace }) => namespace));
  return readers.filter((reader) => namespaces.size === 1 || secretSync.sourceNamespaces(reader).length > 0);
}

/** Any reader can be a reason to refuse; only the trusted ones carry a value. */
export async function findDatabaseSide(
  { secretSync, databases }: Pick<Ports, 'secretSync' | 'databases'>,
  change: ValueChange,
  call: Call,
): Promise<DatabaseSide> {
  const find = async (readers: ValueChange['readers']): Promise<Carriers> => {
    const [users, atStart] = await Promise.all([
      databases.databaseUsers({ ...change, readers }, call),
      databases.passwordsSetAtStart({ ...change, readers }, call),
    ]);
    return { users, atStart };
  };
  const trusted = readersForDatabases(secretSync, change);
  const all = await find(change.readers);
  return { ...all, carriers: trusted.length === change.readers.length ? all : await find(trusted) };
}

/** Whether something sets a new value of the property in its database. */
export function isSetInDatabase(
  name: PropertyName,
  { carriers: { users, atStart } }: Pick<DatabaseSide, 'carriers'>,
): boolean {
  const { ofApps, ofServers, byHand } = atStart;
  return (
    [...ofApps, ...ofServers, ...byHand].includes(name) ||
    users.some(({ password, updateBlocker }) => updateBlocker === undefined && password.includes(name))
  );
}

/** Whether a new value of our own making would lock apps out, wherever else the property is. */
export function locksOut(name: PropertyName, { users, atStart }: DatabaseSide): boolean {
  return (
    [...atStart.byHand, ...atStart.ofSuperuser, ...atStart.takenOnce].includes(name) ||
    users.some(
      ({ username, password, updateBlocker }) =>
        username.includes(name) || (updateBlocker !== undefined && password.includes(name)),
    )
  );
}

/** Throws not-rotatable, with what to do instead, if `locksOut` is true for one of the properties. `existing`: what Vault has. */
export function assertNotLockedOut(
  target: string,
  { users, atStart }: DatabaseSide,
  existing: readonly PropertyName[],
): void {
  const refuse = (wrong: string, next: Wording): ChatelaineError =>
    new ChatelaineError({
      code: 'not-rotatable',
      doing: `rotating ${target}`,
      wrong,
      state: 'Nothing changed.',
      next,
    });
  const named = users.find(({ username }) => username.length > 0);
  if (named !== undefined) {
    const { username, server, operator, kind, user } = named;
    throw refuse(
      `\`${username.join(', ')}\` is the name of ${server}’s user ${user}, not a password`,
      `Another name is a change in Git: ${operator}’s ${kind} ${formatObjectName(named)} has it, too.`,
    );
  }
  const unnoticed = users.find(({ updateBlocker }) => updateBlocker !== undefined);
  if (unnoticed?.updateBlocker !== undefined) {
    const { password, server, updateBlocker } = unnoticed;
    throw refuse(
      `${server} would keep the old ${password.join(', ')}: ${updateBlocker.why}`,
      updateBlocker.isAdoptable
        ? say`Have that proposed: ${suggest(`/secret adopt ${target} ${password.join(' ')}`)}. It would ${updateBlocker.fix}. Then rotate it again.`
        : `In Git, ${updateBlocker.fix}. Then rotate it again.`,
    );
  }
  const [superuser] = atStart.ofSuperuser;
  if (superuser !== undefined) {
    throw refuse(
      `\`${superuser}\` is the password of PostgreSQL’s superuser, which nothing sets there, so apps couldn’t start`,
      say`Change it in PostgreSQL first, then enter it: ${suggest(`/secret set ${target} ${superuser}`)}.`,
    );
  }
  // The first value is what a new database waits for. Another one locks out mariadb-operator, too, if it is root's.
  const once = atStart.takenOnce.find((name) => existing.includes(name));
  if (once !== undefined) {
    throw refuse(
      `the server of the database took \`${once}\` when it was new, and takes no other one from its Secret`,
      say`Change it in the database first, then enter it: ${suggest(`/secret set ${target} ${once}`)}. Root’s of mariadb-operator 26.6 or newer is only entered: that changes it.`,
    );
  }
}

/** Throws bad-value: the init container writes the value between quotes, so the app would no longer start. */
export function assertNoQuotes(target: string, { atStart }: DatabaseSide, values: SecretValues): void {
  const quoted = atStart.ofApps.find((name) => values.get(name)?.includes("'") === true);
  if (quoted === undefined) return;
  throw new ChatelaineError({
    code: 'bad-argument',
    doing: `setting ${target}`,
    wrong: `${quoted} has a ' in it, and the app’s init container can’t set such a password in PostgreSQL`,
    state: 'Nothing was written.',
    next: say`Enter another one, or have one generated: ${suggest(`/secret rotate ${target} ${quoted}`)}.`,
  });
}

interface Left extends ObjectName {
  readonly why?: string | undefined;
}

/** Who would go on with a password that its database no longer takes. */
interface Delivery {
  readonly readers: readonly (Left & { readonly state: string })[];
  readonly consumers: readonly (Left & {
    readonly kind: WorkloadKind;
    readonly outdated?: boolean | undefined;
  })[];
}

/**
 * Throws not-rotatable if an ExternalSecret or an operator fails already: then only one of the app and its database would get
 * the new password.
 */
export function assertNoneFails(
  target: string,
  readers: readonly SyncedSecret[],
  users: readonly DatabaseUser[] = [],
): void {
  const unset = users.find(({ problem }) => problem !== undefined);
  if (unset?.problem !== undefined) {
    throw new ChatelaineError({
      code: 'not-rotatable',
      doing: `rotating ${target}`,
      wrong: `${unset.server} would keep the old password: ${unset.problem}`,
      state: 'Nothing changed.',
      next: `Repair that first: the status of ${unset.kind} ${formatObjectName(unset)} says what is wrong.`,
    });
  }
  const failing = readers.find(({ ready }) => ready.status === 'False');
  if (failing === undefined) return;
  const name = formatObjectName(failing);
  throw new ChatelaineError({
    code: 'not-rotatable',
    doing: `rotating ${target}`,
    wrong: `External Secrets can’t sync ${name}, so its apps would not get the password that the database then wants`,
    state: 'Nothing changed.',
    next: say`Repair that first: ${suggest(`/secret status ${name}`)}`,
  });
}

/** Throws not-rotatable if somebody would keep the old password, which the database refuses from then on. */
export function assertAllFollow(
  { doing, target }: { readonly doing: string; readonly target: string },
  { readers, consumers }: Delivery,
  isRestartWanted: boolean,
): void {
  const reader = readers.find(({ state }) => state === 'skipped');
  const consumer = isRestartWanted ? consumers.find(({ outdated }) => outdated === true) : undefined;
  const left = reader ?? consumer;
  if (left === undefined) return;
  const name = consumer === left ? `${consumer.kind} ${formatObjectName(left)}` : formatObjectName(left);
  throw new ChatelaineError({
    code: 'not-rotatable',
    doing: `${doing} ${target}`,
    // A workload may be the database itself.
    wrong: `${name} would keep the old password, ${consumer === left ? 'so logins would fail' : 'which the database then refuses'}: ${left.why ?? 'it can’t be updated'}`,
    state: 'Nothing changed.',
    next: nextFor(target, consumer === left ? consumer.kind : undefined),
  });
}

function nextFor(target: string, kind: WorkloadKind | undefined): Wording {
  if (kind === undefined) return 'Change that first, then ask again.';
  const reconciler = reconcilerOf(kind);
  return reconciler?.manualUpdate !== undefined
    ? `In Git, add \`${reconciler.manualUpdate.watchLabel}\` to spec.target.template.metadata.labels of its ExternalSecret: then ${reconciler.deployer} upgrades it at once.`
    : say`Ask somebody who may restart it. Or ask again with \`--no-restart\`, restart it yourself, and at once the others: ${suggest(`/secret sync ${target} --restart`)}.`;
}

/** The progress of a database's user whose password an operator sets from a reader's Secret. */
export const DatabaseUserProgress = z.strictObject({
  namespace: Namespace,
  name: ResourceName,
  kind: z.enum(databaseKinds),
  user: z.string(),
  /** `CloudNativePG` */
  operator: z.string(),
  /** `PostgreSQL` */
  server: z.string(),
  reader: z.string(),
  /** The version of the Secret that the operator had seen before it changed; `none` if it had seen none. */
  before: z.string().optional(),
  /** Whether the Secret may have changed before anybody looked: then no change is no proof. */
  mayBeSet: z.boolean().optional(),
  state: z.enum(['waiting', 'working', 'set', 'unprovable', 'failed', 'late', 'gone', 'skipped']),
  why: z.string().optional(),
  tookMs: z.number().optional(),
});

export type DatabaseUserProgress = z.infer<typeof DatabaseUserProgress>;

/**
 * Those whose operator wouldn't notice, or fails already, are listed, too, as skipped, and hold up the restarts; but not if
 * somebody asks for these: then the database has the password.
 */
export function planDatabaseUsers(
  { carriers }: Pick<DatabaseSide, 'carriers'>,
  isRestartForced: boolean,
): DatabaseUserProgress[] {
  return carriers.users.flatMap((each) => {
    const { kind, namespace, name, user, operator, server, reader, updateBlocker, problem } = each;
    const why =
      updateBlocker === undefined
        ? problem
        : `${updateBlocker.why}; to change that, ${updateBlocker.fix} in Git`;
    if (why !== undefined && isRestartForced) return [];
    const progress = why === undefined ? { state: 'waiting' as const } : { state: 'skipped' as const, why };
    return { kind, namespace, name, user, operator, server, reader: formatObjectName(reader), ...progress };
  });
}

interface DatabasesState {
  readonly databaseUsers: DatabaseUserProgress[];
  readonly syncMs: number;
}

const noSecretSeen = 'none';

/** How long an unreachable API server may delay the write. */
const lookMs = 20_000;

/** Without it nothing is written: nobody could tell when the database has the new password. `anew`: those noted before, too. */
export async function noteSeenSecrets(
  context: StepContext<DatabasesState>,
  anew: 'anew' | 'missing' = 'missing',
): Promise<DatabaseUserProgress[]> {
  const call = context.within(lookMs);
  return Promise.all(
    context.state.databaseUsers.map(async (each) => {
      if (anew === 'missing' && each.before !== undefined) return each;
      const seen = await retryWhileUnavailable(context.clock, call, () =>
        context.databases.seenSecret(each, call),
      );
      return { ...each, before: seen ?? noSecretSeen };
    }),
  );
}

/**
 * Waits until the databases have the new password: an app that restarts earlier couldn't log in. Safe to repeat: the
 * operators set it by themselves. `updated`: the readers whose Secrets have it.
 */
export async function awaitDatabases(
  context: StepContext<DatabasesState>,
  updated: ReadonlySet<string>,
): Promise<void> {
  const databaseUsers = [...context.state.databaseUsers];
  const update = (index: number, next: DatabaseUserProgress): void => {
    databaseUsers[index] = next;
    context.show({ databaseUsers: [...databaseUsers] });
  };
  await settleAll(
    databaseUsers.map(async (each, index) => {
      if (!isUnfinished(each)) return;
      if (!updated.has(each.reader)) {
        update(index, { ...each, state: 'skipped', why: `${each.reader} has not taken the new version` });
        return;
      }
      update(index, { ...each, state: 'working' });
      const started = context.clock.monotonic();
      const outcome = await awaitPassword(context, each);
      update(index, { ...each, ...outcome, tookMs: Math.round(context.clock.monotonic() - started) });
    }),
  );
}

/** The operators were seen to notice a changed Secret within a tenth of a second. */
const unchangedMs = 5_000;

async function awaitPassword(
  context: StepContext<DatabasesState>,
  user: DatabaseUserProgress,
): Promise<Pick<DatabaseUserProgress, 'state' | 'why'>> {
  const { databases, state } = context;
  const before = user.before === noSecretSeen ? undefined : user.before;
  if (user.mayBeSet === true) {
    const early = await databases.awaitPassword(user, before, context.within(unchangedMs));
    if (early.state === 'late' && early.isUnchanged === true) return maybeSetBefore(user);
    if (early.state !== 'late') return early;
  }
  const outcome = await databases.awaitPassword(user, before, context.within(state.syncMs));
  if (user.mayBeSet === true && outcome.state === 'late' && outcome.isUnchanged === true)
    return maybeSetBefore(user);
  return { state: outcome.state, ...('why' in outcome ? { why: outcome.why } : {}) };
}

function maybeSetBefore({ operator }: DatabaseUserProgress): Pick<DatabaseUserProgress, 'state' | 'why'> {
  return { state: 'unprovable', why: `${operator} saw no new password, so it may have been set before` };
}

/** Whether pods that start now can log in, as far as can be told. */
export function canLogIn({ databaseUsers }: Pick<DatabasesState, 'databaseUsers'>): boolean {
  return databaseUsers.every(({ state }) => state === 'set' || state === 'unprovable');
}

/** Whether there is still something to do. */
export function isUnfinished({ state }: { readonly state: string }): boolean {
  return state === 'waiting' || state === 'working';
}
