/** Plans a sync from the newest values in Vault. */

import { fallBackTo } from '../../../core/async/interruption.ts';
import { isOutsideRequest } from '../../../core/names/locate.ts';
import type { VaultPath } from '../../../core/names/names.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { reconcilerOf } from '../../../core/ports/workloads.ts';
import { unsupportedPathsOf } from '../../../engine/permissions/unsupported-paths.ts';
import { type Consumer, pathsOf, type Secret } from '../../../engine/permissions/visible-secrets.ts';
import { passwordKeys } from '../../../keys/answer/password-usage.ts';
import type { Dated } from '../../../keys/metadata/dates.ts';
import { databaseUserKey } from '../../../keys/metadata/seen-secrets.ts';
import { findPendingKeys } from '../../../keys/metadata/unverified-writes.ts';
import { assertNoRefusal } from '../../../keys/refusals/refusal-error.ts';
import { unconfirmedKeys } from '../../../keys/state/assess.ts';
import { findLeaksInPods } from '../../../keys/state/leaks-in-use.ts';
import { keyStatesOf, setupOf } from '../../../keys/state/read.ts';
import { findKeysAwaitingUse } from '../../../keys/state/read-replacements.ts';
import { checkPasswordsSet } from '../../checks/path-checks.ts';
import { checkRestarts } from '../../checks/restarts.ts';
import { expectsPods, type ObservedConsumer, observeConsumers } from '../../delivery/observe-pods.ts';
import {
  choicesOf,
  type DeliveryChoices,
  type RestartHold,
  type RestartMode,
} from '../../delivery/plan/choices.ts';
import type { PlanContext } from '../../delivery/plan/context.ts';
import {
  type DatabaseUsage,
  findDatabaseUsage,
  planDatabaseUsers,
} from '../../delivery/plan/database-usage.ts';
import { unloadedClusters } from '../../delivery/plan/loading-clusters.ts';
import { planDelivery } from '../../delivery/plan/plan.ts';
import { keepsPreviousValue, mayRestart } from '../../delivery/plan/restart-decision.ts';
import { type DatabaseUserProgress, formatWorkload } from '../../delivery/state.ts';
import { type ActiveUser, readActiveUser } from '../../holders/active-user.ts';
import { currentLocations } from '../../holders/current-locations.ts';
import { findLastingDoubts } from '../../holders/doubts.ts';
import {
  hasRead,
  mayHaveReadStale,
  type NewestValue,
  type NewestVersion,
  newestPassword,
  newestVersion,
} from '../../holders/newest-value.ts';
import { findUnchangedBaseline } from '../../holders/pending-passwords.ts';
import { unsupportedPathHolder } from '../../holders/unsupported-holders.ts';
import { predictVersionEffects } from '../../holders/version-effects.ts';
import { baseRestartMark, isBehind, isRestartedByHand } from '../../holders/workload-values.ts';
import { planLeakedVersions, planRequestedDeletion } from '../../leaks/finish.ts';
import { withClientsHeld } from '../../login-checks/clients.ts';
import { planRepeatedLoginChecks } from '../../login-checks/plan.ts';
import { withReading } from '../../reading/reading.ts';
import { findUnreached, missingKeyHolders } from '../../references/holders.ts';
import { findEnteredKeys } from '../set/test-at-issuer.ts';
import { resyncedSuffix, type SyncState } from './state.ts';

interface SyncOptions extends DeliveryChoices {
  readonly hold?: RestartHold | undefined;
  readonly deleteLeaked?: boolean | undefined;
}

/** Finds the ExternalSecrets to sync and the workloads to restart for a secret's newest version. Changes nothing. */
export async function planSync(
  context: PlanContext,
  secret: Secret,
  options: SyncOptions,
): Promise<SyncState> {
  const { mode, deleteLeaked } = options;
  const { vault, permissions, actor, call, clock } = context;
  const unloaded = unloadedClusters(context.cluster);
  const paths = await Promise.all(
    secret.paths.map(async (path) => {
      if (deleteLeaked) permissions.require(actor, 'rotate', { namespace: secret.target.namespace, path });
      const metadata = await vault.metadata(path, call);
      assertNoRefusal(
        [checkPasswordsSet(context, { target: secret.name, path }, metadata)],
        `syncing ${secret.name}`,
      );
      return { path, metadata };
    }),
  );
  const { versions, others, doubtAbout } = await predictVersionEffects(
    context,
    paths.map(({ path, metadata }) => newestVersion(path, metadata)),
  );
  const activeUser = await readActiveUser(context, secret.target);
  const roles = activeUser === undefined ? secret.staticRoles : [activeUser.active.role];
  const passwords = await Promise.all(
    roles.map(async (role) => {
      const read = await vault.staticRole(role, call).catch(fallBackTo(undefined, call));
      return newestPassword(role, read, activeUser);
    }),
  );
  const all = await observeConsumers(
    context,
    await withReading(context, versions, context.secrets.consumersOf(secret.readers)),
  );
  const versionFor = (consumer: ObservedConsumer, answer: 'no' | 'unknown'): NewestValue | undefined =>
    [...versions, ...passwords].find((each) => isBehind(consumer, each, answer));
  const needsRestart = (each: ObservedConsumer): boolean => {
    if (getsNewValues(each) || versionFor(each, 'no') !== undefined) return true;
    const updates = reconcilerOf(each.workload.kind)?.updates;
    // If a Kustomization's version is unknown, reconcile it, because an extra reconcile is harmless. That wouldn't
    // work for a HelmRelease, which Flux upgrades only if its values have changed.
    if (updates === 'on-request' && versionFor(each, 'unknown') !== undefined) return true;
    const isStale = versions.some((version) => version.hadStaleRead && isBehind(each, version, 'unknown'));
    return (mode === 'all' || isStale) && isRestartable(each);
  };
  // If the user named a cluster, the ExternalSecrets in other clusters aren't synced. Treat one as up to date if its
  // status and its workloads already show the newest values, as `/secret status` does.
  const isCurrentElsewhere = (reader: SyncedSecret): boolean =>
    isOutsideRequest(context.view, reader) &&
    hasSynced(reader, [...versions, ...passwords]) &&
    doubtAbout(reader) === undefined &&
    all.every(
      (each) =>
        each.reader !== reader || (versionFor(each, 'no') ?? versionFor(each, 'unknown')) === undefined,
    );
  const current = new Set(secret.readers.filter(isCurrentElsewhere));
  const consumers = all.filter((each) => !current.has(each.reader) && needsRestart(each));
  const login = activeUser && unverifiedSwitch(activeUser);
  const databases = await planDatabases(context, secret, {
    versions,
    paths,
    isRestartForced: mode === 'all',
  });
  const doubts = await Promise.all(
    paths.map((each) => findLastingDoubts(context, { ...each, target: secret.name })),
  );
  const restarted = consumers.map(({ reader }) => reader);
  const unreached = await Promise.all(
    // `others` covers the keys that are known to have changed.
    versions.map(({ path, isProven, partial }) =>
      findUnreached(context, { path, keys: isProven || partial ? [] : undefined }, restarted),
    ),
  );
  const unheld = await planDelivery(
    context,
    {
      readers: secret.readers,
      consumers,
      others: [
        ...others,
        ...missingKeyHolders(unreached.flatMap(({ missing }) => missing)),
        ...databases.unchecked,
        ...doubts.flat(),
      ],
      unloaded,
      doubtAbout,
      locations: currentLocations(secret, [...versions, ...passwords]),
      hasRefreshed: (reader) =>
        current.has(reader) ||
        (doubtAbout(reader) === undefined && hasRefreshed(reader, [...versions, ...passwords])),
    },
    {
      ...choicesOf(options),
      hold: options.hold,
      isOtherLogin: login !== undefined,
      // A database password must reach all clusters at once. A user pair is exempt: both of its users can log in, so
      // the clusters can be updated one after the other.
      isPassword: databases.hasPassword || (activeUser === undefined && roles.length > 0),
      maySync: (namespace) => permissions.allows(actor, 'sync', { namespace }),
      activity: `syncing ${secret.name}`,
      newCredentialsFor: secret.name,
    },
  );
  // `--restart` is the way to deliver a value that its server may have after all.
  const delivery = await checkRestarts(context, unheld, paths, mode === 'all');
  const markFor = (consumer: ObservedConsumer, { mark, writtenAt }: NewestValue): string | undefined => {
    const stale = versions
      .filter((each) => mayHaveReadStale(consumer.reader, each))
      .map(({ version }) => version);
    if (stale.length === 0) return mark;
    // Pods that have the usual annotation may have started with the old value.
    const isOnlyPossiblyStale =
      mode !== 'all' && !getsNewValues(consumer) && versionFor(consumer, 'no') === undefined;
    return `${mark ?? writtenAt}~${isOnlyPossiblyStale ? stale.join('.') + resyncedSuffix : clock.now()}`;
  };
  const markOf = (name: string): string | undefined => {
    const found = consumers.find(({ workload }) => formatWorkload(workload) === name);
    if (found === undefined) return undefined;
    const missing = versionFor(found, 'no') ?? versionFor(found, 'unknown');
    if (missing !== undefined) return markFor(found, missing);
    // A workload that already has the value restarts again only if its restart annotation changes. Append the time to
    // the current annotation, so that its first part still shows which value the pods have.
    const known = baseRestartMark(found.workload);
    const isMark = known !== undefined && [...versions, ...passwords].some(({ mark }) => mark === known);
    return isMark ? `${known}~${clock.now()}` : undefined;
  };
  const unknown = all.filter((each) => !needsRestart(each) && versionFor(each, 'unknown') !== undefined);
  const restartable = unknown.filter(isRestartable);
  return withClientsHeld<SyncState>(context, {
    target: secret.name,
    ...delivery,
    ...planRepeatedLoginChecks(context, paths),
    ...(deleteLeaked ? await planRequestedDeletion(context, paths) : planLeakedVersions(context, paths)),
    databaseUsers: databases.users,
    consumers: delivery.consumers.map((each) => ({ ...each, mark: markOf(formatWorkload(each)) })),
    versions: paths.flatMap(({ path, metadata }) => {
      const confirms = unconfirmedKeys(keyStatesOf(setupOf(context, path), metadata));
      const version = metadata.currentVersion;
      const undelivered = [...findPendingKeys(metadata)];
      const unused = [...findKeysAwaitingUse(metadata)];
      const planned = {
        path,
        version,
        ...lastSyncOf(secret.readers.filter((each) => pathsOf(each).includes(path))),
        ...(undelivered.length > 0 && { undelivered }),
        ...(unused.length > 0 && { unused }),
        ...(findLeaksInPods(setupOf(context, path), metadata).length > 0 && { isLeak: true as const }),
        ...findEnteredKeys(context, path, metadata),
      };
      if (confirms.length > 0) return { ...planned, confirms };
      const isOpen = unused.length > 0 || versions.some((each) => each.path === path && !each.isProven);
      return isOpen ? planned : [];
    }),
    login,
    unknown: [...new Set(unknown.map(({ workload }) => formatWorkload(workload)))],
    kept: keptWorkloads(all, consumers),
    ...planUnsupported(secret.target, vault.mount, mode),
    mayRestart:
      restartable.length > 0 &&
      restartable.every(({ workload }) => mayRestart(permissions, actor, workload.namespace)),
  });
}

function lastSyncOf(readers: readonly SyncedSecret[]): { readonly syncedAt?: number } {
  const times = readers.flatMap(({ refreshTime = '' }) => Date.parse(refreshTime) || []);
  return times.length === 0 ? {} : { syncedAt: Math.max(...times) };
}

const maxUnsupportedPaths = 10;

/** The bot can't tell whether a workload has the newest version of such a path, unless it restarts them all. */
function planUnsupported(
  reader: SyncedSecret,
  mount: string,
  mode: RestartMode,
): Pick<SyncState, 'unsupported'> {
  const paths = mode === 'all' ? [] : unsupportedPathsOf(reader, mount).slice(0, maxUnsupportedPaths);
  return paths.length === 0 ? {} : { unsupported: paths.map(unsupportedPathHolder) };
}

function keptWorkloads(all: readonly Consumer[], restarted: readonly Consumer[]): SyncState['kept'] {
  const kept = new Map(all.map(({ workload }) => [formatWorkload(workload), workload]));
  for (const { workload } of restarted) kept.delete(formatWorkload(workload));
  return [...kept.values()]
    .filter(expectsPods)
    .map(({ kind, namespace, name }) => ({ kind, namespace, name }));
}

/** Whether an ExternalSecret's own status shows that it has these values. */
function hasSynced(reader: SyncedSecret, values: readonly NewestValue[]): boolean {
  const { ready, unverifiable, reads } = reader;
  const isPinned = reads.some(({ version }) => version !== undefined);
  const isComparable = ready.status === 'True' && unverifiable.length === 0 && !isPinned;
  return (
    isComparable &&
    values.every((each) => each.writtenAt !== '' && hasRead(reader, each) && !mayHaveReadStale(reader, each))
  );
}

/** Whether `--restart` has an effect on the workload. */
function isRestartable(consumer: Consumer): boolean {
  return reconcilerOf(consumer.workload.kind)?.updates !== 'on-change' && !isRestartedByHand(consumer);
}

/** Allows for a difference between the clocks of Vault and External Secrets. */
const clockMarginMs = 2_000;

/**
 * Whether an ExternalSecret that a ClusterExternalSecret owns has synced since the newest values were written. The bot
 * can't force such a sync, so it relies on the periodic refresh.
 */
function hasRefreshed(reader: SyncedSecret, values: readonly NewestValue[]): boolean {
  const { owner, ready, unverifiable, updateBlocker, refreshTime = '' } = reader;
  const isSynced = ready.status === 'True' && ready.reason === 'SecretSynced';
  if (owner === undefined || !isSynced || unverifiable.length > 0 || updateBlocker !== undefined)
    return false;
  const read = values.filter((each) => each.isReadBy(reader));
  return (
    read.length > 0 &&
    read.every(({ writtenAt }) => Date.parse(refreshTime) >= Date.parse(writtenAt) + clockMarginMs)
  );
}

/**
 * Whether the workload needs a restart because of the sync itself. Every sync replaces dynamic credentials and
 * generated values, and without a restart the pods would keep the old ones.
 */
function getsNewValues({ reader, workload }: Consumer): boolean {
  return (reader.dynamicRoles ?? reader.generated) !== undefined && keepsPreviousValue(workload);
}

/** Returns the active login, or undefined if every app is already verified to use it. */
function unverifiedSwitch({ path, active: { key, role }, record }: ActiveUser): SyncState['login'] {
  const known = record?.key === key ? record : undefined;
  return known?.isProven === true ? undefined : { path, key, role, operation: known?.operation };
}

/**
 * For the versions that were never verified, lists the database users that may not have their password yet.
 * `hasPassword` says whether those versions may have changed a database password.
 */
async function planDatabases(
  context: PlanContext,
  { readers }: Secret,
  {
    versions,
    paths,
    isRestartForced,
  }: {
    readonly versions: readonly NewestVersion[];
    readonly paths: readonly { readonly path: VaultPath; readonly metadata: Dated }[];
    readonly isRestartForced: boolean;
  },
): Promise<
  Pick<DatabaseUsage, 'unchecked'> & { readonly users: DatabaseUserProgress[]; readonly hasPassword: boolean }
> {
  const found = await Promise.all(
    versions
      .filter(({ isProven }) => !isProven)
      .map(async ({ path, seenBefore, unverified, pendingKeys = [] }) => {
        const { metadata } = paths.find((each) => each.path === path) ?? {};
        const usage = await findDatabaseUsage(
          context,
          { readers, path, keys: unverified && [...unverified.keys, ...pendingKeys] },
          context.call,
        );
        const planned = planDatabaseUsers(usage, isRestartForced).map(async (each) => {
          const before =
            seenBefore.get(databaseUserKey(each)) ??
            (isRestartForced || metadata === undefined
              ? undefined
              : await findUnchangedBaseline(context, each, metadata));
          return { ...each, ...(before === undefined ? { mayBeSet: true } : { before }) };
        });
        const users = await Promise.all(planned);
        return {
          users,
          unchecked: usage.unchecked,
          hasPassword: passwordKeys(usage).some((key) => unverified?.keys.includes(key) ?? true),
        };
      }),
  );
  return {
    users: found.flatMap(({ users }) => users),
    unchecked: found.flatMap(({ unchecked }) => unchecked),
    hasPassword: found.some((each) => each.hasPassword),
  };
}
