/** Builds an app's own ExternalSecret, with what it reads. */

import { copyKeyOf, copyOf } from './copies.ts';
import {
  type Contents,
  databaseStore,
  externalSecret,
  firstValues,
  plainSecret,
  vaultStore,
} from './objects.ts';
import { renamed, templateOf } from './template.ts';
import type { App } from './variants.ts';

export interface AppSecret extends Contents {
  /** The keys that the app expects in its Secret. */
  readonly keys: readonly string[];
}

/** The key that the mistakes `new key` and `missing property` ask for. Vault never has it. */
export const absentKey = 'STRIPE_API_KEY';

export const wrongStore = 'valut';

export function pathOf(namespace: string, { name }: App): string {
  return `${namespace}/${name}`;
}

/** The Secret that the app's ExternalSecret is meant to make. */
export function secretNameOf({ name, target }: App): string {
  return target === 'suffix' ? `${name}-secret` : name;
}

/** The name that the mistakes `wrong target` and `wrong reference` use instead. */
export function wrongSecretNameOf({ name, target }: App): string {
  return target === 'suffix' ? name : `${name}-credentials`;
}

/** Where the mistake `other namespace` puts the ExternalSecret. */
export function otherNamespaceOf(namespace: string): string {
  return `${namespace}-other`;
}

/** The apps that read several paths share this one. */
const defaultsOf = (namespace: string): string => `${namespace}/defaults`;

const rewrites: Partial<Record<App['reads'], { source: string; target: string }>> = {
  'rewrite with a prefix': { source: '(.*)', target: 'APP_$1' },
  'rewrite with a pattern': { source: '_SECRET$', target: '_KEY' },
};

/** The name under which the ExternalSecret reads a key of Vault. */
export function rewritten({ reads }: App, key: string): string {
  const rewrite = rewrites[reads];
  return rewrite ? key.replace(new RegExp(rewrite.source), rewrite.target) : key;
}

const policies: Record<App['policy'], object> = {
  Owner: {},
  Merge: { creationPolicy: 'Merge' },
  Orphan: { creationPolicy: 'Orphan' },
  'deletion policy': { deletionPolicy: 'Delete' },
};

const stores: Partial<Record<App['mistake'], object>> = {
  'store name': { ...vaultStore, name: wrongStore },
  'store kind': { ...vaultStore, kind: 'SecretStore' },
};

export function secretOf(namespace: string, app: App): AppSecret {
  const { name, mistake } = app;
  const settings = app.takes === 'over 100 references' ? 100 : 0;
  const copyKey = copyKeyOf(app);
  const stored = [
    ...Array.from({ length: settings }, (_, at) => `SETTING_${at}`),
    ...(copyKey === undefined ? [] : [app.key, copyKey]),
    ...(app.loss === 'none' && app.accident !== 'removed encryption key' ? [] : ['ENCRYPTION_KEY']),
    'SESSION_SECRET',
    'WEBHOOK_SECRET',
  ];
  const names = stored.map((key) => rewritten(app, key));
  const { template, keys } = templateOf(app, app.reads === 'second store' ? ['password', ...names] : names);
  const target = mistake === 'wrong target' ? wrongSecretNameOf(app) : secretNameOf(app);
  const own = externalSecret(mistake === 'other namespace' ? otherNamespaceOf(namespace) : namespace, name, {
    secretStoreRef: stores[mistake] ?? vaultStore,
    target: {
      ...(target !== name && { name: target }),
      ...policies[app.policy],
      ...(template && { template }),
    },
    ...readsOf(namespace, app, stored, names.at(-1) ?? ''),
  });
  const [path, defaults] = [pathOf(namespace, app), defaultsOf(namespace)];
  const login = `${namespace}-${name}`;
  const values = firstValues(
    path,
    mistake === 'kv put' ? stored.slice(0, -1).filter((key) => key !== app.loss) : stored,
  );
  return {
    keys,
    objects: [
      ...(app.policy === 'Merge' ? [plainSecret(namespace, secretNameOf(app), { FROM_CHART: 'yes' })] : []),
      ...(app.reads === 'second store'
        ? [plainSecret(databaseStore.name, login, firstValues(login, ['user', 'password']))]
        : []),
      ...(mistake === 'unlisted file' ? [] : [own]),
    ],
    vault: {
      [path]: { ...values, ...(copyKey && { [copyKey]: copyOf(app, values[app.key]) }) },
      ...(app.reads === 'several paths' && {
        [defaults]: firstValues(defaults, ['SESSION_SECRET', 'REGION']),
      }),
    },
  };
}

/** Returns `data` and `dataFrom`. `lastName` is the name under which the last stored key is meant to be read. */
function readsOf(namespace: string, app: App, stored: readonly string[], lastName: string): object {
  const { name, reads, mistake } = app;
  const key = mistake === 'path typo' ? pathOf(namespace, app).slice(0, -1) : pathOf(namespace, app);
  // If there is a template, that renames the key.
  const renames = mistake === 'renamed key' && app.template === 'none';
  const listed = mistake === 'dropped key' && app.template === 'none' ? stored.slice(0, -1) : stored;
  const properties = [
    ...(reads === 'data' ? listed : []),
    ...(mistake === 'missing property' ? [absentKey] : []),
  ];
  const data = properties.map((property) => ({
    secretKey: renames && property === lastName ? renamed(property) : property,
    remoteRef: { key, property },
  }));
  if (reads === 'data') return { data };
  const rewrite = [
    ...(reads === 'find' ? [{ merge: {} }] : []),
    ...(rewrites[reads] ? [{ regexp: rewrites[reads] }] : []),
    ...(renames ? [{ regexp: { source: `^${lastName}$`, target: renamed(lastName) } }] : []),
  ];
  const source =
    reads === 'find' ? { find: { path: namespace, name: { regexp: `^${key}$` } } } : { extract: { key } };
  const login = { extract: { key: `${namespace}-${name}` }, sourceRef: { storeRef: databaseStore } };
  return {
    ...(data.length > 0 && { data }),
    dataFrom: [
      ...(reads === 'several paths' ? [{ extract: { key: defaultsOf(namespace) } }] : []),
      { ...source, ...(rewrite.length > 0 && { rewrite }) },
      ...(reads === 'second store' ? [login] : []),
    ],
  };
}
