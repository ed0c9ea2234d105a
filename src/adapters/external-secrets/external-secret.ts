/** Parses an ExternalSecret into the summary that is cached. */

import { z } from 'zod';
import { compactList } from '../../core/compact-list.ts';
import { Namespace, type ObjectName, ResourceName } from '../../core/names/names.ts';
import {
  activeUserField,
  type Decoding,
  type GeneratedValue,
  type ReadyCondition,
  type SyncedSecret,
} from '../../core/ports/secret-sync.ts';
import {
  boundedText,
  Conditions,
  intern,
  listOf,
  readyCondition,
  StringMap,
  truncateText,
} from '../clients/kubernetes/fields.ts';
import { parseManifest } from '../clients/kubernetes/parse-manifest.ts';
import { isAsApplied, Ownership } from '../flux/ownership.ts';
import { type Renaming, readRewrite } from './effects/rewrite.ts';
import { generatedValuesOf } from './generated-values.ts';
import { externalSecretMessages } from './ready-messages.ts';
import { externalSecretFields, findUnknownFields } from './spec-fields.ts';
import { creationOf, lastEditOf } from './sync/history.ts';
import { readTemplateTexts, type TemplateTexts } from './template/keys.ts';
import { namesRenamedIn } from './template/renames.ts';
import {
  definesKeys,
  maxReferences,
  namesDecodedIn,
  SecretTemplate,
  strategyOf,
  vaultKeysInTemplate,
} from './template/template.ts';
import { type TemplateSecret, templateSecretsOf } from './template/template-secrets.ts';
import { findTlsUses } from './template/tls.ts';
import { findTemplateUses } from './template/value-uses.ts';
import { type ToolAnnotations, toolAnnotationsOf } from './tool-annotations.ts';

/** The cached part of an ExternalSecret: everything that doesn't depend on its stores. */
export interface SecretSummary {
  readonly name: ObjectName;
  readonly uid: string;
  readonly resourceVersion: string;
  /** The value of the `force-sync` annotation. */
  readonly mark?: string;
  readonly store: StoreRef;
  readonly references: readonly Reference[];
  /** Like `references`, but includes the entries with `metadataPolicy: Fetch`. Absent if there are no such entries. */
  readonly referencesWithMetadata?: readonly Reference[];
  /** The VaultDynamicSecrets in its namespace that it takes values from. Absent if there are none. */
  readonly generators?: readonly string[];
  /** The generators in `dataFrom`, of any kind. Absent if there are none. */
  readonly generatorSources?: readonly GeneratorSource[];
  /** Set if the ExternalSecret has more entries than the bot caches, so that this summary is incomplete. */
  readonly isTruncated?: true;
  /** The fields of its spec that the bot doesn't know. Absent if there are none. */
  readonly unknownFields?: readonly string[];
  /** Absent if it has no template, or one that doesn't use the values. */
  readonly templateTexts?: TemplateTexts;
  readonly templateSecrets?: readonly TemplateSecret[];
  /** The kind of object that it creates, if that isn't a Secret. */
  readonly targetKind?: string;
  /** The values that every sync replaces. Absent if there are none. */
  readonly generated?: readonly GeneratedValue[];
  /** The names that its template decodes. Absent if there are none. */
  readonly decodedInTemplate?: readonly string[];
  readonly templateDecoding?: Decoding;
  readonly renamedInTemplate?: SyncedSecret['renamedInTemplate'];
  readonly formatUses?: Pick<SyncedSecret, 'templateUses' | 'rewritesKeys'>;
  readonly targetSecret: ResourceName;
  readonly creationPolicy: string;
  readonly immutable: boolean;
  readonly skipsMissing?: true;
  /** The annotations that External Secrets copies to its Secret and that other tools act on. */
  readonly toolAnnotations: ToolAnnotations | undefined;
  /** Whether its Secret has the label `reconcile.fluxcd.io/watch: Enabled`. */
  readonly watchedByFlux: boolean;
  /** Set if its Secret has the label `argocd.argoproj.io/secret-type`. */
  readonly isArgoCdCredential?: true;
  /** Whether its Secret holds exactly the values that are read, under their own keys. */
  readonly isPlain: boolean;
  /** The properties that its template uses. Absent if it may use all of them. */
  readonly templateVaultKeys?: readonly string[];
  /**
   * Set for a user pair, where apps alternate between two database users. `by` is the reference that reads which
   * user is active, and `templates` are the templates that pick a user based on that value.
   */
  readonly choice?: {
    readonly by: Reference & { readonly how: 'data' };
    readonly templates: readonly string[];
  };
  /** Whether its status belongs to the current generation. */
  readonly isCurrent: boolean;
  readonly refreshPolicy: SyncedSecret['refreshPolicy'];
  readonly refreshInterval: string;
  readonly hasSyncWindows?: true;
  readonly owner?: ResourceName;
  /** Whether only Flux has set the fields that determine what it reads. */
  readonly isAsApplied: boolean;
  readonly deleting: boolean;
  readonly ready: ReadyCondition;
  readonly refreshTime?: string;
  readonly syncsSince?: SyncedSecret['syncsSince'];
  readonly editedAt?: SyncedSecret['editedAt'];
  readonly lateSyncs?: SyncedSecret['lateSyncs'];
  readonly syncedResourceVersion?: string;
}

export interface StoreRef {
  readonly kind: 'SecretStore' | 'ClusterSecretStore';
  readonly name: string;
}

/** An entry of data or dataFrom that reads from a store. */
export type Reference = Renaming &
  (
    | {
        readonly how: 'data' | 'extract';
        readonly store: StoreRef;
        readonly key: string;
        readonly property?: string;
        readonly secretKey?: string;
        readonly version?: string;
        readonly decoding?: Decoding;
        /** Set if the reference reads custom_metadata instead of values. */
        readonly isMetadata?: true;
      }
    | {
        readonly how: 'find';
        readonly store: StoreRef;
        readonly path?: string;
        readonly regexp?: string;
        readonly tags?: Readonly<Record<string, string>>;
        /**
         * Set if the `find` has tags that are too large to cache, so that the bot can't tell which paths it matches.
         */
        readonly isPlaceholder?: true;
      }
  );

export interface GeneratorSource extends Renaming {
  /** The index in `dataFrom`. */
  readonly position: number;
  readonly kind: string;
  readonly name: string;
}

const Ref = z.object({ name: boundedText().catch(''), kind: boundedText().optional() });

const Remote = z.object({
  key: boundedText(),
  property: boundedText().optional(),
  version: boundedText().optional(),
  metadataPolicy: boundedText().optional(),
  decodingStrategy: boundedText().optional(),
});

const SourceRef = z.object({ storeRef: Ref.optional(), generatorRef: Ref.optional() }).optional();

/** The part of an ExternalSecret's spec that determines what it reads. */
export const ReadingSpec = z.object({
  secretStoreRef: Ref.optional(),
  data: listOf(z.object({ secretKey: boundedText(), remoteRef: Remote, sourceRef: SourceRef })),
  dataFrom: listOf(
    z.object({
      extract: Remote.extend({ conversionStrategy: z.string().optional() }).optional(),
      find: z
        .object({
          path: boundedText().optional(),
          name: z.object({ regexp: boundedText().optional() }).optional(),
          tags: z.record(z.string(), z.string()).nullish(),
          conversionStrategy: z.string().optional(),
        })
        .optional(),
      rewrite: listOf(z.unknown()),
      sourceRef: SourceRef,
    }),
  ),
});

export type ReadingSpec = z.infer<typeof ReadingSpec>;

const Manifest = z.object({
  metadata: Ownership.extend({
    name: ResourceName,
    namespace: Namespace,
    uid: z.string(),
    resourceVersion: z.string(),
    generation: z.number().optional(),
    labels: StringMap,
    ownerReferences: z.array(z.object({ kind: z.string(), name: z.string() })).optional(),
    creationTimestamp: z.string().nullish(),
    deletionTimestamp: z.string().optional(),
  }),
  spec: ReadingSpec.extend({
    // Without a default, `catch` would build an error for every object that omits the field.
    refreshPolicy: z.enum(['Periodic', 'OnChange', 'CreatedOnce']).default('Periodic').catch('Periodic'),
    refreshInterval: boundedText().default('1h').catch('1h'),
    syncWindows: z.unknown().optional(),
    target: z
      .object({
        name: ResourceName.optional(),
        creationPolicy: boundedText().default('Owner'),
        deletionPolicy: boundedText().optional(),
        immutable: z.boolean().default(false),
        template: SecretTemplate.optional(),
        manifest: z.object({ kind: z.string() }).nullish(),
      })
      .prefault({}),
  }),
  status: z
    .object({
      conditions: Conditions.optional(),
      refreshTime: boundedText().nullish(),
      syncedResourceVersion: boundedText().optional(),
    })
    .optional(),
});

type Manifest = z.infer<typeof Manifest>;

/** Throws a ZodError for anything but an ExternalSecret. */
export function readExternalSecret(object: unknown): SecretSummary {
  const { metadata, spec, status } = parseManifest(Manifest, object);
  const all = referencesOf(spec);
  const references = all.filter((each) => each.how === 'find' || each.isMetadata !== true);
  const mark = metadata.annotations?.['force-sync'];
  const owner = metadata.ownerReferences?.find((each) => each.kind === 'ClusterExternalSecret');
  const ownerName = owner && ResourceName.safeParse(owner.name).data;
  return {
    name: { namespace: intern(metadata.namespace) as Namespace, name: metadata.name },
    uid: metadata.uid,
    resourceVersion: metadata.resourceVersion,
    mark: mark && truncateText(mark),
    store: defaultStore(spec, references),
    references: compactList(references),
    ...(all.length === references.length ? {} : { referencesWithMetadata: all }),
    ...generatorsOf(spec),
    ...blindSpotsOf(object, all),
    ...valueTransformsOf(spec),
    ...choiceOf(spec),
    ...targetFields(metadata, spec),
    ...refreshFields(spec),
    ...deletionFields(spec),
    ...(ownerName && { owner: ownerName }),
    isAsApplied: isAsApplied(metadata, (field) => readingFields.includes(field)),
    deleting: metadata.deletionTimestamp !== undefined,
    ...statusFields(status),
    ...lastEditOf(metadata),
    ...creationOf(metadata.creationTimestamp),
    isCurrent: status?.syncedResourceVersion?.startsWith(`${metadata.generation}-`) ?? false,
  };
}

function blindSpotsOf(
  object: unknown,
  references: readonly Reference[],
): Pick<SecretSummary, 'unknownFields' | 'isTruncated'> {
  const unknownFields = findUnknownFields((object as { readonly spec: unknown }).spec, externalSecretFields);
  return {
    ...(unknownFields && { unknownFields }),
    ...(references.length > maxReferences && { isTruncated: true }),
  };
}

/** The fields of a spec that determine what is read. */
const readingFields = ['f:secretStoreRef', 'f:data', 'f:dataFrom'];

const maxStores = 20;

const maxGenerators = 20;

function generatorsOf({ dataFrom }: ReadingSpec): Pick<SecretSummary, 'generators'> {
  const names = dataFrom.flatMap(({ sourceRef }) => {
    const { kind, name } = sourceRef?.generatorRef ?? {};
    return kind === 'VaultDynamicSecret' && name !== undefined ? name : [];
  });
  return names.length === 0 ? {} : { generators: names.slice(0, maxGenerators) };
}

function generatorSourcesOf({ dataFrom }: ReadingSpec): readonly GeneratorSource[] {
  return dataFrom.flatMap(({ sourceRef, extract, find, rewrite }, position) => {
    const ref = sourceRef?.generatorRef;
    if (ref === undefined || (find ?? extract) !== undefined) return [];
    return { position, kind: ref.kind ?? '', name: ref.name, ...renamingOf(rewrite) };
  });
}

function renamingOf(rewrite: readonly unknown[], conversionStrategy?: string): Renaming | undefined {
  if (rewrite.length > 0) return { rewrite: readRewrite(rewrite) };
  return conversionStrategy === 'Unicode' ? { isUnicode: true } : undefined;
}

function valueTransformsOf(spec: Manifest['spec']): Partial<SecretSummary> {
  if (spec.dataFrom.length === 0 && spec.target.template === undefined) return {};
  const generated = generatedValuesOf(spec);
  const isRewritten = spec.dataFrom.some(({ rewrite }) => rewrite.length > 0);
  const decodedInTemplate = namesDecodedIn(spec.target.template, isRewritten);
  const renamedInTemplate = namesRenamedIn(spec.target.template);
  const templateTexts = readTemplateTexts(spec.target.template);
  const generatorSources = generated.length === 0 ? [] : generatorSourcesOf(spec);
  return {
    ...(templateTexts && { templateTexts }),
    ...templateSecretsOf(spec.target.template),
    ...formatUsesOf(spec.target.template, isRewritten),
    ...(generatorSources.length > 0 && { generatorSources: generatorSources.slice(0, maxGenerators) }),
    ...(generatorSources.length > maxGenerators && { isTruncated: true }),
    ...(generated.length === 0 ? {} : { generated }),
    ...(decodedInTemplate.length === 0
      ? {}
      : { decodedInTemplate, templateDecoding: decodingOf(strategyOf(spec.target.template)).decoding }),
    ...(renamedInTemplate.length === 0 ? {} : { renamedInTemplate }),
  };
}

function formatUsesOf(
  template: SecretTemplate | undefined,
  isRewritten: boolean,
): Pick<SecretSummary, 'formatUses'> {
  const templateUses = [...findTemplateUses(template), ...findTlsUses(template)];
  if (templateUses.length === 0 && !isRewritten) return {};
  return {
    formatUses: {
      ...(templateUses.length > 0 && { templateUses }),
      ...(isRewritten && { rewritesKeys: true }),
    },
  };
}

/**
 * Returns all entries that read from a store, which excludes generators. Entries beyond `maxReferences` are replaced
 * with one `find` for each of their stores, as if they read everything in that store. Threat: a few objects with tens
 * of thousands of entries fill the cache of every bot pod.
 */
function referencesOf(spec: ReadingSpec): readonly Reference[] {
  const all = allReferences(spec);
  const stores = new Set(all.slice(maxReferences).map(({ store }) => store));
  const rest = [...stores].slice(0, maxStores).map((store) => ({ how: 'find' as const, store }));
  return [...all.slice(0, maxReferences), ...rest];
}

function allReferences(spec: ReadingSpec): readonly Reference[] {
  const defaultRef = spec.secretStoreRef;
  const all: Reference[] = [];
  for (const { secretKey, remoteRef, sourceRef } of spec.data) {
    const store = sourceRef?.storeRef ?? defaultRef;
    if (store !== undefined) {
      all.push({
        how: 'data',
        store: toStoreRef(store),
        secretKey: intern(secretKey),
        ...remoteFields(remoteRef),
      });
    }
  }
  for (const entry of spec.dataFrom) {
    const store = entry.sourceRef?.storeRef ?? defaultRef;
    if (store !== undefined) all.push(...dataFromReferences(toStoreRef(store), entry));
  }
  return all;
}

/**
 * Whether an entry reads a secret's values. With `metadataPolicy: Fetch` it reads custom_metadata instead, so a
 * rotation doesn't affect it.
 */
function readsValues({ metadataPolicy }: z.infer<typeof Remote>): boolean {
  return metadataPolicy !== 'Fetch';
}

/** Longer than any realistic template that chooses between two logins. */
const maxTemplateLength = 4_096;

function choiceOf({ secretStoreRef, data, target }: Manifest['spec']): Pick<SecretSummary, 'choice'> {
  const entry = data.find(
    ({ remoteRef }) => !readsValues(remoteRef) && remoteRef.property === activeUserField,
  );
  const store = entry?.sourceRef?.storeRef ?? secretStoreRef;
  if (entry === undefined || store === undefined) return {};
  const templates = Object.values(target.template?.data ?? {});
  const length = templates.reduce((sum, each) => sum + each.length, 0);
  const { secretKey, remoteRef } = entry;
  const by = { store: toStoreRef(store), secretKey, ...remoteFields(remoteRef), isMetadata: true } as const;
  return { choice: { by: { how: 'data', ...by }, templates: length > maxTemplateLength ? [] : templates } };
}

/** Thousands of ExternalSecrets name the same few stores, so each is stored once. */
const clusterStores = new Map<string, StoreRef>();

const namespacedStores = new Map<string, StoreRef>();

/** A reference without a kind means a SecretStore in the ExternalSecret's own namespace (tested on a real operator). */
function toStoreRef({ kind, name }: z.infer<typeof Ref>): StoreRef {
  const stores = kind === 'ClusterSecretStore' ? clusterStores : namespacedStores;
  const store: StoreRef = stores.get(name) ?? {
    kind: kind === 'ClusterSecretStore' ? kind : 'SecretStore',
    name,
  };
  if (stores.size < 1_000) stores.set(name, store);
  return store;
}

const decodings: readonly Decoding[] = ['Auto', 'Base64', 'Base64URL'];

function decodingOf(strategy = ''): { readonly decoding?: Decoding } {
  if (strategy === '' || strategy === 'None') return {};
  return { decoding: decodings.find((each) => each === strategy) ?? 'unknown' };
}

function remoteFields({ key, property, version, decodingStrategy, metadataPolicy }: z.infer<typeof Remote>) {
  return {
    key,
    ...(readsValues({ key, metadataPolicy }) ? {} : { isMetadata: true as const }),
    ...decodingOf(decodingStrategy),
    ...(property === undefined || property === '' ? {} : { property: intern(property) }),
    ...(version === undefined || version === '' ? {} : { version }),
  };
}

type DataFrom = ReadingSpec['dataFrom'][number];

/** `find` takes precedence over `extract`, as in External Secrets. A generator has neither. */
function dataFromReferences(store: StoreRef, { extract, find, rewrite }: DataFrom): readonly Reference[] {
  const renaming = renamingOf(rewrite, (find ?? extract)?.conversionStrategy);
  if (find !== undefined) {
    const { path, name, tags } = find;
    const regexp = name === undefined ? undefined : (name.regexp ?? '');
    return [{ how: 'find', store, path, regexp, ...tagFields(tags), ...renaming }];
  }
  if (extract === undefined) return [];
  return [{ how: 'extract', store, ...remoteFields(extract), ...renaming }];
}

const maxTagsLength = 2_048;

function tagFields(tags: Readonly<Record<string, string>> | null | undefined) {
  if (tags === null || tags === undefined) return undefined;
  return JSON.stringify(tags).length > maxTagsLength ? { isPlaceholder: true as const } : { tags };
}

/** The store named for all entries, or else the first entry's own store. */
export function defaultStore({ secretStoreRef }: ReadingSpec, references: readonly Reference[]): StoreRef {
  if (secretStoreRef !== undefined) return toStoreRef(secretStoreRef);
  return references[0]?.store ?? { kind: 'SecretStore', name: '' };
}

function refreshFields({ refreshPolicy, refreshInterval, syncWindows }: Manifest['spec']) {
  return {
    refreshPolicy,
    refreshInterval: intern(refreshInterval),
    ...(syncWindows != null && { hasSyncWindows: true as const }),
  };
}

/** With `Delete`, there is no Secret unless another source has values. */
function deletionFields({
  target: { deletionPolicy },
  data,
  dataFrom,
}: Manifest['spec']): Pick<SecretSummary, 'skipsMissing'> {
  const sources = (): number => new Set([...data.map(({ remoteRef }) => remoteRef.key), ...dataFrom]).size;
  return deletionPolicy === 'Merge' || (deletionPolicy === 'Delete' && sources() > 1)
    ? { skipsMissing: true }
    : {};
}

function targetFields(metadata: Manifest['metadata'], { target, dataFrom }: Manifest['spec']) {
  const { annotations, labels } = target.template === undefined ? metadata : (target.template.metadata ?? {});
  // With `rewrite`, a template uses the renamed properties, not the original ones.
  const isRenamed = dataFrom.some(({ rewrite }) => rewrite.length > 0);
  const templateVaultKeys = isRenamed ? undefined : vaultKeysInTemplate(target.template);
  return {
    targetSecret: target.name ?? metadata.name,
    ...(target.manifest &&
      target.manifest.kind !== 'Secret' && {
        targetKind: target.manifest.kind.replace(/\W/g, '').slice(0, 63),
      }),
    templateVaultKeys,
    isPlain: !isRenamed && !definesKeys(target.template),
    creationPolicy: intern(target.creationPolicy),
    immutable: target.immutable,
    toolAnnotations: toolAnnotationsOf(annotations),
    watchedByFlux: labels?.['reconcile.fluxcd.io/watch'] === 'Enabled',
    ...argoCdFields(labels),
  };
}

function argoCdFields(
  labels: Readonly<Record<string, string>> | null | undefined,
): Pick<SecretSummary, 'isArgoCdCredential'> {
  return labels?.['argocd.argoproj.io/secret-type'] === undefined ? {} : { isArgoCdCredential: true };
}

function statusFields(status: Manifest['status']) {
  const { refreshTime, syncedResourceVersion } = status ?? {};
  return {
    ready: readyCondition(status?.conditions ?? [], externalSecretMessages),
    ...(refreshTime == null ? {} : { refreshTime }),
    syncedResourceVersion,
  };
}

export function parseSecret(object: unknown): SecretSummary | undefined {
  try {
    return readExternalSecret(object);
  } catch {
    return undefined;
  }
}
