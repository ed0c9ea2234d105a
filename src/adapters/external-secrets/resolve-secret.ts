/** Resolves an ExternalSecret's references against its stores, to find what it reads from the bot's Vault. */

import { compactList } from '../../core/compact-list.ts';
import { keysOverlap, type VaultPath } from '../../core/names/names.ts';
import type { SecretRead, SyncedSecret, UnsupportedRead } from '../../core/ports/secret-sync.ts';
import { credentialsPath } from '../../core/ports/vault.ts';
import { trimSlashes } from '../../core/text.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import { prefixOf } from './effects/rewrite.ts';
import { type EngineCredential, readCredential } from './engine-credentials.ts';
import type { Reference, SecretSummary, StoreRef } from './external-secret.ts';
import { type FindSearch, findMayMatch, searchesOf } from './find.ts';
import { type LayoutLookup, possiblePaths, rawPath, type VaultLayout } from './key-paths.ts';
import { parseKey, parsePath } from './names.ts';
import { readsResponse, withV2Property } from './stores/kv-v1.ts';
import type { StoreSummary } from './stores/stores.ts';
import { findUpdateBlocker, noNewValueReason, unsyncableReason, unverifiableReasons } from './sync/rules.ts';
import { templateInputsOf } from './template/inputs.ts';
import { namesCopiedIn } from './template/renames.ts';
import { findUserPair } from './user-pair.ts';

/**
 * An ExternalSecret as the `SecretSync` port returns it, plus its `dataFrom.find` searches, which are needed to tell
 * whether it reads a given path.
 */
export interface ResolvedSecret {
  readonly secret: SyncedSecret;
  readonly finds: readonly FindSearch[];
}

/** Returns undefined if the ExternalSecret reads neither the bot's mount nor credentials from the same Vault. */
export function resolveSecret(
  summary: SecretSummary,
  layoutOf: LayoutLookup,
  { mount, generated = [] }: { readonly mount: string; readonly generated?: readonly EngineCredential[] },
): ResolvedSecret | undefined {
  const reads: SecretRead[] = [];
  const finds: FindSearch[] = [];
  const logins = [...generated];
  const unsupportedReads: UnsupportedRead[] = [];
  for (const reference of valueReferences(summary, (store) => layoutOf(store, summary.name.namespace))) {
    const layout = layoutOf(reference.store, summary.name.namespace);
    if (layout === undefined) continue;
    logins.push(...staticCredential(reference, layout));
    const raw = rawPath(reference, layout, mount);
    if (raw === undefined) continue;
    const path = parsePath(raw);
    if (path !== undefined) reads.push(toSecretRead(withV2Property(reference, layout, mount), path));
    if (reference.how === 'find') finds.push(...searchesOf(reference, layout, mount));
    else if (path === undefined) unsupportedReads.push(toUnsupportedRead(reference, raw));
  }
  if (reads.length + finds.length + unsupportedReads.length + logins.length === 0) return undefined;
  const userPair = findUserPair(summary, layoutOf, mount);
  return {
    secret: {
      ...toSyncedSecret(summary, reads, mount),
      ...unsupportedField(unsupportedReads),
      ...rolesOf(logins),
      ...(userPair && { userPair }),
      ...passwordDecoding(summary, layoutOf),
      ...storeVersion(summary, layoutOf, mount),
    },
    finds: compactList(finds),
  };
}

/**
 * The references that read secret values rather than metadata. The `openBao` provider ignores `metadataPolicy: Fetch`,
 * so its references always read values.
 */
export function valueReferences(
  { references, referencesWithMetadata }: SecretSummary,
  layoutOf: (store: StoreRef) => VaultLayout | undefined,
): readonly Reference[] {
  return (
    referencesWithMetadata?.filter(
      (each) => each.how === 'find' || each.isMetadata !== true || layoutOf(each.store)?.isOpenBao === true,
    ) ?? references
  );
}

function toUnsupportedRead(reference: Exclude<Reference, { how: 'find' }>, path: string): UnsupportedRead {
  return { path, property: reference.property || undefined, secretKey: reference.secretKey };
}

function unsupportedField(reads: readonly UnsupportedRead[]): Pick<SyncedSecret, 'unsupportedReads'> {
  return reads.length === 0 ? {} : { unsupportedReads: reads };
}

function storeVersion(
  { name, references }: SecretSummary,
  layoutOf: LayoutLookup,
  mount: string,
): Pick<SyncedSecret, 'hasV1Store'> {
  const isV1 = references.some((each) => readsResponse(each, layoutOf(each.store, name.namespace), mount));
  return isV1 ? { hasV1Store: true } : {};
}

function passwordDecoding(
  { name, references }: SecretSummary,
  layoutOf: LayoutLookup,
): Pick<SyncedSecret, 'decodesPassword'> {
  const isDecoded = references.some(
    (each) =>
      each.how !== 'find' &&
      each.decoding !== undefined &&
      (each.how === 'extract' || each.property === 'password') &&
      staticCredential(each, layoutOf(each.store, name.namespace)).length > 0,
  );
  return isDecoded ? { decodesPassword: true } : {};
}

/**
 * Returns the static database role that a reference reads, if any. Dynamic roles are ignored: a store revokes its
 * token after each read, which immediately drops the dynamic user.
 */
function staticCredential(
  reference: Reference,
  layout: VaultLayout | undefined,
): readonly EngineCredential[] {
  const login = layout && readCredential(reference, layout);
  return login?.kind === 'static' ? [login] : [];
}

/** Lists each role once. Most ExternalSecrets have none. */
function rolesOf(logins: readonly EngineCredential[]): Pick<SyncedSecret, 'staticRoles' | 'dynamicRoles'> {
  if (logins.length === 0) return {};
  const of = (kind: EngineCredential['kind']): readonly EngineCredential['role'][] => {
    const roles = logins.filter((each) => each.kind === kind).map(({ role }) => role);
    return uniqueBy(roles, credentialsPath);
  };
  const [staticRoles, dynamicRoles] = [of('static'), of('dynamic')];
  return {
    ...(staticRoles.length === 0 ? {} : { staticRoles }),
    ...(dynamicRoles.length === 0 ? {} : { dynamicRoles }),
  };
}

/**
 * Whether a reference might refer to a path in the bot's mount, whatever its store's URL. If the store isn't a known
 * Vault store, all the usual ways to write the key are tried. Threat: a path is deleted while an ExternalSecret still
 * reads it.
 */
export function mayReferTo(
  reference: Reference,
  store: StoreSummary | undefined,
  { mount, path }: { readonly mount: string; readonly path: VaultPath },
): boolean {
  const layouts: readonly VaultLayout[] =
    store?.vault === undefined ? [{ path: mount, version: 'v2' }, { version: 'v2' }] : [store.vault];
  return layouts.some((layout) => {
    const written = mountAsWritten(layout, mount);
    if (written === undefined) return false;
    const raw = rawPath(reference, layout, written);
    if (raw === undefined) return false;
    // Another provider's `find` doesn't search Vault, and would match almost every path.
    return reference.how === 'find'
      ? store?.isOtherProvider !== true &&
          searchesOf(reference, layout, written).some((search) => findMayMatch(search, path))
      : possiblePaths(reference, layout, written).includes(path);
  });
}

/** A store's path may have a Vault namespace before the mount (`team/kv`), or a folder after it (`kv/data/apps`). */
function mountAsWritten({ path }: VaultLayout, mount: string): string | undefined {
  const written = path === undefined ? mount : trimSlashes(path);
  const at = `/${written}/`.indexOf(`/${mount}/data/`);
  if (at >= 0) return written.slice(0, at + mount.length);
  return `/${written}`.endsWith(`/${mount}`) ? written : undefined;
}

/** Whether a reference may read one of these keys from its path. Undefined stands for every key. */
export function mayTakeKeys(reference: Reference, keys: readonly string[] | undefined): boolean {
  const property = reference.how === 'find' ? undefined : parseKey(reference.property ?? '');
  if (property === undefined || keys === undefined) return true;
  return keys.some((key) => keysOverlap(key, property));
}

/**
 * Returns the ExternalSecret with `path`, which one of its `find` searches matches, added to `reads`. Nothing is
 * added if `reads` already has a `find` of a folder above the path. A `find` of the whole mount never appears in
 * `reads`.
 */
export function withFound(secret: SyncedSecret, path: VaultPath): SyncedSecret {
  const isListed = secret.reads.some((read) => read.how === 'find' && path.startsWith(`${read.path}/`));
  return isListed ? secret : { ...secret, reads: [...secret.reads, { path, how: 'find' }] };
}

function toSecretRead(reference: Reference, path: VaultPath): SecretRead {
  const { how } = reference;
  if (how === 'find') return { path, how };
  const version = reference.version === undefined ? {} : { version: reference.version };
  const decoding = reference.decoding === undefined ? {} : { decoding: reference.decoding };
  const selector = reference.property ? { selector: reference.property } : {};
  const prefix = prefixOf(reference);
  if (how === 'extract')
    return { path, how, ...version, ...decoding, ...selector, ...(prefix && { prefix }) };
  // A property may be an expression that selects part of a value. If it isn't a plain name, the whole secret counts
  // as read.
  const property = reference.property === undefined ? undefined : parseKey(reference.property);
  return {
    path,
    how,
    property,
    secretKey: reference.secretKey,
    ...version,
    ...decoding,
    ...(property === undefined ? selector : {}),
  };
}

function toSyncedSecret(summary: SecretSummary, reads: readonly SecretRead[], mount: string): SyncedSecret {
  const unsyncable = unsyncableReason(summary);
  return {
    namespace: summary.name.namespace,
    name: summary.name.name,
    uid: summary.uid,
    store: summary.store,
    reads: compactList(reads),
    targetSecret: summary.targetSecret,
    ...templateFields(summary),
    ...templateKeysOf(summary),
    ...templateInputsOf(summary, reads),
    ...(summary.isPlain ? { isPlain: true } : {}),
    ...(summary.renamedInTemplate && { renamedInTemplate: summary.renamedInTemplate }),
    ...(summary.decodedInTemplate && {
      decodedInTemplate: summary.decodedInTemplate,
      templateDecoding: summary.templateDecoding,
    }),
    ...summary.formatUses,
    ...(summary.skipsMissing && { skipsMissing: true }),
    refreshPolicy: summary.refreshPolicy,
    refreshInterval: summary.refreshInterval,
    ...(summary.hasSyncWindows && { hasSyncWindows: true }),
    ready: summary.ready,
    refreshTime: summary.refreshTime,
    syncsSince: summary.syncsSince,
    ...(summary.editedAt !== undefined && { editedAt: summary.editedAt }),
    ...(summary.lateSyncs && { lateSyncs: summary.lateSyncs }),
    syncedResourceVersion: summary.syncedResourceVersion,
    ...lastCopyFields(summary),
    ...takeOverFields(summary, reads),
    owner: summary.owner,
    unsyncable,
    updateBlocker: findUpdateBlocker(summary),
    unverifiable: compactList(unverifiableReasons(summary, reads, mount)),
  };
}

/**
 * Reports which keys the template uses, but only if External Secrets fully controls the Secret. Otherwise the Secret
 * may still hold earlier values, so the template doesn't show everything that is in it.
 */
function templateFields({
  templateVaultKeys,
  isCurrent,
  creationPolicy,
  ready,
}: SecretSummary): Pick<SyncedSecret, 'template'> {
  if (templateVaultKeys === undefined || !['Owner', 'Orphan'].includes(creationPolicy)) return {};
  const isSynced = ready.status === 'True' && ready.reason === 'SecretSynced';
  return { template: { takes: templateVaultKeys, settled: isCurrent && isSynced } };
}

function templateKeysOf({ templateTexts }: SecretSummary): Pick<SyncedSecret, 'templateKeys'> {
  const keys = templateTexts?.keepsValues === false ? Object.keys(templateTexts.data) : [];
  return keys.length === 0 ? {} : { templateKeys: keys };
}

function lastCopyFields(summary: SecretSummary): Pick<SyncedSecret, 'secretHolds' | 'copiedInTemplate'> {
  const { syncedResourceVersion, isCurrent, ready, templateTexts } = summary;
  const code = syncedResourceVersion && noNewValueReason(summary)?.code;
  if (['target-missing', 'target-deleted'].some((each) => each === code)) return { secretHolds: 'nothing' };
  const copiedInTemplate = ready.status === 'True' ? [] : namesCopiedIn(templateTexts?.data ?? {});
  return {
    ...(syncedResourceVersion && !isCurrent && { secretHolds: 'earlier-spec' }),
    ...(copiedInTemplate.length > 0 && { copiedInTemplate, ...constantsOf(summary) }),
  };
}

function constantsOf({ templateTexts }: SecretSummary): Pick<SyncedSecret, 'constantInTemplate'> {
  const keys = Object.entries(templateTexts?.data ?? {}).flatMap(([key, text]) =>
    text.includes('{{') ? [] : key,
  );
  return keys.length === 0 ? {} : { constantInTemplate: keys };
}

function takeOverFields(
  summary: SecretSummary,
  reads: readonly SecretRead[],
): Pick<SyncedSecret, 'merges' | 'isOrphan' | 'hasOtherSources'> {
  const { references, referencesWithMetadata = references, generated, isTruncated } = summary;
  const hasOthers =
    referencesWithMetadata.length !== reads.length || (generated ?? isTruncated) !== undefined;
  return {
    ...(['Merge', 'CreateOrMerge'].includes(summary.creationPolicy) && { merges: true }),
    ...(summary.creationPolicy === 'Orphan' && { isOrphan: true }),
    ...(summary.ready.status !== 'True' && hasOthers && { hasOtherSources: true }),
  };
}
