/**
 * Works out, for `secret status`, which ExternalSecrets, workloads and databases have the newest version of a secret.
 */

import { otherHolder } from '../../../src/changes/delivery/inventory.ts';
import {
  findHealthProblem,
  type ObservedConsumer,
  observeConsumers,
  unhealthyState,
} from '../../../src/changes/delivery/observe-pods.ts';
import { findOtherHolders, uniqueHolders } from '../../../src/changes/delivery/other-holders.ts';
import { findDatabaseUsage } from '../../../src/changes/delivery/plan/database-usage.ts';
import { keepsPreviousValue } from '../../../src/changes/delivery/plan/restart-decision.ts';
import { formatWorkload, type OtherHolder } from '../../../src/changes/delivery/state.ts';
import { findUnusedSecrets } from '../../../src/changes/delivery/unused-secrets.ts';
import { currentLocations } from '../../../src/changes/holders/current-locations.ts';
import {
  hasRead,
  mayHaveReadStale,
  type NewestValue,
  type NewestVersion,
} from '../../../src/changes/holders/newest-value.ts';
import { unsupportedPathHolder } from '../../../src/changes/holders/unsupported-holders.ts';
import { predictVersionEffects } from '../../../src/changes/holders/version-effects.ts';
import { isBehind, isOutdated } from '../../../src/changes/holders/workload-values.ts';
import { withReading } from '../../../src/changes/reading/reading.ts';
import type { Holder, HolderState, Inventory } from '../../../src/changes/verdict/inventory.ts';
import { attempt } from '../../../src/core/async/interruption.ts';
import { formatPlainName } from '../../../src/core/names/locate.ts';
import { formatObjectName, lowerCase } from '../../../src/core/names/names.ts';
import { staleCacheLinesBesideHolders } from '../../../src/core/ports/cluster.ts';
import type { SyncedSecret } from '../../../src/core/ports/secret-sync.ts';
import { isReconciled, isRereadingUnknown } from '../../../src/core/ports/workloads.ts';
import { type CreationRefusal, isFailure } from '../../../src/core/reasons/pods.ts';
import type { Reason } from '../../../src/core/reasons/reason.ts';
import { unsupportedPathsOf } from '../../../src/engine/permissions/unsupported-paths.ts';
import type { Consumer, Secret } from '../../../src/engine/permissions/visible-secrets.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import type { PathStatus } from './reads.ts';

/** The inventory, in the groups that the card and the JSON result show separately. */
export interface StatusInventory {
  readonly externalSecrets: readonly (Holder & { readonly reader: SyncedSecret })[];
  readonly workloads: readonly (Holder & Pick<Consumer, 'workload'>)[];
  /** Databases, and other objects that the bot can detect but not verify, such as copies of the Secret. */
  readonly others: Inventory;
  /** Vault paths and cluster caches that can't be relied on. The card explains these in its own lines. */
  readonly sources: Inventory;
  /** The holders above that only get the value through an ExternalSecret that the user didn't ask about. */
  readonly neighbours: ReadonlySet<Holder>;
}

/** The ExternalSecrets of the secret's name in every cluster, and every reader of a path that the user typed instead. */
function namedReaders(
  { target, readers, paths, where, namedPath }: Secret,
  typed: string,
): Secret['readers'] {
  const path = typed === lowerCase(where) ? paths[0] : namedPath;
  return readers.filter(
    (each) =>
      formatPlainName(each) === formatPlainName(target) || each.reads.some((read) => read.path === path),
  );
}

export function allHolders({ externalSecrets, workloads, others, sources }: StatusInventory): Inventory {
  return [...externalSecrets, ...workloads, ...others, ...sources];
}

type Found = readonly [unused: readonly OtherHolder[], unverifiable: readonly OtherHolder[]];

export async function takeInventory(
  context: CommandContext,
  secret: Secret,
  paths: readonly PathStatus[],
  typed: string,
): Promise<StatusInventory> {
  const values = paths.flatMap((each) => each.newest ?? []);
  const [{ versions, others, doubtAbout }, observed] = await Promise.all([
    predictVersionEffects(context, values.filter(isVersion)),
    withReading(context, values.filter(isVersion), context.secrets.consumersOf(secret.readers)).then(
      (consumers) => observeConsumers(context, consumers),
    ),
  ]);
  const newest = [...versions, ...values.filter((each) => !isVersion(each))];
  const unusable = paths.filter(({ known, missing }) => !known || missing.length > 0);
  const externalSecrets = secret.readers.map((reader) => ({
    type: 'external-secret' as const,
    name: nameReader(reader),
    namespace: reader.namespace,
    reader,
    ...readerState(reader, newest, { canCompare: unusable.length === 0, doubt: doubtAbout(reader) }),
  }));
  const unverified = new Set(
    externalSecrets.filter(({ state }) => state !== 'verified').map(({ reader }) => formatObjectName(reader)),
  );
  const consumers = Map.groupBy(observed, ({ workload }) => formatWorkload(workload));
  const workloads = [...consumers].flatMap(([name, uses]) =>
    uses.slice(0, 1).map(({ workload, pods }) => ({
      type: isReconciled(workload.kind) ? ('other' as const) : ('workload' as const),
      name,
      namespace: workload.namespace,
      workload,
      ...withHealth(
        valueState(uses, newest, unverified),
        pods && findHealthProblem(pods, context.clock, context.settings),
        workload.creationRefusal,
      ),
    })),
  );
  // `findOtherHolders` reports each named cluster that it couldn't check, so those don't prevent the search.
  const isCacheCurrent = staleCacheLinesBesideHolders(context.cluster).length === 0;
  const search = async (readers: Secret['readers']): Promise<Found> => {
    if (!isCacheCurrent) return [[], []];
    const locations = currentLocations({ ...secret, readers }, newest);
    return await Promise.all([
      findUnusedSecrets(context, readers, locations.secrets),
      findOtherHolders(context, locations),
    ]);
  };
  const named = namedReaders(secret, typed);
  // A search doesn't say which Secret led to a holder, and cuts a long list short, so the named ones get their own.
  const [databases, [unused, unverifiable], ofNamed] = await Promise.all([
    Promise.all(versions.map((version) => databaseHolders(context, secret, version))),
    search(secret.readers),
    named.length < secret.readers.length ? search(named) : undefined,
  ]);
  const sources = [...unusable.map(({ where }) => where), ...(isCacheCurrent ? [] : ['the cluster'])].map(
    (name): Holder => ({ type: 'other', name, state: 'unverifiable' }),
  );
  const unsupported = unsupportedPathsOf(secret.target, context.vault.mount).map(unsupportedPathHolder);
  const doubts = paths.flatMap((each) => each.doubts ?? []);
  const rest = uniqueHolders([
    ...unused,
    ...others,
    ...unverifiable,
    ...(ofNamed?.flat() ?? []),
    ...doubts,
  ]).map(otherHolder);
  const namesOf = (readers: Secret['readers'], found: Found): ReadonlySet<string> =>
    new Set([
      ...readers.map(nameReader),
      ...observed.flatMap(({ reader, workload }) =>
        readers.includes(reader) ? formatWorkload(workload) : [],
      ),
      ...found.flat().map((each) => otherHolder(each).name),
    ]);
  const all = namesOf(secret.readers, [unused, unverifiable]);
  const own = ofNamed === undefined ? all : namesOf(named, ofNamed);
  return {
    externalSecrets,
    workloads,
    others: [...databases.flat(), ...unsupported.map(otherHolder), ...rest],
    sources,
    neighbours: new Set(
      [...externalSecrets, ...workloads, ...rest].filter(({ name }) => all.has(name) && !own.has(name)),
    ),
  };
}

function nameReader(reader: SyncedSecret): string {
  return `ExternalSecret ${formatObjectName(reader)}`;
}

function isVersion(value: NewestValue): value is NewestVersion {
  return 'version' in value;
}

type Finding = Pick<Holder, 'state' | 'reason'>;

/** `canCompare` is false if the newest version is unknown, so that there is nothing to compare with. */
function readerState(
  reader: SyncedSecret,
  newest: readonly NewestValue[],
  { canCompare, doubt }: { readonly canCompare: boolean; readonly doubt: Reason | undefined },
): Finding {
  const pinned = newest.flatMap((each) => pinnedVersion(reader, each) ?? []);
  if (pinned.length > 0) return { state: 'stale', reason: { code: 'version-pinned', versions: pinned } };
  if (newest.some((version) => !hasRead(reader, version))) return { state: 'stale' };
  if (!canCompare || reader.ready.status !== 'True') return { state: 'unverifiable' };
  if (newest.some((each) => mayHaveReadStale(reader, each)))
    return { state: 'unverifiable', reason: { code: 'standby-read', unconfirmed: [] } };
  const [reason = doubt] = reader.unverifiable;
  return reason === undefined ? { state: 'verified' } : { state: 'unverifiable', reason };
}

/** The older version that the ExternalSecret asks Vault for, if any. */
function pinnedVersion({ reads }: SyncedSecret, newest: NewestValue | NewestVersion): string | undefined {
  if (!('version' in newest)) return undefined;
  const current = [undefined, String(newest.version)];
  return reads.find(({ path, version }) => path === newest.path && !current.includes(version))?.version;
}

/** A failure matters more than an old value, and an old value matters more than any doubt about a workload's health. */
function withHealth(
  value: Finding,
  problem: Reason | undefined,
  refusal: CreationRefusal | undefined,
): Finding {
  const finding =
    problem === undefined || (value.state === 'stale' && !isFailure(problem))
      ? value
      : unhealthyState(problem);
  const needsPods = finding.state === 'stale' || problem?.code === 'no-pods';
  return refusal !== undefined && needsPods
    ? { ...finding, reason: { code: 'pods-refused', refusal } }
    : finding;
}

function valueState(
  uses: readonly ObservedConsumer[],
  newest: readonly NewestValue[],
  unverifiedReaders: ReadonlySet<string>,
): Finding {
  const isAnyBehind = (answer: 'no' | 'unknown'): boolean =>
    uses.some((each) => newest.some((version) => isBehind(each, version, answer)));
  const outdated = uses.filter((each) => isOutdated(each, newest));
  const isStale = outdated.some(({ workload }) => !isRereadingUnknown(workload));
  if (uses.some(({ workload }) => workload.hasValuesError))
    return { state: isStale ? 'stale' : 'unverifiable', reason: { code: 'values-error' } };
  if (isStale) return staleState(uses, newest);
  if (outdated.length > 0) return { state: 'unverifiable', reason: { code: 'may-not-reread' } };
  if (isAnyBehind('no')) return { state: 'unverifiable', reason: { code: 'restarted-in-same-second' } };
  if (isAnyBehind('unknown')) return { state: 'unverifiable', reason: { code: 'no-restart-seen' } };
  if (uses.some(({ reader }) => unverifiedReaders.has(formatObjectName(reader))))
    return { state: 'unverifiable' };
  const state: HolderState = uses.some(({ workload }) => keepsPreviousValue(workload))
    ? 'verified'
    : 'no-restart-needed';
  return { state };
}

/** A failed upgrade isn't dated, but it may have applied whatever the Secret has. */
function staleState(uses: readonly Consumer[], newest: readonly NewestValue[]): Finding {
  const message = uses[0]?.workload.applyFailure;
  const isSynced = uses.every(({ reader }) => newest.every((each) => hasRead(reader, each)));
  return message !== undefined && isSynced
    ? { state: 'unverifiable', reason: { code: 'reconcile-failed', message } }
    : { state: 'stale' };
}

/**
 * Lists the database users as unverifiable, unless this version is recorded as verified or is the path's only one. A
 * database doesn't report which password it has, so the bot can't check that now.
 */
async function databaseHolders(
  context: CommandContext,
  { readers }: Secret,
  { path, isProven, isOnlyVersion }: NewestVersion,
): Promise<Inventory> {
  if (isProven || isOnlyVersion === true) return [];
  return attempt(context.call, async () => {
    const { users, unchecked } = await findDatabaseUsage(context, { readers, path }, context.call);
    const known = users.map(
      ({ namespace, server, user }): Holder => ({
        type: 'database-user',
        name: `${server} user ${user}`,
        namespace,
        state: 'unverifiable',
        reason: { code: 'database-not-verified' },
      }),
    );
    return [...known, ...unchecked.map(otherHolder)];
  }).recover(({ problem }): Inventory => {
    const reason = { code: 'request-failed', error: problem } as const;
    return [{ type: 'database-user', name: 'Databases', state: 'unverifiable', reason }];
  });
}
