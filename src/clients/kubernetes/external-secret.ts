import { LRUCache } from 'lru-cache';
import { z } from 'zod';
import { Namespace, type ObjectName, PropertyName, ResourceName, VaultPath } from '../../core/names.ts';
import { oneLine, templateActions } from '../../core/text.ts';
import {
  activeLogin,
  anyName,
  type Decoding,
  type ExternalSecret,
  type GeneratedValue,
  type ReadyCondition,
} from '../../ports/cluster.ts';
import { generatedValuesOf, templateTexts } from './generated-values.ts';

/** What is cached of an ExternalSecret: everything that doesn't depend on its stores. */
export interface SecretSummary {
  readonly name: ObjectName;
  readonly uid: string;
  readonly resourceVersion: string;
  /** The value of the `force-sync` annotation. */
  readonly mark?: string;
  readonly store: StoreRef;
  readonly references: readonly Reference[];
  /** The VaultDynamicSecrets of its namespace that it takes values from. Absent if there are none. */
  readonly generators?: readonly string[];
  /** The values that every sync replaces. Absent if there are none. */
  readonly generated?: readonly GeneratedValue[];
  /** The names that its template passes through `b64dec`. Absent if there are none. */
  readonly decodedInTemplate?: readonly string[];
  readonly renamedInTemplate?: ExternalSecret['renamedInTemplate'];
  readonly targetSecret: ResourceName;
  readonly creationPolicy: string;
  readonly immutable: boolean;
  /** Whether its Secret has `reloader.stakater.com/match`, as External Secrets copies annotations there. */
  readonly matchedByReloader: boolean;
  /** Whether its Secret has the label `reconcile.fluxcd.io/watch: Enabled`. */
  readonly watchedByFlux: boolean;
  /** Whether its Secret has just what it reads, each by its own key. */
  readonly isPlain: boolean;
  /** The properties that its template uses. Absent if it may use all of them. */
  readonly templateProperties?: readonly string[];
  /** Where it reads which of two logins is in use, and the templates that choose by it. */
  readonly choice?: {
    readonly by: Reference & { readonly how: 'data' };
    readonly templates: readonly string[];
  };
  /** Whether its status belongs to the current generation. */
  readonly isCurrent: boolean;
  readonly refreshPolicy: ExternalSecret['refreshPolicy'];
  readonly refreshInterval: string;
  readonly owner?: ResourceName;
  /** Whether only Flux has set what it reads. */
  readonly isAsApplied: boolean;
  readonly deleting: boolean;
  readonly ready: ReadyCondition;
  readonly refreshTime?: string;
  readonly syncedResourceVersion?: string;
}

export interface StoreRef {
  readonly kind: 'SecretStore' | 'ClusterSecretStore';
  readonly name: string;
}

/** An entry of data or dataFrom that reads values from a store. */
export type Reference =
  | {
      readonly how: 'data' | 'extract';
      readonly store: StoreRef;
      readonly key: string;
      readonly property?: string;
      readonly secretKey?: string;
      readonly version?: string;
      readonly decoding?: Decoding;
      /** It reads custom_metadata instead of values. */
      readonly isMetadata?: true;
    }
  | { readonly how: 'find'; readonly store: StoreRef; readonly path?: string; readonly regexp?: string };

/** Conditions of a custom resource's status, as External Secrets writes them. */
export const Conditions = listOf(
  z.object({
    type: z.string(),
    status: z.enum(['True', 'False', 'Unknown']).catch('Unknown'),
    reason: z.string().default(''),
    message: z.string().default(''),
    lastTransitionTime: z.string().nullish(),
  }),
);

export type Conditions = z.infer<typeof Conditions>;

/** A list that may be absent or null, which is how Go writes an empty one. Its items must be valid. */
export function listOf<Item extends z.ZodType>(item: Item) {
  return z
    .array(item)
    .nullish()
    .transform((items) => items ?? []);
}

/** Longer than any name, path or address that we can use. */
const maxTextLength = 2_048;

/**
 * A text from an object that we don't control, cut to a maximum length. Threat: a single object with a
 * megabyte in each field, cached in every replica.
 */
export function boundedText() {
  return z.string().transform(bounded);
}

export function bounded(text: string): string {
  // No valid name or path contains the mark, so a cut one can't be mistaken for another.
  return text.length > maxTextLength ? copyOf(`${text.slice(0, maxTextLength)}…`) : text;
}

/** Part of a string would keep the whole string in memory. */
function copyOf(part: string): string {
  return Buffer.from(part).toString();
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

/** The part of an ExternalSecret's spec that says what it reads. */
export const ReadingSpec = z.object({
  secretStoreRef: Ref.optional(),
  data: listOf(z.object({ secretKey: boundedText(), remoteRef: Remote, sourceRef: SourceRef })),
  dataFrom: listOf(
    z.object({
      extract: Remote.optional(),
      find: z
        .object({
          path: boundedText().optional(),
          name: z.object({ regexp: boundedText().optional() }).optional(),
        })
        .optional(),
      rewrite: listOf(z.unknown()),
      sourceRef: SourceRef,
    }),
  ),
});

export type ReadingSpec = z.infer<typeof ReadingSpec>;

/** The part of an ExternalSecret's template that determines the contents of the Secret. */
export const SecretTemplate = z.object({
  metadata: z
    .object({
      annotations: z.record(z.string(), z.string()).optional(),
      labels: z.record(z.string(), z.string()).nullish().catch(undefined),
    })
    .optional(),
  data: z.record(z.string(), z.string()).nullish(),
  templateFrom: listOf(z.unknown()),
  mergePolicy: z.string().nullish(),
});

type SecretTemplate = z.infer<typeof SecretTemplate>;

const StringMap = z.record(z.string(), z.string()).optional();

const ManagedFields = listOf(
  z.object({
    manager: z.string().optional(),
    operation: z.string().optional(),
    fieldsV1: z.object({ 'f:spec': z.record(z.string(), z.unknown()).optional() }).optional(),
  }),
).catch([]);

/** The part of an object's metadata that says who has set what. */
export const Ownership = z.object({ annotations: StringMap, managedFields: ManagedFields });

type Ownership = z.infer<typeof Ownership>;

const Manifest = z.object({
  metadata: Ownership.extend({
    name: ResourceName,
    namespace: Namespace,
    uid: z.string(),
    resourceVersion: z.string(),
    generation: z.number().optional(),
    labels: StringMap,
    ownerReferences: z.array(z.object({ kind: z.string(), name: z.string() })).optional(),
    deletionTimestamp: z.string().optional(),
  }),
  spec: ReadingSpec.extend({
    refreshPolicy: z.enum(['Periodic', 'OnChange', 'CreatedOnce']).catch('Periodic'),
    refreshInterval: boundedText().catch('1h'),
    target: z
      .object({
        name: ResourceName.optional(),
        creationPolicy: boundedText().default('Owner'),
        immutable: z.boolean().default(false),
        template: SecretTemplate.optional(),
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
  const { metadata, spec, status } = Manifest.parse(object);
  const references = referencesOf(spec);
  const mark = metadata.annotations?.['force-sync'];
  const owner = metadata.ownerReferences?.find((each) => each.kind === 'ClusterExternalSecret');
  const ownerName = ResourceName.safeParse(owner?.name);
  return {
    name: { namespace: intern(metadata.namespace) as Namespace, name: metadata.name },
    uid: metadata.uid,
    resourceVersion: metadata.resourceVersion,
    mark: mark && bounded(mark),
    store: defaultStore(spec, references),
    references,
    ...generatorsOf(spec),
    ...valueTransformsOf(spec),
    ...choiceOf(spec),
    ...targetFields(metadata, spec),
    refreshPolicy: spec.refreshPolicy,
    refreshInterval: intern(spec.refreshInterval),
    ...(ownerName.success ? { owner: ownerName.data } : {}),
    isAsApplied: isAsApplied(metadata, (field) => readingFields.includes(field)),
    deleting: metadata.deletionTimestamp !== undefined,
    ...statusFields(status),
    isCurrent: status?.syncedResourceVersion?.startsWith(`${metadata.generation}-`) ?? false,
  };
}

/** The fields of a spec that determine what is read. */
const readingFields = ['f:secretStoreRef', 'f:data', 'f:dataFrom'];

/** Annotations that make Flux leave an object in the cluster alone. */
const unmanaged: Readonly<Record<string, readonly string[]>> = {
  'kustomize.toolkit.fluxcd.io/reconcile': ['disabled'],
  'kustomize.toolkit.fluxcd.io/ssa': ['ignore', 'ifnotpresent'],
};

/**
 * Threat: somebody adds an entry by hand, and Flux leaves it as it is. A manager's name can be forged, but
 * whatever is owned under Flux's name is reverted when Flux applies the object again.
 */
export function isAsApplied(
  { managedFields, annotations = {} }: Ownership,
  isOfInterest: (field: string) => boolean,
): boolean {
  const owners = managedFields.filter(({ fieldsV1 }) =>
    Object.keys(fieldsV1?.['f:spec'] ?? {}).some(isOfInterest),
  );
  return (
    owners.length > 0 &&
    owners.every(({ manager, operation }) => manager === 'kustomize-controller' && operation === 'Apply') &&
    Object.entries(unmanaged).every(
      ([name, values]) => !values.includes(annotations[name]?.toLowerCase() ?? ''),
    )
  );
}

/** More than anybody writes in one object. */
const maxReferences = 500;

const maxStores = 20;

const maxGenerators = 20;

function generatorsOf({ dataFrom }: ReadingSpec): Pick<SecretSummary, 'generators'> {
  const names = dataFrom.flatMap(({ sourceRef }) => {
    const { kind, name } = sourceRef?.generatorRef ?? {};
    return kind === 'VaultDynamicSecret' && name !== undefined ? name : [];
  });
  return names.length === 0 ? {} : { generators: names.slice(0, maxGenerators) };
}

function valueTransformsOf(
  spec: Manifest['spec'],
): Pick<SecretSummary, 'generated' | 'decodedInTemplate' | 'renamedInTemplate'> {
  const generated = generatedValuesOf(spec);
  const isRewritten = spec.dataFrom.some(({ rewrite }) => rewrite.length > 0);
  const decodedInTemplate = namesDecodedIn(spec.target.template, isRewritten);
  const renamedInTemplate = namesRenamedIn(spec.target.template);
  return {
    ...(generated.length === 0 ? {} : { generated }),
    ...(decodedInTemplate.length === 0 ? {} : { decodedInTemplate }),
    ...(renamedInTemplate.length === 0 ? {} : { renamedInTemplate }),
  };
}

/** If a rewrite or a variable hides which value is decoded, every value counts as decoded. */
function namesDecodedIn(template: SecretTemplate | undefined, isRewritten: boolean): readonly string[] {
  const actions = templateTexts(template)
    .flatMap(templateActions)
    .filter((action) => /\bb64dec\b/.test(action));
  if (actions.length === 0) return [];
  const names = [...new Set(actions.flatMap(namesInAction))].filter(({ length }) => length <= maxNameLength);
  if (isRewritten || actions.some(mayUseEverything) || names.length > maxReferences) return [anyName];
  return names.map((name) => intern(copyOf(name)));
}

/** Finds entries such as `ENCRYPTION_KEY: "{{ .token }}"`. */
function namesRenamedIn(
  template: SecretTemplate | undefined,
): NonNullable<SecretSummary['renamedInTemplate']> {
  return Object.entries(template?.data ?? {})
    .slice(0, maxReferences)
    .flatMap(([key, text]) => {
      const [action, another] = templateActions(text);
      const names = action === undefined || another !== undefined ? [] : namesInAction(action).slice(0, 1);
      return names
        .filter((name) => name !== key && Math.max(name.length, key.length) <= maxNameLength)
        .map((name) => ({ from: intern(copyOf(name)), to: intern(key) }));
    });
}

/**
 * All entries that read values, so no generators. If there are too many, the rest count as one search of
 * everything in each store. Threat: a few objects with tens of thousands of entries, cached in every replica.
 */
export function referencesOf(spec: ReadingSpec): readonly Reference[] {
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
    if (store !== undefined && readsValues(remoteRef)) {
      all.push({
        how: 'data',
        store: toStoreRef(store),
        secretKey: intern(secretKey),
        ...remoteFields(remoteRef),
      });
    }
  }
  for (const { extract, find, sourceRef } of spec.dataFrom) {
    const store = sourceRef?.storeRef ?? defaultRef;
    if (store !== undefined) all.push(...dataFromReferences(toStoreRef(store), extract, find));
  }
  return all;
}

/** `metadataPolicy: Fetch` reads custom_metadata instead of values, so a rotation doesn't affect it. */
function readsValues({ metadataPolicy }: z.infer<typeof Remote>): boolean {
  return metadataPolicy !== 'Fetch';
}

/** More than anybody writes to choose between two logins. */
const maxTemplateLength = 4_096;

function choiceOf({ secretStoreRef, data, target }: Manifest['spec']): Pick<SecretSummary, 'choice'> {
  const entry = data.find(({ remoteRef }) => !readsValues(remoteRef) && remoteRef.property === activeLogin);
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

/** Without a kind, it is a SecretStore in the ExternalSecret's own namespace (tested on a real operator). */
function toStoreRef({ kind, name }: z.infer<typeof Ref>): StoreRef {
  const stores = kind === 'ClusterSecretStore' ? clusterStores : namespacedStores;
  const store: StoreRef = stores.get(name) ?? {
    kind: kind === 'ClusterSecretStore' ? kind : 'SecretStore',
    name,
  };
  if (stores.size < 1_000) stores.set(name, store);
  return store;
}

const interned = new Map<string, string>();

/** Ten thousand objects repeat the same few strings, so each is stored once. */
export function intern(text: string): string {
  const cached = interned.get(text);
  if (cached !== undefined) return cached;
  if (interned.size < 5_000 && text.length <= 300) interned.set(text, text);
  return text;
}

const decodings: readonly Decoding[] = ['Auto', 'Base64', 'Base64URL'];

function decodingOf(strategy = ''): { readonly decoding?: Decoding } {
  if (strategy === '' || strategy === 'None') return {};
  return { decoding: decodings.find((each) => each === strategy) ?? 'unknown' };
}

function remoteFields({ key, property, version, decodingStrategy }: z.infer<typeof Remote>) {
  return {
    key,
    ...decodingOf(decodingStrategy),
    ...(property === undefined || property === '' ? {} : { property: intern(property) }),
    ...(version === undefined || version === '' ? {} : { version }),
  };
}

type DataFrom = ReadingSpec['dataFrom'][number];

/** `find` takes precedence over `extract`, as in External Secrets. A generator has neither. */
function dataFromReferences(
  store: StoreRef,
  extract: DataFrom['extract'],
  find: DataFrom['find'],
): readonly Reference[] {
  if (find !== undefined) {
    const { path, name } = find;
    const regexp = name === undefined ? undefined : (name.regexp ?? '');
    return [
      {
        how: 'find',
        store,
        path,
        regexp,
      },
    ];
  }
  if (extract === undefined || !readsValues(extract)) return [];
  return [{ how: 'extract', store, ...remoteFields(extract) }];
}

/** The store named for all entries, or else the first entry's own store. */
export function defaultStore({ secretStoreRef }: ReadingSpec, references: readonly Reference[]): StoreRef {
  if (secretStoreRef !== undefined) return toStoreRef(secretStoreRef);
  return references[0]?.store ?? { kind: 'SecretStore', name: '' };
}

function targetFields(metadata: Manifest['metadata'], { target, dataFrom }: Manifest['spec']) {
  const { annotations, labels } = target.template === undefined ? metadata : (target.template.metadata ?? {});
  // With `rewrite`, a template uses the renamed properties, not the original ones.
  const isRenamed = dataFrom.some(({ rewrite }) => rewrite.length > 0);
  const templateProperties = isRenamed ? undefined : propertiesInTemplate(target.template);
  return {
    targetSecret: target.name ?? metadata.name,
    templateProperties,
    isPlain: !isRenamed && !makesKeys(target.template),
    creationPolicy: intern(target.creationPolicy),
    immutable: target.immutable,
    matchedByReloader: annotations?.['reloader.stakater.com/match'] === 'true',
    watchedByFlux: labels?.['reconcile.fluxcd.io/watch'] === 'Enabled',
  };
}

function makesKeys(template: SecretTemplate | undefined): boolean {
  return template !== undefined && Object.keys(template.data ?? {}).length + template.templateFrom.length > 0;
}

/**
 * The properties that a template uses. String literals count, because they may be names. Undefined without a
 * template, or if the template may use everything: then whatever is read may end up in the Secret.
 */
export function propertiesInTemplate(template: SecretTemplate | undefined): readonly string[] | undefined {
  if (template === undefined || template.templateFrom.length > 0 || template.mergePolicy === 'Merge') {
    return undefined;
  }
  const lines = Object.values(template.data ?? {});
  // A template with only labels or annotations leaves the data as it was read.
  if (lines.length === 0) return undefined;
  const actions = lines.flatMap(templateActions);
  if (actions.some(mayUseEverything)) return undefined;
  const names = [...new Set(actions.flatMap(namesInAction))].filter(({ length }) => length <= maxNameLength);
  return names.length > maxReferences ? undefined : names.map((name) => intern(copyOf(name)));
}

/** The maximum length of a key in a Secret. */
const maxNameLength = 253;

/** `index . "api-key"` takes one property from the root. */
const byIndex = /\b(?:index|get)\s+\.\s+(?="|`)/g;

/** A string literal of a Go template. */
const literal = /"[^"]*"|`[^`]*`/g;

/** A dot without a name after it, or `$`: both are the root, which has every property. */
function mayUseEverything(action: string): boolean {
  const bare = action.replace(byIndex, '').replace(literal, '');
  return /\$|(?<![\w)\]])\.(?![A-Za-z_0-9])/.test(bare);
}

function namesInAction(action: string): readonly string[] {
  const texts = (action.match(literal) ?? []).map((text) => text.slice(1, -1));
  const fields = action.replace(literal, '').match(/(?<![\w)\]])\.[A-Za-z_]\w*/g) ?? [];
  return [...texts, ...fields.map((field) => field.slice(1))];
}

function statusFields(status: Manifest['status']) {
  const { refreshTime, syncedResourceVersion } = status ?? {};
  return {
    ready: readyCondition(status?.conditions ?? []),
    ...(refreshTime == null ? {} : { refreshTime }),
    syncedResourceVersion,
  };
}

const noCondition: ReadyCondition = { status: 'Unknown', reason: '', message: '' };

/** The Ready condition, or Unknown without a reason if there is none yet. */
export function readyCondition(conditions: Conditions): ReadyCondition {
  const ready = conditions.find((each) => each.type === 'Ready');
  if (ready === undefined) return noCondition;
  return {
    status: ready.status,
    reason: intern(oneLine(ready.reason, 80)),
    message: intern(oneLine(ready.message)),
    ...(ready.lastTransitionTime == null ? {} : { since: ready.lastTransitionTime }),
  };
}

/*
 * Every change to an object repeats the same few thousand paths and properties, so each is validated and
 * stored only once.
 */
const paths = new LRUCache<string, { readonly path?: VaultPath }>({ max: 4_000 });

/** The path, if Chatelaine accepts it. */
export function parsePath(text: string): VaultPath | undefined {
  const cached = paths.get(text);
  if (cached !== undefined) return cached.path;
  const path = VaultPath.safeParse(text).data;
  paths.set(text, path === undefined ? {} : { path });
  return path;
}

const properties = new LRUCache<string, { readonly property?: PropertyName }>({ max: 2_000 });

/** The property, if it is a plain name. */
export function parseProperty(text: string): PropertyName | undefined {
  const cached = properties.get(text);
  if (cached !== undefined) return cached.property;
  const property = PropertyName.safeParse(text).data;
  properties.set(text, property === undefined ? {} : { property });
  return property;
}

type WithoutNullish<T> = {
  [Key in keyof T as null extends T[Key] ? never : undefined extends T[Key] ? never : Key]: T[Key];
} & {
  [Key in keyof T as null extends T[Key] ? Key : undefined extends T[Key] ? Key : never]?: NonNullable<
    T[Key]
  >;
};

/** Drops the fields that are null or undefined, since Go may write either. */
export function omitNullish<T extends object>(fields: T): WithoutNullish<T> {
  return Object.fromEntries(
    Object.entries(fields).filter(([, value]) => value !== undefined && value !== null),
  ) as WithoutNullish<T>;
}
