/** Implements the Databases port. */

import { z } from 'zod';
import type { KubernetesApi } from '../../clients/kubernetes/api.ts';
import { listPages, undefinedIfMissing } from '../../clients/kubernetes/api.ts';
import { backoff } from '../../core/backoff.ts';
import type { Call, Clock } from '../../core/call.ts';
import { isKnownError, isTransient } from '../../core/errors.ts';
import type { ObjectName } from '../../core/names.ts';
import { formatObjectName, Namespace, PropertyName, ResourceName } from '../../core/names.ts';
import { pollUntilDeadline } from '../../core/poll.ts';
import type {
  DatabaseKind,
  Databases,
  DatabaseUser,
  DatabaseUserName,
  PasswordOutcome,
  PasswordsSetAtStart,
  ValueChange,
} from '../../ports/databases.ts';
import { databaseKinds } from '../../ports/databases.ts';
import type { SyncedSecret, UpdateBlocker } from '../../ports/secret-sync.ts';
import { extractedAs } from '../../ports/secret-sync.ts';
import type { Workload } from '../../ports/workloads.ts';
import type { ClusterCache } from '../cluster-cache.ts';
import { propertiesInTemplate, SecretTemplate } from '../external-secrets/template.ts';
import type { DatabaseOperator, DeclaredUser, Progress } from './operators.ts';
import { cloudNativePg, mariadb, rabbitmq } from './operators.ts';

export interface DatabasesContext {
  readonly api: KubernetesApi;
  readonly cache: Pick<ClusterCache, 'workloads'>;
  readonly clock: Clock;
  readonly pollMs: number;
}

export function createDatabases(context: DatabasesContext): Databases {
  const missing = new Map<DatabaseKind, number>();
  return {
    async databasesIn(namespace, call) {
      const kinds = databaseKinds.filter(isOfPostgres);
      return (await listDeclaring(context, missing, { kinds, namespace }, call)).map((each) => {
        const { operator, server, label } = operators[each.kind];
        return { ...each, operator, server, label };
      });
    },
    databaseUsers: (change, call) => findUsers(context, missing, change, call),
    passwordsSetAtStart: (change, call) => findSetAtStart(context, change, call),
    async seenSecret(user, call) {
      const progress = await readProgress(context, user, call);
      // Both versions are recorded, because either may lag behind the other. Threat: the lagging one catches up with
      // the old password, and that is mistaken for the new one.
      const versions = new Set([progress?.seen, progress?.set].filter((each) => each !== undefined));
      return versions.size === 0 ? undefined : [...versions].join('+');
    },
    awaitPassword: (user, before, call) =>
      awaitPassword(context, user, { before: before?.split('+') ?? [], call }),
  };
}

const operators: Readonly<Record<DatabaseKind, DatabaseOperator>> = {
  ...cloudNativePg,
  ...mariadb,
  ...rabbitmq,
};

function isOfPostgres(kind: DatabaseKind): kind is keyof typeof cloudNativePg {
  return kind in cloudNativePg;
}

/** An operator's object with the users that it declares. */
interface Declaring extends ObjectName {
  readonly kind: DatabaseKind;
  readonly users: readonly DeclaredUser[];
}

/** How long to wait before looking again for a kind that the cluster lacks. */
const missingMs = 60_000;

async function listDeclaring(
  { api, clock }: DatabasesContext,
  missing: Map<DatabaseKind, number>,
  { kinds, namespace }: { readonly kinds: readonly DatabaseKind[]; readonly namespace: Namespace },
  call: Call,
): Promise<readonly Declaring[]> {
  const now = clock.monotonic();
  const wanted = kinds.filter((kind) => now - (missing.get(kind) ?? -missingMs) >= missingMs);
  const found = await Promise.all(
    wanted.map(async (kind) => {
      const objects = await listObjects(api, { kind, namespace }, call);
      if (objects === undefined) missing.set(kind, now);
      return (objects ?? []).map(({ name, object }) => ({ kind, ...name, users: readUsers(kind, object) }));
    }),
  );
  return found.flat();
}

async function findUsers(
  context: DatabasesContext,
  missing: Map<DatabaseKind, number>,
  change: ValueChange,
  call: Call,
): Promise<readonly DatabaseUser[]> {
  const namespaces = [...new Set(change.readers.map(({ namespace }) => namespace))];
  const declaring = await Promise.all(
    namespaces.map((namespace) => listDeclaring(context, missing, { kinds: databaseKinds, namespace }, call)),
  );
  const all = declaring
    .flat()
    .flatMap(({ users, ...declaredBy }) => users.map((declared) => ({ declaredBy, declared })));
  const fed = await Promise.all(
    change.readers.map(async (reader) => {
      const users = all.filter(
        ({ declaredBy, declared }) =>
          declaredBy.namespace === reader.namespace && declared.secret === reader.targetSecret,
      );
      if (users.length === 0) return [];
      const content = await readContent(context, reader, call);
      const from = (key: string | undefined) =>
        key === undefined ? [] : propertiesIn(content, key, reader, change);
      return users.flatMap(({ declaredBy, declared }) => {
        const [password, username] = [from(declared.keys.password), from(declared.keys.username)];
        if (password.length + username.length === 0) return [];
        return { ...describeUser(declaredBy, declared, { reader, content }), password, username };
      });
    }),
  );
  // Users that block a rotation come first. Threat: someone declares so many users that the list hides one whom a
  // rotation would lock out.
  const rank = ({ final, username }: DatabaseUser): number =>
    final !== undefined || username.length > 0 ? 0 : 1;
  return fed
    .flat()
    .toSorted((a, b) => rank(a) - rank(b))
    .slice(0, maxUsers);
}

/** More users than ever share one password in practice. */
const maxUsers = 20;

async function findSetAtStart(
  context: DatabasesContext,
  change: ValueChange,
  call: Call,
): Promise<PasswordsSetAtStart> {
  const found = await Promise.all(
    change.readers.map((reader) => findSetByPods(context, reader, change, call)),
  );
  return {
    ofApps: found.flatMap(({ ofApps }) => ofApps),
    ofServers: found.flatMap(({ ofServers }) => ofServers),
    byHand: found.flatMap(({ byHand }) => byHand),
    ofSuperuser: found.flatMap(({ ofSuperuser }) => ofSuperuser),
    takenOnce: found.flatMap(({ takenOnce }) => takenOnce),
  };
}

async function findSetByPods(
  context: DatabasesContext,
  reader: SyncedSecret,
  change: ValueChange,
  call: Call,
): Promise<PasswordsSetAtStart> {
  const { workloads } = context.cache;
  const using = workloads.using(reader.namespace, reader.targetSecret);
  const setting = using.filter(({ setsPassword }) => setsPassword);
  const own = using.flatMap((workload) =>
    (workloads.summary(workload)?.ownPasswords ?? [])
      .filter(({ secret }) => secret === reader.targetSecret)
      .map((each) => ({ ...each, isByHand: workload.replicas > 0 && workload.restartedBy.who === 'no' })),
  );
  if (setting.length + own.length === 0)
    return { ofApps: [], ofServers: [], byHand: [], ofSuperuser: [], takenOnce: [] };
  const content = await readContent(context, reader, call);
  const from = (key: string) => propertiesIn(content, key, reader, change);
  const atStart = own.filter(({ taken }) => taken === 'start');
  return {
    ofApps: setting.some(startsAnew) ? from('INIT_POSTGRES_PASS') : [],
    ofServers: atStart.filter(({ isByHand }) => !isByHand).flatMap(({ key }) => from(key)),
    byHand: atStart.filter(({ isByHand }) => isByHand).flatMap(({ key }) => from(key)),
    ofSuperuser: setting.length === 0 ? [] : from('INIT_POSTGRES_SUPER_PASS'),
    takenOnce: own.filter(({ taken }) => taken === 'once').flatMap(({ key }) => from(key)),
  };
}

/** Whether a new pod will start after a rotation. Without one, nothing sets the new password. */
function startsAnew({ kind, replicas, restartedBy }: Workload): boolean {
  return kind !== 'CronJob' && replicas > 0 && restartedBy.who !== 'no';
}

interface Made {
  readonly reader: SyncedSecret;
  readonly content: Content;
}

function describeUser(
  { kind, namespace, name }: Omit<Declaring, 'users'>,
  declared: DeclaredUser,
  made: Made,
): Omit<DatabaseUser, 'password' | 'username'> {
  const { operator, server } = operators[kind];
  const reader = { namespace: made.reader.namespace, name: made.reader.name };
  const { problem } = declared.progress;
  const described = { kind, namespace, name, user: declared.user, operator, server, reader, problem };
  const final = declared.final ?? whyNotTaken(operators[kind], declared, made);
  return final === undefined
    ? described
    : { ...described, final: { ...final, isAdoptable: isOfPostgres(kind) } };
}

function whyNotTaken(
  { operator, label }: DatabaseOperator,
  { user, keys }: DeclaredUser,
  { reader, content }: Made,
): UpdateBlocker | undefined {
  const where = `of ExternalSecret ${formatObjectName(reader)}`;
  if (content.labels[label] === undefined) {
    return {
      why: `${operator} only notices Secrets with the label ${label}`,
      fix: `add \`${label}: "true"\` to spec.target.template.metadata.labels ${where}`,
    };
  }
  const { username } = keys;
  if (username === undefined) return undefined;
  const isCopied = reader.reads.some(({ how, secretKey }) => how !== 'data' || secretKey === username);
  if (username in content.data || (content.isCopied && isCopied)) return undefined;
  return {
    why: `${operator} takes none from a Secret without a username`,
    fix: `add \`${username}: ${user}\` to spec.target.template.data ${where}`,
  };
}

const Named = z.object({ metadata: z.object({ namespace: Namespace, name: ResourceName }) });

/**
 * Returns undefined if the cluster doesn't have the kind, or if the bot lacks permission to read it, which the doctor
 * reports.
 */
async function listObjects(
  api: KubernetesApi,
  where: { readonly kind: DatabaseKind; readonly namespace?: Namespace },
  call: Call,
) {
  const doing = `looking for databases${where.namespace === undefined ? '' : ` in ${where.namespace}`}`;
  const list = async (): Promise<readonly unknown[]> => {
    const objects: unknown[] = [];
    const fetch = (query: Readonly<Record<string, string>>) => api.get(where, doing, call, query);
    for await (const { items } of listPages({ verb: 'list', where, doing }, fetch))
      objects.push(...(items ?? []));
    return objects;
  };
  const objects = await undefinedIfMissing(list()).catch((error: unknown) => {
    if (isKnownError(error, 'kubernetes-denied')) return undefined;
    throw error;
  });
  return objects?.flatMap((object) => {
    const named = Named.safeParse(object).data;
    return named === undefined ? [] : [{ name: named.metadata, object }];
  });
}

/** Returns no users for an object that can't be parsed. Threat: overlong names, which would be stored in journals. */
function readUsers(kind: DatabaseKind, object: unknown): readonly DeclaredUser[] {
  try {
    return operators[kind]
      .read(object)
      .filter(({ user, secret }) => user.length <= maxUserLength && ResourceName.safeParse(secret).success);
  } catch {
    return [];
  }
}

/**
 * A user whose password an operator sets from a Secret, or whom CloudNativePG created as the owner of a Cluster's
 * initial database.
 */
export interface OperatedUser extends DatabaseUserName {
  /** For example `CloudNativePG`. */
  readonly operator: string;
  readonly isOwner: boolean;
}

const Owner = z.object({
  spec: z.object({ bootstrap: z.object({ initdb: z.object({ owner: z.string() }) }) }),
});

/**
 * Lists the operator-managed users in all namespaces, for the database types whose passwords Vault could also set.
 * Empty if there are none, or if the bot lacks permission to read them.
 */
export async function listOperatedUsers(api: KubernetesApi, call: Call): Promise<readonly OperatedUser[]> {
  const kinds = databaseKinds.filter((kind) => operators[kind].server !== 'RabbitMQ');
  const found = await Promise.all(
    kinds.map(async (kind) =>
      (await listObjects(api, { kind }, call))?.flatMap(({ name, object }) => {
        const owner =
          kind === 'Cluster' ? Owner.safeParse(object).data?.spec.bootstrap.initdb.owner : undefined;
        const same = { ...name, kind, operator: operators[kind].operator };
        const declared = readUsers(kind, object).map(({ user }) => ({ ...same, user, isOwner: false }));
        return owner === undefined ? declared : [...declared, { ...same, user: owner, isOwner: true }];
      }),
    ),
  );
  return found.flatMap((users) => users ?? []);
}

/** PostgreSQL's own limit is 63 bytes. */
const maxUserLength = 128;

/** Describes the Secret that an ExternalSecret creates. */
interface Content {
  /** The template for each key of the Secret. */
  readonly data: Readonly<Record<string, string>>;
  /** Whether the Secret also holds the values that were read, under their own keys. */
  readonly isCopied: boolean;
  readonly labels: Readonly<Record<string, string>>;
}

const Labels = z.record(z.string(), z.string()).catch({});

const Templated = z.object({
  metadata: z.object({ labels: Labels }),
  spec: z.object({
    target: z
      .object({
        template: SecretTemplate.extend({ metadata: z.object({ labels: Labels }).nullish() }).nullish(),
      })
      .nullish(),
  }),
});

async function readContent({ api }: DatabasesContext, reader: SyncedSecret, call: Call): Promise<Content> {
  const { namespace, name } = reader;
  const doing = `reading ExternalSecret ${formatObjectName(reader)}`;
  const object = Templated.parse(await api.get({ kind: 'ExternalSecret', namespace, name }, doing, call));
  const template = object.spec.target?.template ?? undefined;
  // Without a template, External Secrets copies the ExternalSecret's own labels.
  const data = template?.data ?? {};
  return {
    data,
    isCopied: Object.keys(data).length === 0 || template?.mergePolicy === 'Merge',
    labels: template === undefined ? object.metadata.labels : (template.metadata?.labels ?? {}),
  };
}

/** Returns the changed Vault keys that one key of the Secret is built from. */
function propertiesIn(
  { data, isCopied }: Content,
  key: string,
  { reads }: SyncedSecret,
  { path, properties }: ValueChange,
): readonly PropertyName[] {
  // Threat: someone with write access to one namespace names a key `constructor`.
  const text = Object.hasOwn(data, key) ? data[key] : undefined;
  if (text === undefined && !isCopied) return [];
  const used = text === undefined ? [key] : propertiesInTemplate({ data: { [key]: text }, templateFrom: [] });
  const found = reads
    .filter((read) => read.path === path && (read.how === 'data' ? isUsed(used, read.secretKey) : true))
    .flatMap((read) => {
      if (read.how === 'data') return read.property ?? [];
      const names = properties ?? (used ?? []).flatMap((name) => PropertyName.safeParse(name).data ?? []);
      return names.filter((name) => isUsed(used, extractedAs(read, name)[0]));
    });
  return [...new Set(found)].filter((name) => properties?.includes(name) ?? true);
}

function isUsed(used: readonly string[] | undefined, name: string | undefined): boolean {
  return used === undefined || (name !== undefined && used.includes(name));
}

/** Undefined if there is no such object, or it no longer declares the user. */
async function readProgress(
  { api }: DatabasesContext,
  { kind, namespace, name, user }: DatabaseUserName,
  call: Call,
): Promise<Progress | undefined> {
  const doing = `reading ${kind} ${namespace}/${name}`;
  const object = await undefinedIfMissing(api.get({ kind, namespace, name }, doing, call));
  return object === undefined
    ? undefined
    : readUsers(kind, object).find((each) => each.user === user)?.progress;
}

/** The operator usually needs less than a second. */
const firstPauseMs = 50;

/**
 * How long to wait for an operator that doesn't report its progress. According to its source code, it starts as soon
 * as the Secret changes.
 */
const silentMs = 3_000;

async function awaitPassword(
  context: DatabasesContext,
  user: DatabaseUserName,
  { before, call }: { readonly before: readonly string[]; readonly call: Call },
): Promise<PasswordOutcome> {
  const { clock, pollMs } = context;
  const operator = operators[user.kind];
  let last: PasswordOutcome = { state: 'late', why: 'the API server doesn’t answer' };
  if (operator.isSilent === true) await clock.sleep(silentMs, call.signal).catch(() => undefined);
  const intervalMs = (pauses: number): number => backoff({ initialMs: firstPauseMs, maxMs: pollMs }, pauses);
  const outcome = await pollUntilDeadline({ clock, call }, { intervalMs }, async () => {
    try {
      last = outcomeOf(operator, before, await readProgress(context, user, call));
      if (last.state !== 'late') return last;
    } catch (error) {
      if (!isTransient(error) && !call.signal.aborted) throw error;
    }
    return undefined;
  });
  return outcome ?? last;
}

function silentOutcome(operator: string, problem: string | undefined): PasswordOutcome {
  if (problem !== undefined) return { state: 'late', why: problem };
  const why = `whether ${operator} has set it isn’t in its status: see whether the app can log in, and if not, whether ${operator} is running`;
  return { state: 'unprovable', why };
}

/** Returns `late` until the outcome is known. */
function outcomeOf(
  { operator, server, isSilent }: DatabaseOperator,
  before: readonly string[],
  progress: Progress | undefined,
): PasswordOutcome {
  if (progress === undefined) return { state: 'gone' };
  const { seen, set, problem } = progress;
  if (isSilent === true) return silentOutcome(operator, problem);
  if (seen === undefined || before.includes(seen)) {
    const why = problem ?? `${operator} hasn’t seen the new password: look whether its operator is running`;
    return { state: 'late', why, isUnchanged: problem === undefined && seen !== undefined && set === seen };
  }
  if (problem !== undefined) return { state: 'failed', why: problem };
  if (set === seen) return { state: 'set' };
  const why = `${operator} has the new password, but ${server} hasn’t taken it: look whether it is up`;
  return { state: 'late', why };
}
