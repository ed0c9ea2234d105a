/** Plans the write of a new KV version, or refuses it. */

import type { Call } from '../core/call.ts';
import { ChatelaineError, isKnownError } from '../core/errors.ts';
import type { ClusterName, VaultPath } from '../core/names.ts';
import { formatObjectName, PropertyName } from '../core/names.ts';
import { quote } from '../core/sanitize.ts';
import { count } from '../core/text.ts';
import { findUncheckedClusters } from '../delivery/cluster-databases.ts';
import { assertNoBlockedStage } from '../delivery/cluster-refusals.ts';
import { assertAllGetNewPassword, assertNothingFailing } from '../delivery/database-refusals.ts';
import type { DatabaseUsage } from '../delivery/database-usage.ts';
import { findDatabaseUsage, isSetInDatabase, passwordKeys } from '../delivery/database-usage.ts';
import { findOtherHolders } from '../delivery/other-holders.ts';
import { planDelivery } from '../delivery/plan.ts';
import type { PlanContext } from '../delivery/plan-context.ts';
import { recipientsOfKeys } from '../delivery/recipients.ts';
import { assertEditKeepsValues } from '../delivery/regeneration.ts';
import type { RestartMode } from '../delivery/restart-decision.ts';
import type { Secret } from '../permissions/visible-secrets.ts';
import type { SyncedSecret, UpdateBlocker } from '../ports/secret-sync.ts';
import type { KeyTree, SecretMetadata } from '../ports/vault.ts';
import { readLocations } from './locations.ts';
import { findLeaves, findStructuredKeys, hasKey, readKeyTree } from './nested-keys.ts';
import { assertUnprotected } from './protected-keys.ts';
import type { PathMetadata, VersionPlanWords } from './rate-limit.ts';
import { assertWithinLimits } from './rate-limit.ts';
import { chooseProperties, propertiesNamedByReaders, propertiesUsedByTemplates } from './select-keys.ts';
import { readVerifiedVersion } from './version-metadata.ts';
import type { VersionState } from './version-state.ts';

export interface VersionContext extends PlanContext {
  /** Throws if these keys don't exist in Vault yet, and creating them is still waiting for someone else's approval. */
  assertApproved(path: VaultPath, names: readonly PropertyName[], call: Call): Promise<void>;
}

export interface VersionRequest {
  readonly secret: Secret;
  readonly path: VaultPath;
  /** The keys to write. If empty, the path must have exactly one key, and that key is written. */
  readonly properties: readonly PropertyName[];
  /** Keys of a merged proposal. They may be written even if nothing in the cluster reads them yet. */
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
  /** The keys that already exist in Vault. */
  readonly existing: readonly PropertyName[];
  readonly tree: KeyTree;
  readonly custom: SecretMetadata['custom'];
  readonly databases: DatabaseUsage;
  /** The clusters that may read the keys, but whose databases are missing from `databases`. */
  readonly unchecked: readonly ClusterName[];
}

/**
 * Finds everything that new values for one path will affect, or throws the reason for refusing. Changes nothing. A
 * key that is missing from Vault is accepted if an ExternalSecret reads it.
 */
export async function planVersion(context: VersionContext, request: VersionRequest): Promise<VersionPlan> {
  const { vault, secretSync, settings, clock } = context;
  const { secret, path, mode, words, approved = [] } = request;
  const target = secret.name;
  const { metadata, tree } = await readPath(context, path);
  const existing = request.isRestore ? request.properties : findLeaves(tree).names;
  const readers = secretSync.readersOf(path);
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
  // Check again: if the request named no key, `chooseProperties` has only just selected it.
  assertPlain(properties);
  const created = properties.filter((name) => !existing.includes(name));
  if (created.length > 0) await context.assertApproved(path, created, context.call);
  assertNotManagedElsewhere({ target, where, custom: metadata.custom, words });
  // The rate limits keep the bot from pushing the last good version out of Vault's history. They don't apply to a
  // restore, because the user writes it with their own Vault login, and it makes an earlier version the newest.
  if (!request.isRestore) assertWithinLimits({ target, metadata, settings, now: clock.now(), words });
  // A restore may bring back keys that the current version lacks.
  const keys = request.isRestore ? [...properties, ...expected] : properties;
  const recipients = await recipientsOfKeys(context, { path, keys, tree });
  const affected = recipients.readers;
  assertSomeReaderUpdates(
    context,
    { target, words },
    affected.map((reader) => ({ reader, updateBlocker: recipients.updateBlockerOf?.(reader) })),
  );
  const unchecked = findUncheckedClusters(context, recipients);
  const [databases, holders] = await Promise.all([
    findDatabaseUsage(context, { readers: affected, path, properties }, context.call),
    findOtherHolders(context, recipients.locations),
  ]);
  const delivery = await planDelivery(
    context,
    { ...recipients, databases, holders },
    {
      mode,
      isPassword: isCheckedElsewhere(properties, databases, metadata.custom),
      doing: `${words.doing} ${target}`,
      regenerate: request.regenerate,
      assertAcceptable(plan) {
        if (!request.isRestore)
          assertNoBlockedStage(context, `${words.doing} ${target}`, plan, recipients.unloaded);
        if (!properties.some((name) => isSetInDatabase(name, databases))) return;
        assertAllGetNewPassword({ target, doing: words.doing }, plan, mode !== 'none');
        // An ExternalSecret or database operator that is already failing blocks only the rotation of existing keys. A
        // new key or a value that a person entered may be what fixes the failure.
        if (words.verb === 'rotate' && created.length === 0)
          assertNothingFailing(target, affected, databases.trusted.users);
      },
    },
  );
  const state = {
    target,
    mount: vault.mount,
    path,
    reason: request.reason,
    before: metadata.currentVersion,
    write: { state: 'waiting' as const },
    ...delivery,
    lastProvenVersion: readVerifiedVersion(metadata.custom),
  };
  return { state, properties, existing, tree, custom: metadata.custom, databases, unchecked };
}

/** Whether a database or an API has a copy of one of these values, and so accepts only one version of it. */
function isCheckedElsewhere(
  keys: readonly PropertyName[],
  databases: DatabaseUsage,
  custom: SecretMetadata['custom'],
): boolean {
  const locations = readLocations(custom, keys);
  return keys.some((key) => passwordKeys(databases).includes(key) || locations.get(key) === 'shared');
}

async function readPath(
  { vault, call }: PlanContext,
  path: VaultPath,
): Promise<{ readonly metadata: PathMetadata; readonly tree: KeyTree }> {
  try {
    const [metadata, tree] = await Promise.all([vault.metadata(path, call), readKeyTree(vault, path, call)]);
    return { metadata, tree };
  } catch (error) {
    if (!isKnownError(error, 'vault-missing')) throw error;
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

interface Refusal {
  readonly target: string;
  /** `kv/media/jellyfin` */
  readonly where: string;
  readonly words: Pick<VersionPlanWords, 'doing'>;
}

/** Throws not-rotatable if a new key would be overwritten by another writer, or would never reach the Secret. */
export async function assertCanAdd(
  context: Pick<PlanContext, 'vault' | 'call' | 'permissions' | 'actor'>,
  reader: SyncedSecret,
  path: VaultPath,
): Promise<void> {
  const refusal = { target: formatObjectName(reader), words: { doing: 'adding to' } };
  const { custom } = await context.vault.metadata(path, context.call).catch((error: unknown) => {
    if (!isKnownError(error, 'vault-missing')) throw error;
    return { custom: {} };
  });
  assertNotManagedElsewhere({ ...refusal, where: `${context.vault.mount}/${path}`, custom });
  assertSomeReaderUpdates(context, refusal, [{ reader, updateBlocker: reader.updateBlocker }]);
  assertEditKeepsValues(reader, `adding to ${refusal.target}`);
}

/**
 * Throws not-rotatable if another tool writes the path. A PushSecret sets `managed-by` on its paths, and overwrites
 * them at its next interval.
 */
function assertNotManagedElsewhere({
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
    wrong: `${where} is managed by ${isPushed ? 'a PushSecret' : quote(manager.slice(0, 60))}, according to its \`managed-by\` metadata`,
    state: 'Any value that Chatelaine writes would be overwritten. Nothing was changed.',
    next: isPushed
      ? `Change the value in the Secret that the PushSecret copies. If the PushSecret no longer exists, remove \`managed-by\` from the metadata.`
      : 'Change the value at its source. If nothing writes this path any more, remove `managed-by` from the metadata.',
  });
}

/** Throws not-rotatable if none of the ExternalSecrets would sync a new value. */
function assertSomeReaderUpdates(
  { permissions, actor }: Pick<PlanContext, 'permissions' | 'actor'>,
  { target, words }: Pick<Refusal, 'target' | 'words'>,
  reasons: readonly { readonly reader: SyncedSecret; readonly updateBlocker: UpdateBlocker | undefined }[],
): void {
  if (reasons.length === 0 || reasons.some(({ updateBlocker }) => updateBlocker === undefined)) return;
  const visible = reasons.filter(({ reader: { namespace } }) =>
    permissions.allows(actor, 'read', { namespace }),
  );
  const problems = visible.map(
    ({ reader, updateBlocker }) =>
      `ExternalSecret ${formatObjectName(reader)} would not sync a new value, because ${updateBlocker?.why}`,
  );
  const fixes = visible.map(
    ({ reader, updateBlocker }) => `${updateBlocker?.fix} in ${formatObjectName(reader)}`,
  );
  if (visible.length < reasons.length) {
    const hidden = `${count(reasons.length - visible.length, 'ExternalSecret')} that you don’t have access to`;
    problems.push(`A sync setting would block the new value in ${hidden}`);
    fixes.push('ask an admin to fix any ExternalSecrets that you can’t access');
  }
  throw new ChatelaineError({
    code: 'not-rotatable',
    doing: `${words.doing} ${target}`,
    wrong: problems.join('. '),
    state: 'Nothing was changed.',
    next: `In your Git repository, ${fixes.join(', and ')}. Then try again.`,
  });
}
