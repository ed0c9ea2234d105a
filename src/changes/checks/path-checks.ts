/** The checks of a KV path, for generated and entered values alike. */

import { formatObjectName, type VaultPath } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { VersionLimit } from '../../core/ports/vault.ts';
import type { UpdateBlocker } from '../../core/reasons/update-blockers.ts';
import { readChanges } from '../../keys/metadata/changes.ts';
import type { Dated } from '../../keys/metadata/dates.ts';
import type { StoredEntries } from '../../keys/metadata/lists.ts';
import { readManager } from '../../keys/metadata/manager.ts';
import { readVersionRecords } from '../../keys/metadata/versions.ts';
import type { Refusal } from '../../keys/refusals/refusal.ts';
import { assertNoRefusal } from '../../keys/refusals/refusal-error.ts';
import { issuerEntriesAt, managedKeysAt, type WorkerPort } from '../../keys/selection/issuer-entries.ts';
import { keyStateOf, keyStatesOf, setupOf } from '../../keys/state/read.ts';
import { keyNamesOf, userProvidedNames, type ValueSource } from '../../keys/values/sources.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import type { ChangeCheck, KvWrite, PathMetadata, PlannedChange } from './change.ts';
import { checkDailyLimit, recentWrites } from './daily-limit.ts';

export const pathChecks: readonly ChangeCheck<KvWrite>[] = [
  ({ source }, { vault }) => checkManager(`${vault.mount}/${source.path}`, source.metadata),
  checkIssuerTakesPart,
  ({ target, source: { path, metadata, issuers, isRestore, keys } }, context) =>
    isRestore
      ? undefined
      : checkPasswordsSet(
          context,
          { target, path },
          metadata,
          // A person may enter the password that an app really has.
          (issuers ?? issuerEntriesAt(context, path, keys).filter(({ method }) => method === 'replace')).map(
            ({ secretKey }) => secretKey,
          ),
        ),
  checkRateLimits,
  ({ source }, context) => checkPinsSurvive(context, source),
  ({ recipients }, context) =>
    checkSomeReaderUpdates(context, recipients.readers, (reader) => recipients.updateBlockerOf?.(reader)),
];

/**
 * Refuses a path that another tool writes. A PushSecret sets `managed-by` on its paths, and overwrites them at its next
 * interval.
 */
export function checkManager(where: string, metadata: StoredEntries): Refusal | undefined {
  const manager = readManager(metadata);
  return manager === undefined ? undefined : { code: 'managed-elsewhere', where, manager };
}

/** Refuses a write during the pause after the last one, or beyond the daily limit. */
function checkRateLimits(
  { target, source }: PlannedChange<KvWrite>,
  context: PlanContext,
): Refusal | undefined {
  const { action, isRestore, path, metadata } = source;
  // A restore makes an earlier version the newest, so it can't push the last good value out.
  if (isRestore) return undefined;
  const { pauseSeconds, rotationsPerDay } = context.settings;
  const now = context.clock.now();
  const [last] = recentWrites(metadata, now);
  // A value that broke an app may be corrected at once. The daily limit still applies.
  const hasBrokenApp = readChanges(metadata).get(metadata.currentVersion)?.outcome === 'failing';
  if (last !== undefined && !hasBrokenApp && last.ageMs >= 0 && last.ageMs < pauseSeconds * 1000)
    return { code: 'too-soon', action, pauseSeconds, ...last, isRepeat: isRepeat(context, metadata, last) };
  const states = keyStatesOf(setupOf(context, path), metadata);
  return checkDailyLimit({ ...source, target, vault: context.vault, states }, rotationsPerDay, now);
}

/** Whether the requester has probably typed the command twice, or couldn't know of the write when they typed it. */
function isRepeat(
  { actor, askedAt }: PlanContext,
  metadata: StoredEntries,
  last: { version: number },
): boolean {
  const record = readVersionRecords(metadata).find(({ version }) => version === last.version);
  if (record === undefined || askedAt === undefined) return false;
  return record.actor === actor.id || Date.parse(record.at) > askedAt;
}

/** Refuses a write that may push a pinned version past `max_versions`. */
export function checkPinsSurvive(
  context: Pick<PlanContext, 'secretSync' | 'vault' | 'permissions' | 'actor'>,
  { path, metadata, limit }: Pick<KvWrite, 'path' | 'metadata' | 'limit'>,
): Refusal | undefined {
  const { secretSync, vault, permissions, actor } = context;
  return checkPinsOf(
    { mount: vault.mount, path, metadata, readers: secretSync.readersOf(path) },
    limit,
    ({ namespace }) => permissions.allows(actor, 'read', { namespace }),
  );
}

export interface ReadPath {
  readonly mount: string;
  readonly path: VaultPath;
  readonly metadata: PathMetadata;
  readonly readers: readonly SyncedSecret[];
}

export function checkPinsOf(
  { mount, path, metadata, readers }: ReadPath,
  { maxVersions, maxVersionsIs }: VersionLimit,
  isVisible: (reader: SyncedSecret) => boolean,
): Refusal | undefined {
  const { currentVersion, versions } = metadata;
  const dropped = versions.filter(
    ({ version, state }) => state === 'live' && version <= currentVersion + 1 - maxVersions,
  );
  for (const { version } of dropped) {
    const reader = readers.find(({ reads }) =>
      reads.some((read) => read.path === path && Number(read.version) === version),
    );
    if (reader === undefined) continue;
    const facts = { where: `${mount}/${path}`, version, maxVersions, maxVersionsIs };
    return {
      code: 'pinned-version-dropped',
      ...facts,
      ...(isVisible(reader) && { reader: formatObjectName(reader) }),
    };
  }
  return undefined;
}

/** Refuses a value that none of the ExternalSecrets would sync. */
export function checkSomeReaderUpdates(
  { permissions, actor }: Pick<PlanContext, 'permissions' | 'actor'>,
  all: readonly SyncedSecret[],
  blockerOf: (reader: SyncedSecret) => UpdateBlocker | undefined,
): Refusal | undefined {
  if (all.length === 0 || all.some((each) => blockerOf(each) === undefined)) return undefined;
  const readers = all.flatMap((each) => {
    const blocker = blockerOf(each);
    const isVisible = permissions.allows(actor, 'read', { namespace: each.namespace });
    return blocker !== undefined && isVisible ? { reader: formatObjectName(each), blocker } : [];
  });
  return { code: 'no-reader-updates', readers, hidden: all.length - readers.length };
}

/** An issuer accepts neither a random value nor a password that nobody has set there. A person may enter a key. */
function checkIssuerTakesPart(
  { target, source }: PlannedChange<KvWrite>,
  context: PlanContext,
): Refusal | undefined {
  const { path, keys, existing, action, isRestore, issuers } = source;
  if (isRestore || issuers !== undefined) return undefined;
  const entry = issuerEntriesAt(context, path, keys).find(
    ({ method, secretKey }) => action === 'rotate' || (method === 'apply' && existing.includes(secretKey)),
  );
  return entry && { code: 'managed-by-issuer', target, key: entry.secretKey, issuer: entry.issuer };
}

/** Refuses to deliver a path whose database may not have the password in it, unless that password is being replaced. */
export function checkPasswordsSet(
  ports: WorkerPort,
  { target, path }: { readonly target: string; readonly path: VaultPath },
  metadata: Dated,
  replacedKeys: readonly string[] = [],
): Refusal | undefined {
  const { key, unapplied: version } =
    managedKeysAt(ports, path)
      .filter((each) => !replacedKeys.includes(each))
      .map((each) => keyStateOf(setupOf(ports, path), metadata, each))
      .find(({ unapplied }) => unapplied !== undefined) ?? {};
  if (key === undefined || version === undefined) return undefined;
  if (issuerEntriesAt(ports, path, [key])[0]?.method === 'replace')
    return { code: 'login-not-set', target, key };
  return { code: 'password-not-set', target, path, key, version };
}

/** Throws not-rotatable if the bot would generate the first value of a key that only its issuer can make. */
export function assertIssuedKeysEntered(
  ports: WorkerPort,
  path: VaultPath | undefined,
  { target, sources }: { readonly target: string; readonly sources: readonly ValueSource[] },
): void {
  const generated = keyNamesOf(sources).filter((key) => !userProvidedNames(sources).includes(key));
  const refusals = generated.map((key): Refusal | undefined => {
    const entry = issuerEntriesAt(ports, path, [key]).find(({ method }) => method === 'issue');
    return entry && { code: 'issued-key-generated', key, issuer: entry.issuer };
  });
  assertNoRefusal(refusals, `creating ${target}`);
}
