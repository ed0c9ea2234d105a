import { z } from 'zod';
import { type Card, formatWords, sentence } from '../core/card.ts';
import { isFault } from '../core/errors.ts';
import { formatObjectName, type Namespace, RoleName, VaultMount, VaultPath } from '../core/names.ts';
import { describeDuration, nameOrCount, parseDuration, plural } from '../core/text.ts';
import { defineOperation, type OperationStatus, type StepContext } from '../engine/operation.ts';
import type { Consumer, Secret } from '../permissions/visible-secrets.ts';
import { type ExternalSecret, isFluxKind } from '../ports/cluster.ts';
import { credentialsPath, type SecretMetadata, type StaticRole } from '../ports/vault.ts';
import {
  canSync,
  consumerSteps,
  databaseSteps,
  findProblem,
  nextLines,
  readerSteps,
  restartedWords,
  syncAction,
} from './card.ts';
import { DatabaseUserProgress, findDatabaseSide, isUnfinished, planDatabaseUsers } from './databases.ts';
import {
  ConsumerProgress,
  formatWorkload,
  isUpToDate,
  mayRestart,
  prepareDelivery,
  ReaderProgress,
  restartConsumers,
  runsEverywhere,
  syncReaders,
  takeOverFromReloader,
  touchedNames,
} from './deliver.ts';
import { isTurnProven, type LoginTurn, readLoginTurn, recordProvenLogin } from './login-turns.ts';
import { databaseUserKey, readProvenVersion, readSeenSecrets, readVersionRecords } from './metadata.ts';
import {
  fetchPolicyStatuses,
  keepsPreviousValue,
  type PlanContext,
  planConsumers,
  planReaders,
  type RestartMode,
  type RestartRules,
} from './plan.ts';
import { confirmRegeneration } from './regeneration.ts';
import { recordProven } from './write.ts';

/** The newest value of a path or of a database's role, and what is known of its delivery. */
export interface Newest extends Pick<RestartRules, 'isOtherLogin'> {
  isReadBy(reader: ExternalSecret): boolean;
  /** ISO 8601; empty if nobody knows. */
  readonly writtenAt: string;
  /** Whether the Secrets had it at that time, too. */
  readonly isInSecret?: true;
  /** Whether an operation of the bot wrote it, and nothing but its restart brings it to the pods. */
  readonly isOurs: boolean;
  /** What a workload is marked with that was restarted for it. */
  readonly mark?: string | undefined;
  /** Whether the path has never had another version. */
  readonly isFirst?: boolean;
  /** Whether it was seen to run everywhere. */
  readonly isProven: boolean;
}

export interface NewestVersion extends Newest {
  readonly path: VaultPath;
  readonly version: number;
  /** By the database's user: the version of its Secret before this one was written. */
  readonly seenBefore: ReadonlyMap<string, string>;
}

export function newestVersion(
  path: VaultPath,
  { currentVersion: version, updatedTime, versions, custom }: SecretMetadata,
): NewestVersion {
  const record = readVersionRecords(custom).find((each) => each.version === version);
  return {
    isReadBy: ({ reads }) => reads.some((each) => each.path === path || path.startsWith(`${each.path}/`)),
    path,
    version,
    writtenAt: versions.find((each) => each.version === version)?.createdTime ?? updatedTime,
    isOurs: record !== undefined,
    isFirst: version === 1,
    mark: record?.operation,
    isProven: readProvenVersion(custom) === version,
    seenBefore: record === undefined ? new Map() : readSeenSecrets(custom, version),
  };
}

/**
 * Vault sets it by itself, too, and keeps no record of who asked. Undefined if nobody can say when it last did. `turn`: of two
 * logins, since when apps have this one.
 */
export function newestPassword(
  role: StaticRole,
  lastRotation: string | undefined,
  turn?: Pick<LoginTurn, 'active' | 'record'>,
): Newest {
  const path = credentialsPath(role);
  const isReadBy: Newest['isReadBy'] = ({ staticRoles = [] }) =>
    staticRoles.some((each) => credentialsPath(each) === path);
  const record = turn?.record;
  const base = { isReadBy, isProven: false, isOtherLogin: turn !== undefined && !isTurnProven(turn) };
  // Somebody has switched by hand, and nobody knows when.
  if (record?.key !== turn?.active.key) return { ...base, writtenAt: '', isOurs: false };
  if (record === undefined || record.lastRotation !== lastRotation)
    return { ...base, writtenAt: lastRotation ?? '', isOurs: false, mark: lastRotation };
  const { at: writtenAt, operation: mark, isProven } = record;
  return { ...base, writtenAt, isOurs: true, mark, isProven };
}

/** The last user that Vault has made for an ExternalSecret, which makes one at each refresh. */
export function newestUser({ namespace, name, refreshTime = '' }: ExternalSecret): Newest {
  return {
    isReadBy: (reader) => reader.namespace === namespace && reader.name === name,
    writtenAt: refreshTime,
    isInSecret: true,
    isOurs: false,
    isProven: false,
  };
}

/** Whether a workload's pods have a version. If they keep values until a restart, their last start tells. */
function hasVersion(consumer: Consumer, newest: Newest): 'yes' | 'no' | 'unknown' {
  const { workload } = consumer;
  const { isOurs, mark, isProven } = newest;
  if (isProven || !keepsPreviousValue(workload, newest)) return 'yes';
  // Only the restart for it is known to have come after the Secret changed.
  if (mark !== undefined && firstMark(workload) === mark) return 'yes';
  if (isOurs && isRestartedByHand(consumer)) return 'unknown';
  const isLeftToUs = workload.restartedBy.who !== 'reloader' && !isFluxKind(workload.kind);
  return isOurs && isLeftToUs ? 'no' : startedWith(consumer, newest);
}

/**
 * StatefulSets and DaemonSets don't report when their pods started, so their creation time is the only evidence. It counts
 * only for a path's first version: a recreated workload can adopt older pods, which may hold an earlier one.
 */
function isCreatedAfterOnlyVersion({ workload, reader }: Consumer, { isFirst, writtenAt }: Newest): boolean {
  const createdAfterMs = Date.parse(workload.createdAt ?? '') - Date.parse(writtenAt);
  return isFirst === true && createdAfterMs > parseDuration(reader.refreshInterval);
}

/** Of a workload that was restarted again with the value that it had: its mark without the time of that. */
function firstMark({ restartMark }: Consumer['workload']): string | undefined {
  return restartMark?.split('~', 1)[0];
}

/** Such as Dragonfly: whoever restarts it leaves no mark. */
function isRestartedByHand({ workload }: Consumer): boolean {
  return workload.restartedBy.who === 'no' && !isFluxKind(workload.kind) && keepsPreviousValue(workload);
}

function startedWith({ workload, reader }: Consumer, newest: Newest): 'yes' | 'no' | 'unknown' {
  if (isCreatedAfterOnlyVersion({ workload, reader }, newest)) return 'yes';
  const { writtenAt, isOurs, isInSecret } = newest;
  // Not a number if nobody knows when it started.
  const startedAfterMs = Date.parse(workload.rolledOutAt ?? '') - Date.parse(writtenAt);
  if (startedAfterMs > (startsForIt(workload, newest) ? 0 : parseDuration(reader.refreshInterval)))
    return 'yes';
  if (startedAfterMs > 0) return 'unknown';
  // External Secrets writes whole seconds, too: both may have been in the same one.
  const isBefore = isInSecret === true ? startedAfterMs < 0 : startedAfterMs <= 0;
  return isBefore || isOurs ? 'no' : 'unknown';
}

/**
 * Reloader restarts a workload as soon as the Secret changes, and Flux upgrades a release only for what has changed. Any other
 * restart may have come before the value was in the Secret.
 */
function startsForIt({ kind, restartedBy }: Consumer['workload'], { isOurs, isInSecret }: Newest): boolean {
  return restartedBy.who === 'reloader' || isInSecret === true || (kind === 'HelmRelease' && isOurs);
}

/** Whether a workload's pods lack the newest version: certainly (`no`) or possibly (`unknown`). */
export function isBehind(consumer: Consumer, newest: Newest, answer: 'no' | 'unknown'): boolean {
  return newest.isReadBy(consumer.reader) && hasVersion(consumer, newest) === answer;
}

/** Whether an ExternalSecret has read the newest value since it was written. Compares whole seconds. */
export function hasRead(reader: ExternalSecret, newest: Newest): boolean {
  if (newest.isProven || newest.writtenAt === '' || !newest.isReadBy(reader)) return true;
  const read = Date.parse(reader.refreshTime ?? '');
  return read >= Math.floor(Date.parse(newest.writtenAt) / 1000) * 1000;
}

export const SyncState = z.strictObject({
  target: z.string(),
  readers: z.array(ReaderProgress),
  databaseUsers: z.array(DatabaseUserProgress).default([]),
  consumers: z.array(ConsumerProgress),
  /** The versions that count as proven once they run everywhere. */
  versions: z.array(z.strictObject({ path: VaultPath, version: z.int() })),
  /** Of two that take turns, the one that counts as proven then. */
  login: z
    .strictObject({
      path: VaultPath,
      key: z.string(),
      role: z.strictObject({ mount: VaultMount, name: RoleName }),
      operation: z.string().optional(),
    })
    .optional(),
  /** Workloads whose version nobody knows. */
  unknown: z.array(z.string()),
  /** Whether the bot can restart any of these, and the actor may have it do so. */
  mayRestart: z.boolean(),
  syncMs: z.number(),
  rolloutMs: z.number(),
});

export type SyncState = z.infer<typeof SyncState>;

/** Finds what has to read a secret again, and what has to restart for its newest version. Changes nothing. */
export async function planSync(
  context: PlanContext,
  secret: Secret,
  { mode, regenerate }: { readonly mode: RestartMode; readonly regenerate?: boolean | undefined },
): Promise<SyncState> {
  const { vault, permissions, actor, call, settings, clock } = context;
  const versions = await Promise.all(
    secret.paths.map(async (path) => newestVersion(path, await vault.metadata(path, call))),
  );
  const turn = await readLoginTurn(context, secret.target);
  const roles = turn === undefined ? secret.staticRoles : [turn.active.role];
  const passwords = await Promise.all(
    roles.map(async (role) => {
      const read = await vault.staticRole(role, call).catch((error: unknown) => {
        if (!isFault(error) || call.signal.aborted) throw error;
        return undefined;
      });
      return newestPassword(role, read?.lastRotation, turn);
    }),
  );
  const all = context.secrets.consumersOf(secret.readers);
  const versionFor = (consumer: Consumer, answer: 'no' | 'unknown'): Newest | undefined =>
    [...versions, ...passwords].find((each) => isBehind(consumer, each, answer));
  const isMeant = (each: Consumer): boolean => {
    if (getsNewValues(each) || versionFor(each, 'no') !== undefined) return true;
    // Flux may reconcile once too often, and upgrades no release where nothing has changed.
    if (each.workload.kind === 'Kustomization' && versionFor(each, 'unknown') !== undefined) return true;
    return mode === 'all' && each.workload.kind !== 'HelmRelease' && !isRestartedByHand(each);
  };
  const consumers = all.filter(isMeant);
  const policyStatusOf = await fetchPolicyStatuses(context, consumers);
  const login = turn && unprovenLogin(turn);
  const planned = planConsumers(consumers, {
    mode,
    isOtherLogin: login !== undefined,
    allowed: (namespace) => mayRestart(permissions, actor, namespace),
    policyStatusOf,
  });
  const markOf = (name: string): string | undefined => {
    const found = consumers.find(({ workload }) => formatWorkload(workload) === name);
    if (found === undefined) return undefined;
    const lacked = versionFor(found, 'no') ?? versionFor(found, 'unknown');
    if (lacked !== undefined) return lacked.mark;
    // Whoever has it already is only restarted again under a new mark, which has to go on telling what it has.
    const known = firstMark(found.workload);
    const isMark = known !== undefined && [...versions, ...passwords].some(({ mark }) => mark === known);
    return isMark ? `${known}~${clock.now()}` : undefined;
  };
  const allowed = (namespace: Namespace): boolean => permissions.allows(actor, 'sync', { namespace });
  const unknown = all.filter(
    (each) =>
      !isMeant(each) &&
      versionFor(each, 'unknown') !== undefined &&
      (mode !== 'all' || isRestartedByHand(each)),
  );
  const restartable = unknown.filter((each) => !isRestartedByHand(each));
  return {
    target: secret.name,
    readers: confirmRegeneration(
      context,
      planReaders(secret.readers, policyStatusOf('ExternalSecret'), allowed),
      { doing: `syncing ${secret.name}`, regenerate, newCredentialsFor: secret.name },
    ),
    databaseUsers: await planDatabases(context, secret, { versions, isRestartForced: mode === 'all' }),
    consumers: planned.map((each) => ({ ...each, mark: markOf(formatWorkload(each)) })),
    versions: versions.filter(({ isProven }) => !isProven).map(({ path, version }) => ({ path, version })),
    login,
    unknown: [...new Set(unknown.map(({ workload }) => formatWorkload(workload)))],
    mayRestart:
      restartable.length > 0 &&
      restartable.every(({ workload }) => mayRestart(permissions, actor, workload.namespace)),
    syncMs: settings.syncSeconds * 1000,
    rolloutMs: settings.rolloutSeconds * 1000,
  };
}

/** Every sync replaces dynamic credentials and generated values. Without a restart, the pods would keep the old ones. */
function getsNewValues({ reader, workload }: Consumer): boolean {
  return (reader.dynamicRoles ?? reader.generated) !== undefined && keepsPreviousValue(workload);
}

/** Undefined if every app was seen to have it. */
function unprovenLogin({ path, active: { key, role }, record }: LoginTurn): SyncState['login'] {
  const known = record?.key === key ? record : undefined;
  return known?.isProven === true ? undefined : { path, key, role, operation: known?.operation };
}

/** The databases that may lack a version that was never seen to run everywhere. */
async function planDatabases(
  { cluster, call }: PlanContext,
  { readers }: Secret,
  {
    versions,
    isRestartForced,
  }: { readonly versions: readonly NewestVersion[]; readonly isRestartForced: boolean },
): Promise<DatabaseUserProgress[]> {
  const found = await Promise.all(
    versions
      .filter(({ isProven }) => !isProven)
      .map(async ({ path, seenBefore }) =>
        planDatabaseUsers(await findDatabaseSide(cluster, { readers, path }, call), isRestartForced).map(
          (each) => {
            const before = seenBefore.get(databaseUserKey(each));
            return { ...each, ...(before === undefined ? { mayBeSet: true } : { before }) };
          },
        ),
      ),
  );
  return found.flat();
}

/**
 * Has External Secrets read a secret again, and finishes what a rotation left undone: restarts what still has
 * an older version, and waits for the proof. Safe to repeat.
 */
export const sync = defineOperation({
  kind: 'sync',
  state: SyncState,
  card: syncCard,
  check,
  touches: ({ target, readers, consumers }) => touchedNames(target, readers, consumers),
  steps: [
    { name: 'prepare', run: prepareDelivery },
    { name: 'sync', run: syncReaders },
    { name: 'restart', run: restart },
    { name: 'prove', run: prove },
  ],
});

function isAnyReloaded({ consumers }: SyncState): boolean {
  return consumers.some((each) => each.by === 'reloader' && isUnfinished(each));
}

/** Reloader begins its restarts within this time. */
const reloaderDelayMs = 5_000;

async function restart(context: StepContext<SyncState>): Promise<void> {
  if (isAnyReloaded(context.state)) {
    await context.clock.sleep(reloaderDelayMs, context.call.signal);
    await takeOverFromReloader(context);
  }
  await restartConsumers(context);
}

async function prove(context: StepContext<SyncState>): Promise<void> {
  if (!isDone(context.state)) return;
  const { versions, login } = context.state;
  for (const { path, version } of versions) await recordProven(context, path, version);
  if (login !== undefined)
    await recordProvenLogin(context, { ...login, operation: login.operation ?? context.id });
}

function isDone(state: SyncState): boolean {
  return state.readers.length > 0 && runsEverywhere(state) && state.unknown.length === 0;
}

function syncCard(state: SyncState, { phase, fault, tookMs }: OperationStatus): Card {
  const { target } = state;
  const steps = [
    ...readerSteps(state.readers, 'what Vault holds now'),
    ...databaseSteps(state.databaseUsers),
    ...consumerSteps(state.consumers),
  ];
  if (phase === 'working') return { state: 'working', title: `Syncing ${target}`, steps };
  const details = [`Took ${describeDuration(tookMs)}.`];
  if (fault === undefined) return { ...endedCard(state), steps, details };
  const isFrozen = fault.code === 'frozen';
  const isPartly = state.readers.some(isUpToDate);
  return {
    state: isPartly ? 'warning' : 'failure',
    title: `${target} was ${isPartly ? 'only partly' : 'not'} synced`,
    lines: [
      formatWords(`${sentence(fault.wrong)} ${isFrozen ? '' : fault.state}`.trim()),
      ...(isFrozen ? nextLines(state, target, isFrozen) : [formatWords(fault.next)]),
    ],
    steps,
    details,
    actions: [syncAction(target, isFrozen)],
  };
}

function endedCard(state: SyncState): Pick<Card, 'state' | 'title' | 'lines' | 'actions'> {
  const { target, readers, unknown } = state;
  const problem = findProblem(state, 'value');
  if (problem !== undefined) {
    return {
      state: 'warning',
      title: problem.title,
      lines: [problem.why, ...nextLines(state, target)].filter((line) => line !== ''),
      actions: canSync(state) ? [syncAction(target)] : [],
    };
  }
  const has = `${nameOrCount(readers.map(formatObjectName), 'ExternalSecret')} ${plural(readers.length, 'has', 'have')} what Vault holds now.`;
  if (unknown.length === 0) {
    return {
      state: readers.length === 0 ? 'warning' : 'success',
      title: `${target} is up to date`,
      lines: [`${has}${restartedWords(state)}`],
    };
  }
  const names = nameOrCount(unknown, 'workload');
  return {
    state: 'info',
    title: `${target} is synced; ${names} may need a restart`,
    lines: [`${has} Whether ${names} restarted since it was written can’t be told.`],
    actions: state.mayRestart
      ? [{ label: 'Restart', command: `secret sync ${target} --restart`, style: 'primary' }]
      : [],
  };
}

/** Checks the right in every namespace where a sync is still to be done. */
function check({ state, permissions, actor }: StepContext<SyncState>): void {
  for (const reader of state.readers.filter(isUnfinished)) {
    permissions.require(actor, 'sync', { namespace: reader.namespace });
  }
}
