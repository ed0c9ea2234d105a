import { posix } from 'node:path';
import { LRUCache } from 'lru-cache';
import { RE2JS } from 're2js';
import { z } from 'zod';
import { Namespace, RoleName, VaultMount, type VaultPath } from '../../core/names.ts';
import { parseDuration, trimEndSlashes, trimSlashes } from '../../core/text.ts';
import type {
  ExternalSecret,
  FinalReason,
  LoginInTurn,
  LoginsInTurn,
  ReadyCondition,
  SecretRead,
} from '../../ports/cluster.ts';
import { credentialsPath, type StaticRole } from '../../ports/vault.ts';
import {
  boundedText,
  Conditions,
  isAsApplied,
  Ownership,
  parsePath,
  parseProperty,
  type Reference,
  readyCondition,
  type SecretSummary,
  type StoreRef,
} from './external-secret.ts';

/** The layout of a store that points at the bot's Vault; undefined for other stores. */
export type LayoutLookup = (store: StoreRef, namespace: string) => VaultLayout | undefined;

/** The settings of a Vault store that decide which path a key means. */
export interface VaultLayout {
  /** The store's mount, as written; absent if keys begin with it. */
  readonly path?: string;
  readonly version: 'v1' | 'v2';
}

/** An ExternalSecret as the port returns it, and what is needed to find the readers of a path. */
export interface SecretView {
  readonly secret: ExternalSecret;
  readonly finds: readonly FindSearch[];
  /**
   * How many references into the bot's mount have a path that Chatelaine does not accept (look-alike letters, `?`, …).
   */
  readonly unsupportedPaths: number;
}

/** A `dataFrom.find` that searches the bot's mount. */
export interface FindSearch {
  /** Where it searches, below the mount; `''` for all of it. */
  readonly folder: string;
  /** What External Secrets prepends to each name that it finds: the folder as written and a slash, or nothing. */
  readonly prefix: string;
  /** An RE2 over the whole relative name. Absent for a search by tags or for everything. */
  readonly regexp?: string;
}

/** Undefined if it reads nothing from the bot's mount, nor a login from an engine of the same Vault. */
export function viewSecret(
  summary: SecretSummary,
  layoutOf: LayoutLookup,
  { mount, generated = [] }: { readonly mount: string; readonly generated?: readonly EngineLogin[] },
): SecretView | undefined {
  const reads: SecretRead[] = [];
  const finds: FindSearch[] = [];
  const logins = [...generated];
  let unsupportedPaths = 0;
  for (const reference of summary.references) {
    const layout = layoutOf(reference.store, summary.name.namespace);
    logins.push(...staticLogin(reference, layout));
    const raw = layout === undefined ? undefined : rawPath(reference, layout, mount);
    if (raw === undefined) continue;
    const path = parsePath(raw);
    if (path !== undefined) reads.push(toSecretRead(reference, path));
    if (reference.how === 'find') finds.push(toFindSearch(reference, raw));
    else if (path === undefined) unsupportedPaths += 1;
  }
  if (reads.length + finds.length + unsupportedPaths + logins.length === 0) return undefined;
  const turns = findTurns(summary, layoutOf, mount);
  return {
    secret: {
      ...toExternalSecret(summary, reads, mount),
      ...rolesOf(logins),
      ...(turns && { turns }),
      ...passwordDecoding(summary, layoutOf),
    },
    finds,
    unsupportedPaths,
  };
}

function passwordDecoding(
  { name, references }: SecretSummary,
  layoutOf: LayoutLookup,
): Pick<ExternalSecret, 'decodesPassword'> {
  const isDecoded = references.some(
    (each) =>
      each.how !== 'find' &&
      each.decoding !== undefined &&
      (each.how === 'extract' || each.property === 'password') &&
      staticLogin(each, layoutOf(each.store, name.namespace)).length > 0,
  );
  return isDecoded ? { decodesPassword: true } : {};
}

/** A store would end a dynamic role's user as soon as it is read: it revokes its token. */
function staticLogin(reference: Reference, layout: VaultLayout | undefined): readonly EngineLogin[] {
  const login = layout && readLogin(reference, layout);
  return login?.kind === 'static' ? [login] : [];
}

/** Each once. Most ExternalSecrets have none. */
function rolesOf(logins: readonly EngineLogin[]): Pick<ExternalSecret, 'staticRoles' | 'dynamicRoles'> {
  if (logins.length === 0) return {};
  const of = (kind: EngineLogin['kind']): readonly EngineLogin['role'][] => {
    const roles = logins.filter((each) => each.kind === kind).map(({ role }) => role);
    return [...new Map(roles.map((role) => [credentialsPath(role), role])).values()];
  };
  const [staticRoles, dynamicRoles] = [of('static'), of('dynamic')];
  return {
    ...(staticRoles.length === 0 ? {} : { staticRoles }),
    ...(dynamicRoles.length === 0 ? {} : { dynamicRoles }),
  };
}

/** Undefined unless it reads the passwords of two roles, and which of them is in use. */
function findTurns(summary: SecretSummary, layoutOf: LayoutLookup, mount: string): LoginsInTurn | undefined {
  const { name, choice } = summary;
  const layout = choice && layoutOf(choice.by.store, name.namespace);
  const path = layout && parsePath(rawPath(choice.by, layout, mount) ?? '');
  if (path === undefined) return undefined;
  const fields = loginFields(summary, layoutOf);
  const passwords = fields.filter(({ property }) => property === 'password');
  if (passwords.length !== 2) return undefined;
  // Threat: a key that always has the same login, which ends one day.
  const mayHaveOthers = summary.templateProperties === undefined || fields.some(({ key }) => key === '');
  if (mayHaveOthers) return { path, logins: [] };
  const [one, other] = passwords.map((each) => loginInTurn(each, fields, choice));
  return { path, logins: one === undefined || other === undefined ? [] : [one, other] };
}

/** What an ExternalSecret reads of a static role. */
interface LoginField {
  /** By which its template knows it; empty for an `extract`, which has several. */
  readonly key: string;
  readonly property: string | undefined;
  readonly role: StaticRole;
}

function loginFields({ name, references }: SecretSummary, layoutOf: LayoutLookup): readonly LoginField[] {
  return references.flatMap((reference) => {
    const layout = layoutOf(reference.store, name.namespace);
    const login = layout && readLogin(reference, layout);
    if (login?.kind !== 'static' || reference.how === 'find') return [];
    return { key: reference.secretKey ?? '', property: reference.property, role: login.role };
  });
}

/** Undefined if the Secret wouldn't have this login alone while `active` says its key, as far as can be told. */
function loginInTurn(
  { key, role }: LoginField,
  fields: readonly LoginField[],
  choice: SecretSummary['choice'],
): LoginInTurn | undefined {
  const active = choice?.by.secretKey ?? '';
  const parts = choose(templateParts(choice?.templates.join('\n') ?? ''), active, key);
  const names = parts
    .filter((part) => part.includes('{{') && part !== `{{.${active}}}`)
    .map((part) => /^\{\{\.(\w+)(?: *\| *\w+)*\}\}$/.exec(part)?.[1]);
  const used = fields.filter((field) => names.includes(field.key));
  const isAlone = used.every((field) => credentialsPath(field.role) === credentialsPath(role));
  if (names.includes(undefined) || !names.includes(key) || !isAlone) return undefined;
  if (used.some(({ property }) => property === 'username')) return { key, role };
  const text = parts
    .map((part) => (part === `{{.${active}}}` ? key : part))
    .filter((part) => !part.includes('{{'));
  return { key, role, text: text.join('') };
}

/** Texts, and actions without their spaces: `{{if eq .active "a"}}`. */
function templateParts(template: string): readonly string[] {
  return template
    .split(/(\{\{[^{}]*\}\})/)
    .map((part) =>
      part.startsWith('{{') && part.endsWith('}}')
        ? `{{${part.slice(2, -2).replace(/^-|-$/g, '').trim()}}}`
        : part,
    );
}

/** Takes a side of each `{{if eq .NAME "text"}}…{{else}}…{{end}}`. What else has conditions keeps them. */
function choose(parts: readonly string[], name: string, value: string): readonly string[] {
  const start = parts.findIndex((part) => part.startsWith(`{{if eq .${name} "`));
  const other = parts.indexOf('{{else}}', start);
  const end = parts.indexOf('{{end}}', other);
  if (start < 0 || other < 0 || end < 0) return parts;
  const isChosen = parts[start] === `{{if eq .${name} "${value}"}}`;
  const side = isChosen ? parts.slice(start + 1, other) : parts.slice(other + 1, end);
  return [...parts.slice(0, start), ...side, ...choose(parts.slice(end + 1), name, value)];
}

/** A login that one of Vault's engines hands out. */
export interface EngineLogin {
  /** static: one user, whose password Vault changes. dynamic: another user at each read, until the reader's token ends. */
  readonly kind: 'static' | 'dynamic';
  readonly role: StaticRole;
}

/** A store with version v1 reads any path as it stands: so the logins of the database engine, too. */
export function readLogin(reference: Reference, { path, version }: VaultLayout): EngineLogin | undefined {
  if (reference.how === 'find' || version !== 'v1') return undefined;
  const key = trimSlashes(reference.key);
  const mount = path === undefined ? undefined : trimSlashes(path);
  const full = mount === undefined || key.startsWith(`${mount}/`) ? key : `${mount}/${key}`;
  return parseLogin(full);
}

/** `database/static-creds/paperless` or `database/creds/paperless`, as it is sent to Vault. */
export function parseLogin(path: string): EngineLogin | undefined {
  const [, engine, kind, role] = /^(.+)\/(static-creds|creds)\/([^/]+)$/.exec(trimSlashes(path)) ?? [];
  const [mount, name] = [VaultMount.safeParse(engine), RoleName.safeParse(role)];
  if (!mount.success || !name.success) return undefined;
  return {
    kind: kind === 'creds' ? 'dynamic' : 'static',
    role: { mount: mount.data, name: name.data },
  };
}

function rawPath(reference: Reference, layout: VaultLayout, mount: string): string | undefined {
  if (reference.how === 'find') return normaliseFolder(layout, reference.path, mount);
  return reference.isMetadata === true
    ? normaliseFolder(layout, reference.key, mount)
    : normaliseKey(layout, reference.key, mount);
}

/**
 * The folder below the mount that a `find` with this path lists (`''` for the mount's root); undefined if it searches
 * elsewhere.
 */
export function normaliseFolder(
  layout: VaultLayout,
  folder: string | undefined,
  mount: string,
): string | undefined {
  const search = folder === undefined ? '' : `${folder}/`;
  // Like External Secrets' buildMetadataPath, which strips nothing from a key.
  if (layout.path !== undefined) {
    const metadata = layout.version === 'v2' ? '/metadata/' : '/';
    return relativeTo(`${layout.path}${metadata}${search}`, `${mount}/metadata`);
  }
  if (!search.includes('data')) return undefined;
  return relativeTo(search.replace('/data/', '/metadata/'), `${mount}/metadata`);
}

function relativeTo(path: string, root: string): string | undefined {
  const clean = posix.resolve('/', `/v1/${path}`);
  if (clean === `/v1/${root}`) return '';
  return clean.startsWith(`/v1/${root}/`) ? clean.slice(`/v1/${root}/`.length) : undefined;
}

/**
 * The path below the mount that a key reads; undefined if it reads elsewhere. Vault's Go client cleans the whole
 * request path before it sends it, so `/x`, `kv//x`, `kv/data/a/../x` and `x/` all read `x`, and enough `..` leave the
 * mount. The result is plain text: VaultPath decides whether Chatelaine accepts it.
 */
export function normaliseKey(layout: VaultLayout, key: string, mount: string): string | undefined {
  return relativeTo(buildPath(layout, key), `${mount}/data`);
}

/**
 * The request path that External Secrets builds from a `remoteRef.key`, before it is cleaned. The same steps as its
 * buildPath (pkg/provider/vault/client_get.go), with its quirk that a folder with the mount's own name can't be
 * reached: people write `kv/data/app`, `kv/app` and `app` for one secret.
 */
export function buildPath(layout: VaultLayout, key: string): string {
  const data = layout.version === 'v2' ? ['data'] : [];
  if (layout.path === undefined) {
    if (layout.version === 'v1' || key.includes('/data/')) return key;
    const [first = '', ...rest] = key.split('/');
    return [first, 'data', ...rest].join('/');
  }
  return [layout.path, ...data, stripMount(layout.path, layout.version, key)].join('/');
}

function stripMount(mount: string, version: 'v1' | 'v2', key: string): string {
  if (!key.startsWith(`${mount}/`)) return key;
  const rest = key.slice(mount.length + 1);
  return version === 'v2' && rest.startsWith('data/') ? rest.slice('data/'.length) : rest;
}

/**
 * Whether a reference could mean a path of the bot's mount, whichever address its store has. One without a known store
 * of Vault may write the key in any of the usual ways. Threat: a path that is deleted while somebody still reads it.
 */
export function couldMean(
  reference: Reference,
  store: StoreSummary | undefined,
  { mount, path }: { readonly mount: string; readonly path: VaultPath },
): boolean {
  const layouts: readonly VaultLayout[] =
    store?.vault === undefined ? [{ path: mount, version: 'v2' }, { version: 'v2' }] : [store.vault];
  return layouts.some((layout) => {
    // A mount of a Vault namespace can be written with it: `team/kv`.
    const written = layout.path === undefined ? mount : trimSlashes(layout.path);
    if (written !== mount && !written.endsWith(`/${mount}`)) return false;
    const raw = rawPath(reference, layout, written);
    if (raw === undefined) return false;
    // Another provider's `find` searches no Vault, and would fit nearly everything.
    return reference.how === 'find'
      ? store?.isOtherProvider !== true && mayFind(toFindSearch(reference, raw), path)
      : raw === path;
  });
}

function toSecretRead(reference: Reference, path: VaultPath): SecretRead {
  const { how } = reference;
  if (how === 'find') return { path, how };
  const version = reference.version === undefined ? {} : { version: reference.version };
  const decoding = reference.decoding === undefined ? {} : { decoding: reference.decoding };
  const selector = reference.property ? { selector: reference.property } : {};
  if (how === 'extract') return { path, how, ...version, ...decoding, ...selector };
  // A property may be an expression that selects a part of a value. If it is no plain name, the whole secret counts as
  // read.
  const property = reference.property === undefined ? undefined : parseProperty(reference.property);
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

function toFindSearch(reference: Reference & { readonly how: 'find' }, folder: string): FindSearch {
  return {
    folder,
    prefix: reference.path === undefined ? '' : `${reference.path}/`,
    regexp: reference.regexp,
  };
}

function toExternalSecret(
  summary: SecretSummary,
  reads: readonly SecretRead[],
  mount: string,
): ExternalSecret {
  const unsyncable = unsyncableReason(summary);
  return {
    namespace: summary.name.namespace,
    name: summary.name.name,
    uid: summary.uid,
    store: summary.store,
    reads,
    targetSecret: summary.targetSecret,
    ...templateFields(summary),
    ...(summary.isPlain ? { isPlain: true } : {}),
    ...(summary.renamedInTemplate && { renamedInTemplate: summary.renamedInTemplate }),
    ...(summary.decodedInTemplate && { decodedInTemplate: summary.decodedInTemplate }),
    refreshPolicy: summary.refreshPolicy,
    refreshInterval: summary.refreshInterval,
    ready: summary.ready,
    refreshTime: summary.refreshTime,
    syncedResourceVersion: summary.syncedResourceVersion,
    owner: summary.owner,
    unsyncable,
    final: finalReason(summary),
    unprovable: unprovableReasons(summary, reads, mount),
  };
}

/**
 * Why no sync can be requested; undefined if it can. Follows shouldRefresh of External Secrets, and was tested on a
 * real one.
 */
export function unsyncableReason(summary: SecretSummary): string | undefined {
  if (summary.deleting) return 'it is being deleted';
  if (summary.owner !== undefined) {
    return `ClusterExternalSecret ${summary.owner} owns it and overwrites its annotations; that one must be annotated`;
  }
  // One that has never synced is read once all the same.
  if (summary.syncedResourceVersion === undefined || summary.syncedResourceVersion === '') return undefined;
  if (summary.refreshPolicy === 'CreatedOnce') {
    return 'its refreshPolicy is CreatedOnce: External Secrets never reads it again';
  }
  if (summary.refreshPolicy === 'Periodic' && parseDuration(summary.refreshInterval) <= 0) {
    return `its refreshInterval is ${summary.refreshInterval}: External Secrets never reads it again`;
  }
  return undefined;
}

/** Why its Secret stays as it is for good, whatever is in Vault. */
function finalReason(summary: SecretSummary): FinalReason | undefined {
  const { refreshPolicy, refreshInterval, immutable, creationPolicy } = summary;
  if (creationPolicy === 'None')
    return { why: 'it makes no Secret', fix: 'set spec.target.creationPolicy to Owner' };
  // One that has never synced is read once all the same.
  if (summary.syncedResourceVersion === undefined || summary.syncedResourceVersion === '') return undefined;
  if (immutable) return { why: 'its Secret is immutable', fix: 'take out spec.target.immutable' };
  if (refreshPolicy === 'CreatedOnce')
    return { why: 'its refreshPolicy is CreatedOnce', fix: 'set spec.refreshPolicy to Periodic' };
  if (refreshPolicy === 'Periodic' && parseDuration(refreshInterval) <= 0)
    return { why: `its refreshInterval is ${refreshInterval}`, fix: 'set spec.refreshInterval to 1h' };
  return undefined;
}

/** A Secret that External Secrets doesn't own alone may keep what was there before. */
function templateFields({
  templateProperties,
  isCurrent,
  creationPolicy,
  ready,
}: SecretSummary): Pick<ExternalSecret, 'template'> {
  if (templateProperties === undefined || !['Owner', 'Orphan'].includes(creationPolicy)) return {};
  const isSynced = ready.status === 'True' && ready.reason === 'SecretSynced';
  return { template: { takes: templateProperties, settled: isCurrent && isSynced } };
}

/** Why Ready=True would not prove that the new value is in the Secret. */
export function unprovableReasons(
  summary: SecretSummary,
  reads: readonly Pick<SecretRead, 'path' | 'version'>[],
  mount: string,
): readonly string[] {
  const reasons: string[] = [];
  if (summary.immutable) reasons.push('its target Secret is immutable');
  for (const { path, version } of reads) {
    if (version !== undefined) reasons.push(`it pins ${mount}/${path} to version ${version}`);
  }
  if (summary.creationPolicy === 'None') reasons.push('its creationPolicy is None: it makes no Secret');
  const noNewValue = noNewValueReason(summary);
  return noNewValue === undefined ? reasons : [...reasons, noNewValue];
}

/**
 * Why no new value was written although Ready=True. `secret retained` has the reason SecretSynced; only its message
 * distinguishes it from a sync.
 */
export function noNewValueReason({ ready }: Pick<SecretSummary, 'ready'>): string | undefined {
  if (ready.status !== 'True') return undefined;
  if (ready.reason === 'SecretMissing') {
    return 'the Secret that it adds to doesn’t exist (creationPolicy: Merge)';
  }
  if (ready.reason === 'SecretDeleted') {
    return 'its deletionPolicy is Delete, and it deleted its Secret for want of data';
  }
  if (ready.message.startsWith('secret retained')) return 'it found no data, and left its Secret as it was';
  return undefined;
}

/**
 * Whether a `find` may read a path. Tags live in Vault's metadata and change, so a search by tags counts as one that
 * may read everything in its folder. A pattern that does not compile reads nothing: External Secrets fails on it.
 */
export function mayFind(find: FindSearch, path: string): boolean {
  const root = find.folder === '' ? '' : `${find.folder}/`;
  if (!path.startsWith(root)) return false;
  if (find.regexp === undefined) return true;
  const pattern = cachedPattern(find.regexp);
  return pattern !== 'invalid' && pattern.matcher(find.prefix + path.slice(root.length)).find();
}

/*
 * RE2, which External Secrets uses as well: the same syntax, and linear in time. Threat: with JavaScript's own engine,
 * anybody who may write an ExternalSecret could hang the bot with a pattern.
 */
const patterns = new LRUCache<string, RE2JS | 'invalid'>({ max: 500 });

function cachedPattern(source: string): RE2JS | 'invalid' {
  const cached = patterns.get(source);
  if (cached !== undefined) return cached;
  const pattern = compilePattern(source);
  patterns.set(source, pattern);
  return pattern;
}

function compilePattern(source: string): RE2JS | 'invalid' {
  try {
    return source.length > 1000 ? 'invalid' : RE2JS.compile(source);
  } catch {
    return 'invalid';
  }
}

/** What is cached of a SecretStore or a ClusterSecretStore. */
export interface StoreSummary extends StoreRef {
  readonly namespace?: Namespace;
  readonly ready: ReadyCondition;
  /** Whether it reads something else than Vault or OpenBao. */
  readonly isOtherProvider: boolean;
  /** Whether nobody but Flux has set what it reads by. */
  readonly isAsApplied: boolean;
  /** Absent for a store of another provider. */
  readonly vault?: VaultLayout & { readonly server: string; readonly namespace: string };
}

const Manifest = z.object({
  metadata: Ownership.extend({ name: z.string(), namespace: Namespace.optional() }),
  spec: z.object({
    provider: z
      .object({
        vault: z
          .object({
            server: boundedText(),
            path: boundedText().optional(),
            version: z.enum(['v1', 'v2']).catch('v2'),
            namespace: boundedText().optional(),
          })
          .optional(),
        openbao: z.unknown().optional(),
      })
      .optional(),
  }),
  status: z.object({ conditions: Conditions.optional() }).optional(),
});

/** Throws a ZodError for anything but a store. */
export function readStore(kind: StoreRef['kind'], object: unknown): StoreSummary {
  const { metadata, spec, status } = Manifest.parse(object);
  const { vault, openbao } = spec.provider ?? {};
  return {
    isOtherProvider: vault === undefined && openbao === undefined,
    isAsApplied: isAsApplied(metadata, (field) => field === 'f:provider'),
    kind,
    name: metadata.name,
    namespace: metadata.namespace,
    ready: readyCondition(status?.conditions ?? []),
    ...(vault === undefined
      ? {}
      : {
          vault: {
            server: vault.server,
            version: vault.version,
            namespace: vault.namespace ?? '',
            path: vault.path,
          },
        }),
  };
}

/** What is known of a VaultDynamicSecret: which path of which Vault it reads, and how it logs in there. */
export interface Generator {
  readonly namespace: Namespace;
  readonly name: string;
  readonly path: string;
  readonly vault: VaultLayout & { readonly server: string; readonly namespace: string };
  /** Whether only Flux has set what it reads. */
  readonly isAsApplied: boolean;
  /** Absent if it doesn't log in by Kubernetes. */
  readonly auth?: { readonly mountPath: string; readonly role: string } | undefined;
}

/** Threat: a tenant's own object, whose names would run something for the administrator who pastes a command with them. */
const KubernetesAuth = z.object({ kubernetes: z.object({ mountPath: VaultMount, role: RoleName }) });

const VaultDynamicSecret = z.object({
  metadata: Ownership.extend({ namespace: Namespace, name: z.string() }),
  spec: z.object({
    path: boundedText(),
    provider: z.object({
      server: boundedText(),
      namespace: boundedText().default(''),
      auth: z.unknown().optional(),
    }),
  }),
});

/** Throws a ZodError for anything but a VaultDynamicSecret. */
export function readGenerator(object: unknown): Generator {
  const { metadata, spec } = VaultDynamicSecret.parse(object);
  const { server, namespace, auth } = spec.provider;
  return {
    namespace: metadata.namespace,
    name: metadata.name,
    path: spec.path,
    vault: { server, namespace, version: 'v1' },
    isAsApplied: isAsApplied(metadata, () => true),
    auth: KubernetesAuth.safeParse(auth).data?.kubernetes,
  };
}

/** The Vault that the bot writes to, to tell its stores from others. */
export interface VaultIdentity {
  /** Every address by which stores may name it: `http://vault.security.svc:8200`. */
  readonly addresses: readonly string[];
  /** Vault's own namespace, where it has any. */
  readonly namespace?: string;
  /** The KV v2 mount, without slashes at its ends. */
  readonly mount: string;
}

/** Whether a store is for the bot's mount: its path says so, or leaves the mount to the keys. */
export function pointsAtMount(store: StoreSummary, identity: VaultIdentity): boolean {
  const layout = layoutInOwnVault(store, identity);
  if (layout === undefined) return false;
  return layout.path === undefined || trimSlashes(layout.path) === identity.mount;
}

/** The layout of a store with the bot's Vault server and Vault namespace. Its mount may be another one. */
export function layoutInOwnVault(
  store: Pick<StoreSummary, 'vault'> | undefined,
  identity: VaultIdentity,
): VaultLayout | undefined {
  const { vault } = store ?? {};
  if (vault === undefined) return undefined;
  const isSameServer = identity.addresses.some((address) => sameAddress(address, vault.server));
  return isSameServer && trimSlashes(vault.namespace) === trimSlashes(identity.namespace ?? '')
    ? vault
    : undefined;
}

function sameAddress(one: string, other: string): boolean {
  const [a, b] = [normaliseAddress(one), normaliseAddress(other)];
  return a !== undefined && a === b;
}

/**
 * Letter case in the host, the scheme's default port and a slash at the end make no difference. Nor does how much of its
 * name a Service is called by: `vault.security`, `vault.security.svc`, `vault.security.svc.cluster.local`.
 */
function normaliseAddress(text: string): string | undefined {
  if (!URL.canParse(text)) return undefined;
  const { protocol, hostname, port, pathname } = new URL(text);
  const host = hostname.replace(/\.$/, '').replace(/^([^.]+\.[^.]+)\.svc(?:\.cluster\.local)?$/, '$1');
  return `${protocol}//${host}:${port}${trimEndSlashes(pathname)}`;
}
