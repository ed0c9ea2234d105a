/** Classifies every field of an ExternalSecret and a store, and finds the fields that the bot doesn't know. */

/**
 * modelled: the bot takes the field into account. irrelevant: the field can't affect which value a successful sync
 * puts into which key. Either applies to everything inside the field.
 */
export interface FieldTable {
  readonly [field: string]: 'modelled' | 'irrelevant' | FieldTable;
}

const modelled = 'modelled';

const irrelevant = 'irrelevant';

const storeRef: FieldTable = { kind: modelled, name: modelled };

const sourceRef: FieldTable = {
  storeRef,
  generatorRef: { apiVersion: irrelevant, kind: modelled, name: modelled },
};

const valueOptions: FieldTable = {
  conversionStrategy: modelled,
  decodingStrategy: modelled,
  // It can only make a sync fail.
  nullBytePolicy: irrelevant,
};

const remoteRef: FieldTable = {
  ...valueOptions,
  key: modelled,
  property: modelled,
  version: modelled,
  metadataPolicy: modelled,
};

const templateObject: FieldTable = { name: irrelevant, items: { key: irrelevant, templateAs: irrelevant } };

export const externalSecretFields: FieldTable = {
  secretStoreRef: storeRef,
  refreshInterval: modelled,
  refreshPolicy: modelled,
  syncWindows: modelled,
  data: { secretKey: modelled, remoteRef, sourceRef },
  dataFrom: {
    extract: remoteRef,
    find: { ...valueOptions, path: modelled, name: { regexp: modelled }, tags: modelled },
    rewrite: {
      regexp: { source: modelled, target: modelled },
      transform: { template: modelled },
      // The two policies only decide whether a sync fails.
      merge: {
        strategy: modelled,
        into: modelled,
        priority: modelled,
        conflictPolicy: irrelevant,
        priorityPolicy: irrelevant,
      },
    },
    sourceRef,
  },
  target: {
    name: modelled,
    creationPolicy: modelled,
    deletionPolicy: modelled,
    immutable: modelled,
    manifest: { apiVersion: irrelevant, kind: modelled },
    template: {
      type: irrelevant,
      engineVersion: irrelevant,
      mergePolicy: modelled,
      data: modelled,
      metadata: { annotations: modelled, labels: modelled, finalizers: irrelevant },
      templateFrom: {
        literal: modelled,
        target: modelled,
        configMap: templateObject,
        secret: { name: modelled, items: { key: modelled, templateAs: irrelevant } },
        valuesDecodingStrategy: modelled,
      },
    },
  },
};

const connection: FieldTable = {
  server: modelled,
  namespace: modelled,
  path: modelled,
  version: modelled,
  auth: irrelevant,
  caBundle: irrelevant,
  caProvider: irrelevant,
};

/** Other providers aren't listed, because they don't read from Vault. */
export const storeFields: FieldTable = {
  conditions: irrelevant,
  controller: irrelevant,
  refreshInterval: irrelevant,
  retrySettings: irrelevant,
  provider: {
    openBao: connection,
    vault: {
      ...connection,
      headers: modelled,
      tls: irrelevant,
      checkAndSet: irrelevant,
      readYourWrites: irrelevant,
      forwardInconsistent: irrelevant,
    },
  },
};

const maxListed = 3;

/**
 * Returns the first few fields that the table doesn't have, such as `target.future`. It runs for every cached object,
 * so it allocates nothing unless it finds one.
 */
export function findUnknownFields(value: unknown, table: FieldTable): readonly string[] | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  let found: readonly string[] | undefined;
  if (Array.isArray(value)) {
    for (const item of value) found ??= findUnknownFields(item, table);
    return found;
  }
  for (const field in value) {
    const inside = unknownIn(field, (value as Record<string, unknown>)[field], table);
    if (inside !== undefined) found = [...(found ?? []), ...inside].slice(0, maxListed);
  }
  return found;
}

function unknownIn(field: string, value: unknown, table: FieldTable): readonly string[] | undefined {
  if (!Object.hasOwn(table, field))
    return value === null ? undefined : [field.replace(/\W/g, '_').slice(0, 60)];
  const entry = table[field];
  if (typeof entry !== 'object') return undefined;
  return findUnknownFields(value, entry)?.map((name) => `${field}.${name}`);
}
