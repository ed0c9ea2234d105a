import { expect, test } from 'vitest';
import { predictEffects } from '../../../../src/adapters/external-secrets/effects/predict.ts';
import { SecretIndex } from '../../../../src/adapters/external-secrets/secret-index.ts';
import { areUsedKeysStored } from '../../../../src/features/first-values/move-in/stored-keys.ts';
import { workload } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { openHarness } from '../../../support/harness.ts';
import { container, pod } from '../../../support/pods.ts';
import { identity, secretSummary, store } from '../../adapters/manifests.ts';
import { call } from './new-app.ts';

const app = 'shop/web';

const entry = (secretKey: string, property = secretKey, key = app) => ({
  secretKey,
  remoteRef: { key, property },
});
const extract = (key = app, more = {}) => ({ extract: { key }, ...more });
const templated = (data: object) => ({ dataFrom: [extract()], target: { template: { data } } });
const prefixed = {
  dataFrom: [extract(app, { rewrite: [{ regexp: { source: '(.*)', target: 'APP_$1' } }] })],
};

/** Without keys, it takes the whole Secret. */
const using = (keys?: string[], more = {}) =>
  container({ references: [{ secret: 'web', keys, readAt: 'container-start', ...more }] });
const waiting = (keys: string[]) => ({ ...using(keys), runningSince: undefined, startError: 'config-error' });
const naming = (keys: string[], more = {}) => workload(app, { references: [{ use: 'env', keys }], ...more });
const write = (keys: string[], more = {}) => ({
  path: app,
  generated: keys,
  entered: [],
  how: 'create',
  isDone: false,
  ...more,
});

/** Vault has OLD at the app's path, and SHARED at another. By default the app runs with OLD, and NEW is generated. */
function check({
  spec = { data: [entry('OLD'), entry('NEW')] },
  containers = [using(['OLD'])],
  workloads = [],
  writes = [write(['NEW'])],
  custom = {},
  synced = {},
  referrers = [{ reason: { code: 'no-workload-found' } }],
  holders = [{ reason: { code: 'unwatched-pods' } }],
  pods = async () => containers.map((each) => pod({ containers: [each] })),
}) {
  const { vault } = openHarness();
  vault.put(app, { OLD: 'copied' }, custom, 1);
  vault.put('shop/shared', { SHARED: 'copied' }, {}, 1);
  const index = new SecretIndex(identity);
  index.putStore(store('vault', { path: 'kv' }));
  index.put(secretSummary(app, { spec }));
  const secretSync = {
    readersOf: (path) => index.readersOf(path),
    predictEffects: (...args) => predictEffects(index, ...args),
  };
  const reader = {
    ...index.readersOf(app)[0],
    refreshTime: undefined,
    syncedResourceVersion: undefined,
    ...synced,
  };
  const search = { explainUnusedSecrets: async () => referrers, otherHolders: async () => holders };
  const context = {
    vault,
    secretSync,
    workloads: { pods, workloadsUsing: () => workloads, ...search },
    call,
  };
  return areUsedKeysStored(context, reader, writes);
}

const generated = {
  'chatelaine-recipes': 'OLD=password:32:alphanumeric',
  'chatelaine-changes': 'v1=action=create&keyCount=1&keys=OLD',
};

test.each([
  ['a key that was copied', {}],
  [
    'a key under another name',
    { spec: { data: [entry('A', 'OLD'), entry('NEW')] }, containers: [using(['A'])] },
  ],
  ['an extracted key', { spec: { dataFrom: [extract()] } }],
  ['a key with a prefix', { spec: prefixed, containers: [using(['APP_OLD'])] }],
  ['a template of old values', { spec: templated({ OLD: 'x:{{ .OLD }}', NEW: '{{ .NEW }}' }) }],
  [
    'a key of another path',
    {
      spec: { data: [entry('SHARED', 'SHARED', 'shop/shared'), entry('NEW')] },
      containers: [using(['SHARED'])],
    },
  ],
  [
    'a new pod that waits for the new key',
    { containers: [using(['OLD']), waiting(['OLD', 'NEW'])], workloads: [naming(['OLD', 'NEW'])] },
  ],
  ['a write for another Secret', { writes: [write(['NEW']), write(['OLD'], { path: 'shop/other' })] }],
  ['a generated value that has synced', { custom: generated, synced: { syncedResourceVersion: '1-a' } }],
])('nothing is lost with %s', async (_what, setup) => {
  expect(await check(setup)).toBe(true);
});

test.each([
  ['a container that takes the whole Secret', { containers: [using(['OLD']), using()] }],
  ['an earlier pod with a key that is no longer read', { containers: [using(['OLD']), using(['EARLIER'])] }],
  [
    'an optional key that Vault lacks',
    { containers: [using(['OLD']), using(['NEW'], { isOptional: true })] },
  ],
  [
    'a finished init container with the new key',
    { containers: [using(['OLD']), { ...waiting(['NEW']), isInit: true, lastExit: { exitCode: 0 } }] },
  ],
  [
    'a missing key that this change doesn’t write',
    { spec: { data: [entry('OLD'), entry('NEW'), entry('LATER')] }, containers: [using(['OLD', 'LATER'])] },
  ],
  ['a key that is filled from the new one', { spec: { data: [entry('OLD', 'NEW'), entry('A', 'OLD')] } }],
  ['a key that the ExternalSecret leaves out', { spec: { data: [entry('NEW')] } }],
  ['a key that loses its name to a prefix', { spec: prefixed }],
  ['a template that mixes in the new value', { spec: templated({ OLD: '{{ .OLD }}:{{ .NEW }}' }) }],
  ['a template with text of its own', { spec: templated({ OLD: 'text', NEW: '{{ .NEW }}' }) }],
  [
    'a template that the bot can’t read',
    {
      spec: {
        dataFrom: [extract()],
        target: { template: { templateFrom: [{ configMap: { name: 'files', items: [{ key: 'a' }] } }] } },
      },
    },
  ],
  ['a whole path as one key', { spec: { data: [{ secretKey: 'OLD', remoteRef: { key: app } }] } }],
  [
    'a later path that gets the same key',
    { spec: { dataFrom: [extract(), extract('shop/new')] }, writes: [write(['OLD'], { path: 'shop/new' })] },
  ],
  ['a write that also replaces the key', { writes: [write(['OLD', 'NEW'])] }],
  ['a value that is entered over it', { writes: [write(['NEW'], { entered: ['OLD'] })] }],
  ['a copy of unnamed keys', { writes: [write([], { copies: ['shop/other'] })] }],
  ['a generated value that has never synced', { custom: generated }],
  ['a placeholder', { custom: { 'chatelaine-placeholders': 'OLD=open' } }],
  ['a pull Secret', { workloads: [workload(app, { uses: ['image pull'] })] }],
  [
    'a CronJob with a key that Vault lacks',
    { workloads: [naming(['NEW'], { kind: 'CronJob', replicas: 0 })] },
  ],
  [
    'a pod that waits for its image',
    { containers: [using(['OLD']), { ...waiting(['NEW']), startError: undefined }] },
  ],
  ['a workload whose pod couldn’t be created', { workloads: [naming(['NEW'])] }],
  ['a generator’s value in the Secret', { synced: { hasOtherSources: true } }],
  ['an Ingress', { referrers: [{ reason: { code: 'read-on-demand' } }] }],
  ['a database user', { referrers: [] }],
  [
    'Ingresses that can’t be listed',
    { referrers: [{ reason: { code: 'no-workload-found', unlisted: ['Ingress'] } }] },
  ],
  ['copies that can’t be listed', { holders: [{ reason: { code: 'kind-unlisted' } }] }],
  ['pods that have just gone', { containers: [] }],
  ['pods that can’t be listed', { pods: () => Promise.reject(fault('kubernetes-denied')) }],
])('a value may be lost with %s', async (_what, setup) => {
  expect(await check(setup)).toBe(false);
});
