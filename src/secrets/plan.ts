import type { Call } from '../core/call.ts';
import { ChatelaineError, isFault } from '../core/errors.ts';
import { formatObjectName, type Namespace, PropertyName, type VaultPath } from '../core/names.ts';
import { closestMatch, describeDuration, plural, quote, shortDuration } from '../core/text.ts';
import type { RequestContext, Settings } from '../engine/operation.ts';
import type { Consumer, Secret } from '../permissions/visible-secrets.ts';
import {
  type ExternalSecret,
  extractedAs,
  type FinalReason,
  type GuardedKind,
  isFluxKind,
  type PolicyStatus,
  type SecretRead,
  type Workload,
  type WorkloadKind,
} from '../ports/cluster.ts';
import { describeMaxVersions, type KeyTree, type SecretMetadata, type Vault } from '../ports/vault.ts';
import {
  assertAllFollow,
  assertNoneFails,
  type DatabaseSide,
  type DatabaseUserProgress,
  findDatabaseSide,
  isSetInDatabase,
  planDatabaseUsers,
} from './databases.ts';
import { type ConsumerProgress, leftAlone, mayRestart, type ReaderProgress } from './deliver.ts';
import { readProvenVersion, readWriteTimes } from './metadata.ts';
import { findLeaves, findStructuredKeys, hasKey, readKeyTree } from './nested-keys.ts';
import { assertUnprotected } from './protection.ts';
import { assertEditKeepsValues, confirmRegeneration } from './regeneration.ts';
import type { VersionState } from './write.ts';

/** `rotate`, `rotating`, `rotated`, and the flags for `/secret new` to propose a property that nothing reads yet. */
export interface VersionPlanWords {
  readonly verb: 'rotate' | 'set';
  readonly doing: string;
  readonly done: string;
  readonly newFlags: string;
}

export interface VersionContext extends PlanContext {
  /** Throws if the first values of these properties wait for somebody else's approval. */
  assertApproved(path: VaultPath, names: readonly PropertyName[], call: Call): Promise<void>;
}

export interface VersionRequest {
  readonly secret: Secret;
  readonly path: VaultPath;
  /** If empty, the only one that there is. */
  readonly properties: readonly PropertyName[];
  /** Properties of a merged proposal, which nothing in the cluster may read yet. */
  readonly approved?: readonly PropertyName[];
  readonly mode: RestartMode;
  readonly reason?: string | undefined;
  readonly regenerate?: boolean | undefined;
  /** The whole path goes back to an earlier version, so `properties` are its top-level keys, objects included. */
  readonly isRestore?: true;
  readonly words: VersionPlanWords;
}

export interface VersionPlan {
  readonly state: Omit<VersionState, 'properties'>;
  readonly properties: readonly PropertyName[];
  /** Properties that Vault has. */
  readonly existing: readonly PropertyName[];
  readonly tree: KeyTree;
  readonly custom: SecretMetadata['custom'];
  readonly databases: DatabaseSide;
}

/**
 * Finds everything that new values of one path will touch, or throws the reason for refusing. Changes
 * nothing. A property that Vault lacks is fine if an ExternalSecret reads it: only its value is missing.
 */
export async function planVersion(context: VersionContext, request: VersionRequest): Promise<VersionPlan> {
  const { vault, cluster, settings, clock } = context;
  const { secret, path, mode, words, approved = [] } = request;
  const target = secret.name;
  const { metadata, tree } = await readPath(context, path);
  const existing = request.isRestore ? request.properties : findLeaves(tree).names;
  const readers = cluster.readersOf(path);
  const assertPlain = (names: readonly PropertyName[]): void => {
    if (request.isRestore) return;
    const structured = findStructuredKeys({ target, path, tree, readers }, names, words.verb);
    assertUnprotected(`${words.doing} ${target}`, structured);
  };
  assertPlain(request.properties);
  const expected = [
    ...approved,
    ...propertiesNamedByReaders(readers, path, existing),
    ...propertiesUsedByTemplates(readers, path).filter((name) => request.properties.includes(name)),
  ].filter((name) => !existing.includes(name) && !hasKey(tree, name));
  const where = `${vault.mount}/${path}`;
  const properties = chooseProperties({ ...request, existing, expected, where });
  // If no key was named, one has only just been chosen.
  assertPlain(properties);
  const created = properties.filter((name) => !existing.includes(name));
  if (created.length > 0) await context.assertApproved(path, created, context.call);
  assertOurs({ target, where, custom: metadata.custom, words });
  assertWithinLimits({ target, metadata, settings, now: clock.now(), words });
  const affected = readers.filter((reader) => isAffected(reader, path, properties));
  assertTaken(
    { target, words },
    affected.map((reader) => ({ reader, final: reasonForNoUpdates(reader, path, properties) })),
  );
  const databases = await findDatabaseSide(cluster, { readers: affected, path, properties }, context.call);
  const delivery = await planDelivery(context, { path, properties, mode, databases });
  if (properties.some((name) => isSetInDatabase(name, databases))) {
    assertAllFollow({ target, doing: words.doing }, delivery, mode !== 'none');
    // A first or entered value may be what repairs them.
    if (words.verb === 'rotate' && created.length === 0)
      assertNoneFails(target, affected, databases.carriers.users);
  }
  const state = {
    target,
    mount: vault.mount,
    path,
    reason: request.reason,
    before: metadata.currentVersion,
    write: { state: 'waiting' as const },
    ...delivery,
    readers: confirmRegeneration(context, delivery.readers, {
      ...request,
      doing: `${words.doing} ${target}`,
    }),
    lastProvenVersion: readProvenVersion(metadata.custom),
  };
  return { state, properties, existing, tree, custom: metadata.custom, databases };
}

type PathMetadata = Pick<
  SecretMetadata,
  'currentVersion' | 'custom' | 'versions' | 'maxVersions' | 'maxVersionsIs'
>;

async function readPath(
  { vault, call }: PlanContext,
  path: VaultPath,
): Promise<{ readonly metadata: PathMetadata; readonly tree: KeyTree }> {
  try {
    const [metadata, tree] = await Promise.all([vault.metadata(path, call), readKeyTree(vault, path, call)]);
    return { metadata, tree };
  } catch (error) {
    if (!isFault(error, 'vault-missing')) throw error;
    const metadata = {
      currentVersion: 0,
      custom: {},
      versions: [],
      maxVersions: 10,
      maxVersionsIs: 'default' as const,
    };
    return { metadata, tree: new Map() };
  }
}

/**
 * The properties of a path that ExternalSecrets refer to by name, so they may be created. Any other name
 * would be a mistake, or would reach readers that nobody approved. `smtp.password` may be read from the JSON
 * in `smtp`: then it isn't a property.
 */
export function propertiesNamedByReaders(
  readers: readonly ExternalSecret[],
  path: VaultPath,
  existing: readonly PropertyName[],
): readonly PropertyName[] {
  const names = readers.flatMap(({ reads }) =>
    reads.flatMap((read) =>
      read.how === 'data' && read.path === path && read.property !== undefined ? [read.property] : [],
    ),
  );
  return names.filter((name) => !existing.some((each) => name.startsWith(`${each}.`)));
}

/**
 * The properties that an ExternalSecret reads by name and that Vault lacks, of the first path that lacks any. Throws
 * what reading Vault throws.
 */
export async function findMissingProperties(
  secret: ExternalSecret,
  vault: Pick<Vault, 'properties'>,
  call: Call,
): Promise<readonly PropertyName[]> {
  for (const path of new Set(secret.reads.map((read) => read.path))) {
    const existing = await vault.properties(path, call).catch((error: unknown): readonly PropertyName[] => {
      if (isFault(error, 'vault-missing')) return [];
      throw error;
    });
    const missing = propertiesNamedByReaders([secret], path, existing).filter(
      (name) => !existing.includes(name),
    );
    if (missing.length > 0) return [...new Set(missing)];
  }
  return [];
}

/**
 * The names that templates use if an ExternalSecret reads the whole path. Some of them may be other literals,
 * so this only confirms a name that somebody requested.
 */
export function propertiesUsedByTemplates(
  readers: readonly ExternalSecret[],
  path: VaultPath,
): readonly PropertyName[] {
  return readers
    .filter(({ reads }) => reads.some((read) => read.how === 'extract' && read.path === path))
    .flatMap(({ template }) => template?.takes ?? [])
    .flatMap((name) => PropertyName.safeParse(name).data ?? []);
}

interface Refusal {
  readonly target: string;
  /** `kv/media/jellyfin` */
  readonly where: string;
  readonly words: Pick<VersionPlanWords, 'doing'>;
}

/** Throws not-rotatable if a new property would be overwritten, or never reach the Secret. */
export async function assertCanAdd(
  context: Pick<PlanContext, 'vault' | 'call'>,
  reader: ExternalSecret,
  path: VaultPath,
): Promise<void> {
  const refusal = { target: formatObjectName(reader), words: { doing: 'adding to' } };
  const { custom } = await context.vault.metadata(path, context.call).catch((error: unknown) => {
    if (!isFault(error, 'vault-missing')) throw error;
    return { custom: {} };
  });
  assertOurs({ ...refusal, where: `${context.vault.mount}/${path}`, custom });
  assertTaken(refusal, [{ reader, final: reader.final }]);
  assertEditKeepsValues(reader, `adding to ${refusal.target}`);
}

/** A PushSecret marks what it writes, and writes it again at its next interval. */
function assertOurs({
  target,
  where,
  custom,
  words,
}: Refusal & { readonly custom: SecretMetadata['custom'] }): void {
  const manager = custom['managed-by'];
  if (manager === undefined) return;
  const isPushed = manager === 'external-secrets';
  throw new ChatelaineError({
    code: 'not-rotatable',
    doing: `${words.doing} ${target}`,
    wrong: `${isPushed ? 'a PushSecret' : quote(manager.slice(0, 60))} writes ${where} (managed-by in its metadata)`,
    state: 'It would overwrite a new value. Nothing changed.',
    next: isPushed
      ? `Change the value in the Secret that this PushSecret copies. If there is none any more, remove managed-by from the metadata.`
      : 'Change the value there. If nothing writes it any more, remove managed-by from the metadata.',
  });
}

/** Throws not-rotatable if nobody would take a new value. */
function assertTaken(
  { target, words }: Pick<Refusal, 'target' | 'words'>,
  reasons: readonly { readonly reader: ExternalSecret; readonly final: FinalReason | undefined }[],
): void {
  if (reasons.length === 0 || reasons.some(({ final }) => final === undefined)) return;
  throw new ChatelaineError({
    code: 'not-rotatable',
    doing: `${words.doing} ${target}`,
    wrong: reasons
      .map(({ reader, final }) => `${formatObjectName(reader)} would not take a new value: ${final?.why}`)
      .join('; '),
    state: 'Nothing changed.',
    next: `Change that in Git first: ${reasons.map(({ reader, final }) => `in ${formatObjectName(reader)} ${final?.fix}`).join('; ')}.`,
  });
}

interface PropertyChoice {
  readonly secret: Secret;
  readonly properties: readonly PropertyName[];
  /** Properties that the path has. */
  readonly existing: readonly PropertyName[];
  /** Properties that the path doesn't have yet, and that may be written too. */
  readonly expected?: readonly PropertyName[];
  /** `kv/media/jellyfin` */
  readonly where: string;
  readonly words: VersionPlanWords;
}

/**
 * Returns the named properties; if none were named, the only one that exists or is expected. Throws
 * no-such-property, with all of these as candidates.
 */
function chooseProperties(choice: PropertyChoice): readonly PropertyName[] {
  const { properties, existing, expected = [], secret, words } = choice;
  const all = [...new Set([...existing, ...expected])];
  const unknown = properties.filter((name) => !all.includes(name));
  const chosen = properties.length === 0 && all.length === 1 ? all : properties;
  if (unknown.length === 0 && chosen.length > 0) return [...new Set(chosen)];
  const { wrong, next } =
    unknown.length > 0 ? unknownProperties(choice, unknown, all) : noneNamed(choice, all);
  throw new ChatelaineError({
    code: 'no-such-property',
    doing: `${words.doing} ${secret.name}`,
    wrong,
    state: 'Nothing changed.',
    next,
    candidates: all,
    argument: 'properties',
  });
}

type MissingChoice = Pick<ChatelaineError, 'wrong' | 'next'>;

function unknownProperties(
  { secret, where, words }: PropertyChoice,
  unknown: readonly PropertyName[],
  all: readonly PropertyName[],
): MissingChoice {
  return {
    wrong: `${where} has no ${unknown.join(', ')}`,
    next: `${suggestProperties(unknown, all)}To add a new one: \`/secret new ${secret.name} ${unknown.join(' ')}${words.newFlags}\``,
  };
}

function noneNamed(
  { secret, expected = [], where, words }: PropertyChoice,
  all: readonly PropertyName[],
): MissingChoice {
  if (all.length === 0) {
    return {
      wrong: `${where} has no property, and no ExternalSecret asks for one by name`,
      next: `To add the first one: \`/secret new ${secret.name} NAME${words.newFlags}\``,
    };
  }
  const command = `/secret ${words.verb} ${secret.name}`;
  const missing =
    expected.length === 0
      ? ''
      : ` Vault has no ${expected.join(', ')} yet: naming it writes its first value.`;
  return {
    wrong: `it has ${all.length} values, and you didn’t say which`,
    next: `Say it: ${all
      .slice(0, 5)
      .map((name) => `\`${command} ${name}\``)
      .join(' or ')}.${missing}`,
  };
}

function suggestProperties(unknown: readonly PropertyName[], all: readonly PropertyName[]): string {
  const similar = unknown.flatMap((name) => closestMatch(name, all) ?? []);
  if (similar.length === unknown.length) return `Did you mean ${similar.join(', ')}? `;
  return all.length === 0 ? '' : `There ${plural(all.length, 'is', 'are')} ${all.join(', ')}. `;
}

const dayMs = 24 * 60 * 60_000;

/**
 * Threat: KV v2 keeps `max_versions` versions (10 by default) and drops the oldest, so anyone who may write
 * could destroy the last good value by writing often, without any right to delete. Throws limit-reached well
 * before that: after `rotationsPerDay` in 24 hours, or half of `max_versions`; and during the pause after the
 * last write.
 */
function assertWithinLimits(check: {
  readonly target: string;
  readonly metadata: PathMetadata;
  readonly settings: Settings;
  readonly now: number;
  readonly words: VersionPlanWords;
}): void {
  const { metadata, settings, now } = check;
  const recent = readWriteTimes(metadata)
    .map((record) => ({ ...record, ageMs: now - Date.parse(record.at) }))
    // A record from a clock that was ahead counts too, but its age isn't known.
    .filter(({ ageMs }) => Math.abs(ageMs) < dayMs);
  const [last] = recent;
  if (last !== undefined && last.ageMs >= 0 && last.ageMs < settings.pauseSeconds * 1000) {
    throw limitError(
      check,
      `it was ${check.words.done} ${describeDuration(last.ageMs)} ago as v${last.version}`,
      pauseRule(settings),
    );
  }
  const limit = Math.max(1, Math.min(settings.rotationsPerDay, Math.floor(metadata.maxVersions / 2)));
  if (recent.length < limit) return;
  const proven = readProvenVersion(metadata.custom);
  const good = proven === undefined ? '' : ` The last proven version is v${proven}.`;
  throw limitError(
    check,
    `it was ${check.words.done} ${recent.length} times in 24 hours`,
    `The limit is ${limit}, so that the last good version isn't dropped: Vault keeps ${describeMaxVersions(metadata)}.${good} Find out why it is ${check.words.done} so often.`,
  );
}

function limitError(
  { target, words }: { readonly target: string; readonly words: VersionPlanWords },
  wrong: string,
  next: string,
): ChatelaineError {
  return new ChatelaineError({
    code: 'limit-reached',
    doing: `${words.doing} ${target}`,
    wrong,
    state: 'Nothing changed.',
    next,
  });
}

function pauseRule({ pauseSeconds }: Settings): string {
  return `Two rotations of one path are at least ${pauseSeconds} s apart; look at the first with /secret status.`;
}

export type PlanContext = Pick<
  RequestContext,
  'actor' | 'call' | 'clock' | 'cluster' | 'permissions' | 'secrets' | 'settings' | 'vault'
>;

export interface DeliveryRequest {
  readonly path: VaultPath;
  readonly properties: readonly PropertyName[];
  readonly mode: RestartMode;
  readonly databases: DatabaseSide;
}

/** needed: workloads that wouldn't get the new value otherwise. */
export type RestartMode = 'needed' | 'all' | 'none';

export interface DeliveryPlan {
  readonly readers: ReaderProgress[];
  readonly databaseUsers: DatabaseUserProgress[];
  readonly consumers: ConsumerProgress[];
  readonly syncMs: number;
  readonly rolloutMs: number;
}

/** Finds all ExternalSecrets and workloads that these properties reach, and decides what to do with each. */
export async function planDelivery(context: PlanContext, request: DeliveryRequest): Promise<DeliveryPlan> {
  const { cluster, secrets, actor, settings } = context;
  const readers = cluster
    .readersOf(request.path)
    .filter((each) => isAffected(each, request.path, request.properties));
  const consumers = secrets
    .consumersOf(readers)
    .filter((each) => mayTake(each, request.path, request.properties));
  const policyStatusOf = await fetchPolicyStatuses(context, consumers);
  return {
    readers: readers.map((reader) => {
      const final = reasonForNoUpdates(reader, request.path, request.properties);
      const problem =
        final === undefined ? syncProblem(reader, policyStatusOf('ExternalSecret')) : describeFinal(final);
      return planReader(reader, problem);
    }),
    databaseUsers: planDatabaseUsers(request.databases, request.mode === 'all'),
    consumers: planConsumers(consumers, {
      mode: request.mode,
      allowed: (namespace) => mayRestart(context.permissions, actor, namespace),
      policyStatusOf,
    }),
    syncMs: settings.syncSeconds * 1000,
    rolloutMs: settings.rolloutSeconds * 1000,
  };
}

/** For people. */
export function describeFinal({ why, fix }: FinalReason): string {
  return `${why}; to change that, ${fix} in Git`;
}

/** Whether an ExternalSecret reads one of these properties. */
export function isAffected(
  reader: ExternalSecret,
  path: VaultPath,
  properties: readonly PropertyName[],
): boolean {
  return readsOf(reader, path, properties).length > 0;
}

function readsOf(
  { reads }: ExternalSecret,
  path: VaultPath,
  properties: readonly PropertyName[],
): readonly SecretRead[] {
  return reads.filter((read) => {
    if (read.how === 'find') return path === read.path || path.startsWith(`${read.path}/`);
    if (read.path !== path) return false;
    const { property } = read;
    if (property === undefined) return true;
    return properties.some(
      (each) => property === each || property.startsWith(`${each}.`) || each.startsWith(`${property}.`),
    );
  });
}

/** Whether one of these properties can be in the keys of the Secret that a workload takes. */
function mayTake(
  { workload: { keys }, reader }: Consumer,
  path: VaultPath,
  properties: readonly PropertyName[],
): boolean {
  if (keys === undefined || reader.isPlain !== true || reader.generated !== undefined) return true;
  return readsOf(reader, path, properties).some((read) => {
    const { how, secretKey } = read;
    if (how === 'data') return secretKey === undefined || keys.includes(secretKey);
    return (
      how === 'find' ||
      properties.flatMap((property) => extractedAs(read, property)).some((key) => keys.includes(key))
    );
  });
}

/** Why a reader never takes new values of these properties, and the fix in Git; undefined if it does. */
export function reasonForNoUpdates(
  reader: ExternalSecret,
  path: VaultPath,
  properties: readonly PropertyName[],
): FinalReason | undefined {
  const versions = readsOf(reader, path, properties).map(({ version }) => version);
  if (reader.final !== undefined || versions.includes(undefined)) return reader.final;
  return {
    why: `it pins version ${[...new Set(versions)].join(', ')}`,
    fix: 'take out remoteRef.version',
  };
}

/** Whether the admission policy is in force for ExternalSecrets, and for the kinds of these workloads. */
export async function fetchPolicyStatuses(
  { cluster, call }: Pick<PlanContext, 'cluster' | 'call'>,
  consumers: readonly Consumer[],
): Promise<ConsumerRules['policyStatusOf']> {
  const kinds = new Set<GuardedKind>(['ExternalSecret']);
  for (const { workload } of consumers) if (isGuarded(workload.kind)) kinds.add(workload.kind);
  const statuses = new Map<GuardedKind, PolicyStatus>();
  await Promise.all(
    [...kinds].map(async (kind) => statuses.set(kind, await cluster.policyStatus(kind, call))),
  );
  return (kind) => statuses.get(kind) ?? { state: 'unknown', why: 'it was not asked for' };
}

function isGuarded(kind: WorkloadKind): kind is WorkloadKind & GuardedKind {
  return kind !== 'CronJob' && kind !== 'HelmRelease';
}

/** Readers in namespaces where the actor has no right are listed too, as skipped. */
export function planReaders(
  readers: readonly ExternalSecret[],
  policyStatus: PolicyStatus,
  allowed: (namespace: Namespace) => boolean,
): ReaderProgress[] {
  return readers.map((reader) =>
    planReader(
      reader,
      allowed(reader.namespace)
        ? syncProblem(reader, policyStatus)
        : notAsked(reader, `you have no right in ${reader.namespace}`),
    ),
  );
}

function planReader({ namespace, name }: ExternalSecret, problem: string | undefined): ReaderProgress {
  return problem === undefined
    ? { namespace, name, state: 'waiting' }
    : { namespace, name, state: 'skipped', why: problem };
}

function syncProblem(reader: ExternalSecret, policyStatus: PolicyStatus): string | undefined {
  const problem = policyProblem(policyStatus);
  return reader.unsyncable ?? (problem === undefined ? undefined : notAsked(reader, problem));
}

function notAsked({ unsyncable, refreshInterval }: ExternalSecret, why: string): string {
  const refresh =
    unsyncable === undefined
      ? `; External Secrets takes it by itself within ${shortDuration(refreshInterval)}`
      : '';
  return `not asked to sync: ${why}${refresh}`;
}

/** Why nothing may be changed. A transient problem doesn't count: it is checked again before the change. */
function policyProblem(status: PolicyStatus): string | undefined {
  return status.state === 'enforced' || ('isTransient' in status && status.isTransient)
    ? undefined
    : status.why;
}

export interface RestartRules {
  readonly mode: RestartMode;
  /** Threat: an app that read its login from a file when it started, and is locked out once that one ends. */
  readonly isOtherLogin?: boolean;
}

export interface ConsumerRules extends RestartRules {
  /** Whether the actor may have workloads of this namespace restarted. */
  readonly allowed: (namespace: Namespace) => boolean;
  readonly policyStatusOf: (kind: GuardedKind) => PolicyStatus;
}

/** Lists each workload once, however many of the Secrets it uses. */
export function planConsumers(consumers: readonly Consumer[], rules: ConsumerRules): ConsumerProgress[] {
  const planned = new Map<string, ConsumerProgress>();
  for (const { workload, reader } of consumers) {
    const key = `${workload.kind}/${formatObjectName(workload)}`;
    const before = planned.get(key);
    const readers = [...new Set([...(before?.readers ?? []), formatObjectName(reader)])];
    planned.set(key, { ...planConsumer(workload, rules), readers });
  }
  return [...planned.values()];
}

function planConsumer(workload: Workload, rules: ConsumerRules): ConsumerProgress {
  const { kind, namespace, name, restartedBy } = workload;
  const base = { kind, namespace, name, uses: [...workload.uses], readers: [] };
  if (restartedBy.who === 'reloader' || restartedBy.who === 'flux')
    return { ...base, by: restartedBy.who, state: 'waiting' };
  const why = restartedBy.who === 'no' ? restartedBy.why : reasonNotToRestart(workload, rules);
  return why === undefined
    ? { ...base, by: 'bot', state: 'waiting' }
    : {
        ...base,
        by: 'nobody',
        state: 'skipped',
        why,
        ...(keepsPreviousValue(workload, rules) ? { outdated: true } : {}),
      };
}

function reasonNotToRestart(
  workload: Workload,
  { mode, isOtherLogin, allowed, policyStatusOf }: ConsumerRules,
): string | undefined {
  if (mode === 'none') return `${leftAlone(workload)}, as asked`;
  if (mode === 'needed' && isOtherLogin !== true && !needsRestart(workload)) return describeUse(workload);
  if (!allowed(workload.namespace))
    return `${leftAlone(workload)}: you have no right in ${workload.namespace}`;
  if (!isGuarded(workload.kind)) return 'reads the new value at its next run';
  const problem = policyProblem(policyStatusOf(workload.kind));
  return problem === undefined ? undefined : `${leftAlone(workload)}: ${problem}`;
}

/** Environment variables and subPath mounts never change in a running pod, nor does what Flux has applied. */
function needsRestart({ kind, uses }: Workload): boolean {
  return isFluxKind(kind) || uses.includes('env') || uses.includes('subPath');
}

function describeUse({ uses }: Workload): string {
  return uses.includes('volume')
    ? 'mounts it as a file, which changes by itself within minutes: no restart'
    : 'reads it when a pod starts';
}

/**
 * Whether running pods keep the previous value until a restart, or what Flux has applied until it reconciles. Pods that
 * start later read the new one.
 */
export function keepsPreviousValue(
  workload: Workload,
  { isOtherLogin = false }: Pick<RestartRules, 'isOtherLogin'> = {},
): boolean {
  const { kind, replicas } = workload;
  return isFluxKind(kind) || (kind !== 'CronJob' && replicas > 0 && (isOtherLogin || needsRestart(workload)));
}
