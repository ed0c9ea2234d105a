import { describe, expect, test } from 'vitest';
import { SecretIndex } from '../../../../src/adapters/external-secrets/secret-index.ts';
import { readGenerator, readStore } from '../../../../src/adapters/external-secrets/stores/stores.ts';
import {
  formatObjectName,
  Namespace,
  ResourceName,
  RoleName,
  VaultMount,
  VaultPath,
} from '../../../../src/core/names/names.ts';
import type { SyncedSecret } from '../../../../src/core/ports/secret-sync.ts';
import { describeBlockerFix } from '../../../../src/core/reasons/update-blockers.ts';
import { reasonSaying } from '../../../support/reasons.ts';
import { data, identity, secretSummary, store } from '../manifests.ts';

const path = (text: string) => VaultPath.parse(text);
const name = (text: string) => {
  const [namespace = '', object = ''] = text.split('/');
  return { namespace: Namespace.parse(namespace), name: ResourceName.parse(object) };
};

function index(...summaries: readonly ReturnType<typeof secretSummary>[]): SecretIndex {
  const made = new SecretIndex(identity);
  made.putStore(store('vault', { path: 'kv' }));
  for (const each of summaries) made.put(each);
  return made;
}

function readers(of: SecretIndex, text: string): readonly string[] {
  return of.readersOf(path(text)).map(formatObjectName);
}

test('recognises a store by any DNS name of the Vault Service', () => {
  const readersBy = (server: string): readonly string[] => {
    const made = new SecretIndex({ ...identity, addresses: ['http://vault.security.svc:8200'] });
    made.putStore(store('vault', { path: 'kv', server }));
    made.put(secretSummary('media/jellyfin', { spec: data('media/jellyfin') }));
    return readers(made, 'media/jellyfin');
  };
  for (const host of [
    'vault.security',
    'vault.security.svc',
    'Vault.security.svc.cluster.local',
    'vault.security.svc.',
  ])
    expect(readersBy(`http://${host}:8200`)).toEqual(['media/jellyfin']);
  for (const other of [
    'http://vault.home:8200',
    'http://vault.security.svc.example.org:8200',
    'http://vault.security',
  ])
    expect(readersBy(other)).toEqual([]);
});

describe('generator reads from the Vault database engine', () => {
  const generator = (from: string, server = 'http://vault.security.svc:8200') =>
    readGenerator({
      metadata: { namespace: 'home', name: 'login' },
      spec: { path: from, provider: { server, auth: {} } },
    });
  const reader = (namespace = 'home') => {
    const generatorRef = { kind: 'VaultDynamicSecret', name: 'login' };
    return secretSummary(`${namespace}/reports`, { spec: { dataFrom: [{ sourceRef: { generatorRef } }] } });
  };
  const role = { mount: VaultMount.parse('database'), name: RoleName.parse('reports') };

  test.each<[from: string, server: string | undefined, expected: Partial<SyncedSecret> | undefined]>([
    ['/database/creds/reports', undefined, { dynamicRoles: [role] }],
    ['database/static-creds/reports', undefined, { staticRoles: [role] }],
    ['database/creds/reports', 'http://other:8200', undefined],
    ['kv/data/reports', undefined, undefined],
  ])('%s of %s is %j', (from, server, expected) => {
    const made = index(reader());
    expect(made.all()).toEqual([]);
    made.putGenerator(generator(from, server));
    expect(made.all()).toEqual(expected === undefined ? [] : [expect.objectContaining(expected)]);
    expect(made.readersOfRole(role)).toHaveLength(expected?.staticRoles === undefined ? 0 : 1);
    made.removeGenerator({ namespace: 'home', name: 'login' });
    expect(made.all()).toEqual([]);
  });

  test('apply only to the generator’s own namespace', () => {
    const made = index(reader('media'));
    made.putGenerator(generator('database/creds/reports'));
    expect(made.all()).toEqual([]);
  });
});

describe('readers of a path', () => {
  test('are found in any notation, sorted and deduplicated', () => {
    const all = index(
      secretSummary('media/jellyfin', {
        spec: data('kv/data/media/jellyfin#api-key', 'kv/media/jellyfin#other'),
      }),
      secretSummary('home/homarr', { spec: data('media/jellyfin') }),
      secretSummary('home/other', { spec: data('media/jellyfin-2', 'kv/data/media') }),
      secretSummary('apps/whole', { spec: { dataFrom: [{ extract: { key: '/media//jellyfin/' } }] } }),
    );
    expect(readers(all, 'media/jellyfin')).toEqual(['apps/whole', 'home/homarr', 'media/jellyfin']);
    expect(all.find(name('media/jellyfin'))?.reads).toEqual([
      { path: 'media/jellyfin', how: 'data', property: 'api-key', secretKey: 'k0' },
      { path: 'media/jellyfin', how: 'data', property: 'other', secretKey: 'k1' },
    ]);
    expect(all.find(name('apps/whole'))?.reads).toEqual([{ path: 'media/jellyfin', how: 'extract' }]);
  });

  test.each([
    ['everything', {}, ['media/jellyfin', 'a', 'media/jellyfin/deep']],
    ['a folder', { path: 'media' }, ['media/jellyfin', 'media/jellyfin/deep']],
    [
      'a pattern anywhere in the name',
      { name: { regexp: 'jelly' } },
      ['media/jellyfin', 'media/jellyfin/deep'],
    ],
    ['an anchored pattern', { name: { regexp: '^media/[^/]+$' } }, ['media/jellyfin']],
    [
      'a pattern over the whole name in a folder',
      { path: 'media', name: { regexp: '^media/jellyfin$' } },
      ['media/jellyfin'],
    ],
    ['RE2 syntax that JavaScript lacks', { name: { regexp: '(?i)MEDIA/\\pL+$' } }, ['media/jellyfin']],
    [
      'tags, which may fit anything in the folder',
      { path: 'media', tags: { app: 'x' } },
      ['media/jellyfin', 'media/jellyfin/deep'],
    ],
    [
      'a folder that starts with the mount, which External Secrets 2.14 removes',
      { path: 'kv/data/media' },
      ['media/jellyfin', 'media/jellyfin/deep'],
    ],
    ['a pattern that does not compile', { name: { regexp: '(?<!x)' } }, []],
  ])('are found by a search for %s', (_words, find, expected) => {
    const all = index(secretSummary('apps/finder', { spec: { dataFrom: [{ find }] } }));
    const found = ['media/jellyfin', 'a', 'media/jellyfin/deep'].filter(
      (each) => readers(all, each).length > 0,
    );
    expect(found).toEqual(expected);
    expect(all.all()).toHaveLength(1);
  });

  test('are found only through stores with the same server, Vault namespace, mount and provider', () => {
    const all = index(
      secretSummary('a/other-server', {
        spec: { secretStoreRef: { kind: 'ClusterSecretStore', name: 'other' }, ...data('x') },
      }),
      secretSummary('a/other-space', {
        spec: { secretStoreRef: { kind: 'ClusterSecretStore', name: 'space' }, ...data('x') },
      }),
      secretSummary('a/other-mount', {
        spec: { secretStoreRef: { kind: 'ClusterSecretStore', name: 'mount' }, ...data('x') },
      }),
      secretSummary('a/no-store', {
        spec: { secretStoreRef: { kind: 'ClusterSecretStore', name: 'gone' }, ...data('x') },
      }),
      secretSummary('a/no-path', {
        spec: { secretStoreRef: { kind: 'ClusterSecretStore', name: 'bare' }, ...data('kv/x') },
      }),
      secretSummary('a/ours', { spec: data('x') }),
    );
    all.putStore(store('other', { server: 'http://vault.elsewhere.svc:8200', path: 'kv' }));
    all.putStore(store('space', { namespace: 'team', path: 'kv' }));
    all.putStore(store('mount', { path: 'secret' }));
    all.putStore(store('bare', { server: 'HTTP://Vault.Security.svc.cluster.local:8200/' }));
    expect(readers(all, 'x')).toEqual(['a/no-path', 'a/ours']);
    expect(all.stores().map((each) => each.name)).toEqual(['bare', 'vault']);
  });

  test('are found through a SecretStore if no kind is given, and through the store that an entry names', () => {
    const all = index(
      secretSummary('a/one', { spec: { secretStoreRef: { name: 'vault' }, ...data('x') } }),
      secretSummary('b/two', {
        spec: {
          secretStoreRef: undefined,
          data: [
            { secretKey: 'k', remoteRef: { key: 'x' }, sourceRef: { storeRef: { name: 'local' } } },
            {
              secretKey: 'l',
              remoteRef: { key: 'y' },
              sourceRef: { storeRef: { kind: 'ClusterSecretStore', name: 'vault' } },
            },
          ],
        },
      }),
    );
    expect(readers(all, 'x')).toEqual([]);
    expect(readers(all, 'y')).toEqual(['b/two']);
    all.putStore(store('vault', { path: 'kv' }, 'a'));
    all.putStore(store('local', { path: 'kv' }, 'b'));
    expect(readers(all, 'x')).toEqual(['a/one', 'b/two']);
    expect(all.find(name('b/two'))?.store).toEqual({ kind: 'SecretStore', name: 'local' });
  });

  test('change when objects and stores change', () => {
    const all = index(secretSummary('a/one', { spec: data('x') }));
    all.put(secretSummary('a/one', { spec: data('y') }));
    expect([readers(all, 'x'), readers(all, 'y')]).toEqual([[], ['a/one']]);
    all.putStore(store('vault', { path: 'secret' }));
    expect([readers(all, 'y'), all.all()]).toEqual([[], []]);
    all.putStore(store('vault', { path: 'kv' }));
    expect(readers(all, 'y')).toEqual(['a/one']);
    all.remove(name('a/one'));
    expect([readers(all, 'y'), all.count()]).toEqual([[], 0]);
  });

  test('leave out unsupported paths, which are counted, and entries that read only metadata', () => {
    const all = index(
      secretSummary('a/odd', { spec: data('x?version=1', 'media/jеllyfin', 'fine') }),
      secretSummary('a/meta', {
        spec: { data: [{ secretKey: 'k', remoteRef: { key: 'fine', metadataPolicy: 'Fetch' } }] },
      }),
      secretSummary('a/generator', {
        spec: { dataFrom: [{ sourceRef: { generatorRef: { kind: 'Password', name: 'p' } } }] },
      }),
    );
    expect(all.find(name('a/odd'))?.reads.map((read) => read.path)).toEqual(['fine']);
    expect(all.find(name('a/odd'))?.unsupportedReads).toMatchObject([
      { path: 'x?version=1', secretKey: expect.any(String) },
      { path: 'media/jеllyfin' },
    ]);
    expect(all.unsupportedReferences()).toEqual({ references: 2, names: ['a/odd'] });
    expect(all.all().map(formatObjectName)).toEqual(['a/odd']);
  });

  test('are found quickly among ten thousand', () => {
    const all = index();
    for (let at = 0; at < 10_000; at += 1) {
      all.put(
        secretSummary(`ns-${at % 100}/app-${at}`, { spec: data(`kv/data/apps/app-${at % 5_000}#password`) }),
      );
    }
    expect(readers(all, 'apps/app-4321')).toEqual(['ns-21/app-4321', 'ns-21/app-9321']);
    expect(all.all()).toHaveLength(10_000);
    expect(all.all()).toBe(all.all());
  });
});

describe('user pairs are detected', () => {
  const password = '{{ if eq .active "a" }}{{ .a }}{{ else }}{{ .b }}{{ end }}';
  const choosing = (
    template: object,
    more: readonly object[] = [],
    {
      dataFrom,
      key = 'apps/db',
      ...rest
    }: { readonly dataFrom?: readonly object[]; readonly [key: string]: unknown } = {},
  ) =>
    secretSummary('home/app', {
      spec: {
        secretStoreRef: { kind: 'ClusterSecretStore', name: 'engine' },
        target: { template: { data: template, ...rest } },
        dataFrom,
        data: [
          { secretKey: 'a', remoteRef: { key: 'static-creds/app-a', property: 'password' } },
          { secretKey: 'b', remoteRef: { key: 'static-creds/app-b', property: 'password' } },
          {
            secretKey: 'active',
            remoteRef: { key, metadataPolicy: 'Fetch', property: 'active' },
            sourceRef: { storeRef: { kind: 'ClusterSecretStore', name: 'vault' } },
          },
          ...more,
        ],
      },
    });
  const turnsOf = (summary: ReturnType<typeof secretSummary>) => {
    const all = index(summary);
    all.putStore(store('engine', { path: 'database', version: 'v1' }));
    return all.find(name('home/app'))?.userPair;
  };
  const roles = ['a', 'b'].map((key) => ({ key, role: { mount: 'database', name: `app-${key}` } }));

  test.each([
    ['username by name', { username: 'app_{{ .active }}', password }, ['app_a\n', 'app_b\n']],
    [
      'a whole address',
      { url: `postgres://{{ if eq .active "b" }}two{{ else }}one{{ end }}:${password}@db` },
      ['postgres://one:@db', 'postgres://two:@db'],
    ],
  ])('if the template has the %s', (_what, template, texts) => {
    const logins = roles.map((each, at) => ({ ...each, text: texts[at] }));
    expect(turnsOf(choosing(template))).toEqual({ path: 'apps/db', logins });
  });

  test('with two paths if the version of External Secrets decides which one has the setting', () => {
    const summary = choosing({ password }, [], { key: 'kv/db' });
    expect(turnsOf(summary)).toMatchObject({ path: 'db', otherPath: 'kv/db', logins: roles });
    for (const each of ['db', 'kv/db']) expect(index(summary).possibleReadersOf(path(each))).toHaveLength(1);
    expect(turnsOf(choosing({ password }, [], { key: '/kv/db' }))).toMatchObject({
      path: 'kv/db',
      logins: roles,
    });
  });

  test('if Vault also provides the username', () => {
    const usernames = ['a', 'b'].map((each) => ({
      secretKey: `user_${each}`,
      remoteRef: { key: `static-creds/app-${each}`, property: 'username' },
    }));
    const username = '{{ if eq .active "a" }}{{ .user_a }}{{ else }}{{ .user_b }}{{ end }}';
    expect(turnsOf(choosing({ username, password }, usernames))).toEqual({ path: 'apps/db', logins: roles });
  });

  test.each([
    ['has both', '{{ .a }}{{ .b }}'],
    ['has always the same one', '{{ .a }}'],
    ['takes them the other way round', '{{ if eq .active "b" }}{{ .a }}{{ else }}{{ .b }}{{ end }}'],
    ['has a choice in another', `{{ if eq .active "a" }}${password}{{ else }}{{ .b }}{{ end }}`],
    ['does more than that', '{{ with . }}{{ index . .active }}{{ end }}'],
    ['does not end', '{{ if eq .active "a" }}{{ .a }}{{ else }}{{ .b }}'],
  ])('but not if the template %s', (_what, template) => {
    expect(turnsOf(choosing({ password: template }))).toEqual({ path: 'apps/db', logins: [] });
  });

  test.each([
    ['has every value that was read, too', { mergePolicy: 'Merge' }],
    ['has templates that are elsewhere', { templateFrom: [{ configMap: { name: 'settings' } }] }],
    ['may have one of them by another name', { dataFrom: [{ extract: { key: 'static-creds/app-a' } }] }],
  ])('but not if the Secret %s', (_what, more) => {
    expect(turnsOf(choosing({ password }, [], more))).toEqual({ path: 'apps/db', logins: [] });
  });

  test('and the switched ExternalSecret counts as a reader of that path', () => {
    const all = index(choosing({ password }));
    expect(all.possibleReadersOf(path('apps/db')).map(formatObjectName)).toEqual(['home/app']);
    expect(readers(all, 'apps/db')).toEqual([]);
  });
});

test('before a path is deleted, every ExternalSecret that could refer to it counts, whatever its store', () => {
  const through = (name: string, spec: object) => ({
    spec: { secretStoreRef: { kind: 'ClusterSecretStore', name }, ...spec },
  });
  const find = (path?: string) => ({ dataFrom: [{ find: { path, name: { regexp: '.*' } } }] });
  const all = index(
    secretSummary('a/ours', through('vault', data('media/x'))),
    secretSummary('a/other-address', through('ip', data('media/x'))),
    secretSummary('a/with-namespace', through('team', data('media/x'))),
    secretSummary('a/no-store', through('gone', data('kv/data/media/x'))),
    secretSummary('a/other-provider', through('aws', data('kv/media/x'))),
    secretSummary('a/searches', through('ip', find('media'))),
    secretSummary('b/other-path', through('ip', data('media/x2', 'media/x/y'))),
    secretSummary('b/other-mount', through('mount', data('media/x'))),
    secretSummary('b/searches-elsewhere', through('aws', find())),
  );
  all.putStore(store('ip', { server: 'http://10.0.0.7:8200', path: 'kv' }));
  all.putStore(store('team', { server: 'http://10.0.0.7:8200', path: 'team/kv' }));
  all.putStore(store('mount', { path: 'secret' }));
  const aws = { metadata: { name: 'aws' }, spec: { provider: { aws: { service: 'SecretsManager' } } } };
  all.putStore(readStore('ClusterSecretStore', aws));
  expect(all.possibleReadersOf(path('media/x'), 'other-stores').map(formatObjectName)).toEqual([
    'a/no-store',
    'a/other-address',
    'a/other-provider',
    'a/searches',
    'a/with-namespace',
  ]);
  expect(all.possibleReadersOf(path('media/x')).map(formatObjectName)).toEqual([
    'a/no-store',
    'a/other-address',
    'a/other-provider',
    'a/ours',
    'a/searches',
    'a/with-namespace',
  ]);
});

test('an ExternalSecret with tens of thousands of entries is truncated, and assumed to read everything', () => {
  const many = Array.from({ length: 20_000 }, (_, at) => `media/x${at}`);
  const summary = secretSummary('a/large', { spec: data(...many) });
  expect(summary.references.length).toBeLessThan(1_000);
  const all = index(summary);
  for (const each of ['media/x3', 'media/x19999', 'media/y'])
    expect(all.possibleReadersOf(path(each)).map(formatObjectName)).toEqual(['a/large']);
  expect(readers(all, 'media/x19999')).toEqual(['a/large']);
});

test('every ExternalSecret claims its Secret, whatever its store, unless it only merges into it', () => {
  const other = { secretStoreRef: { kind: 'ClusterSecretStore', name: 'onepassword' }, ...data('x') };
  const all = index(
    secretSummary('a/one', { spec: { ...other, target: { name: 'one-secret' } } }),
    secretSummary('a/two', { spec: data('x') }),
    secretSummary('a/three', { spec: { ...other, target: { name: 'one-secret', creationPolicy: 'Merge' } } }),
    secretSummary('b/one', { spec: other }),
  );
  expect(all.ownersIn(Namespace.parse('a'))).toEqual([
    { ...name('a/one'), secret: 'one-secret', hasOtherSources: true },
    { ...name('a/two'), secret: 'two' },
    { ...name('a/three'), secret: undefined, hasOtherSources: true },
  ]);
  const named = (text: string) => all.ownersIn(name(text).namespace, name(text).name);
  expect(named('a/two')).toEqual([{ ...name('a/two'), secret: 'two' }]);
  expect(named('b/two')).toEqual([]);
});

test('an ExternalSecret that reads one key from another store has other sources', () => {
  const sourceRef = { storeRef: { kind: 'ClusterSecretStore', name: 'onepassword' } };
  const spec = {
    data: [
      { secretKey: 'p', remoteRef: { key: 'x' } },
      { secretKey: 'k', remoteRef: { key: 'y' }, sourceRef },
    ],
  };
  const owners = index(secretSummary('a/mixed', { spec })).ownersIn(Namespace.parse('a'));
  expect(owners).toMatchObject([{ hasOtherSources: true }]);
});

describe('whether a sync is possible and verifiable', () => {
  const words = (overrides: Parameters<typeof secretSummary>[1]) => {
    const spec = { ...data('x#p'), ...overrides?.spec };
    const found = index(secretSummary('a/one', { ...overrides, spec })).find(name('a/one'));
    return {
      unsyncable: found?.unsyncable,
      unverifiable: found?.unverifiable,
      fix: found?.updateBlocker && describeBlockerFix(found.updateBlocker),
    };
  };

  test.each([
    [{ spec: { refreshPolicy: 'CreatedOnce' } }, 'set spec.refreshPolicy to Periodic'],
    [{ spec: { refreshInterval: '0' } }, 'set spec.refreshInterval to 1h'],
    [{ spec: { target: { immutable: true } } }, 'remove spec.target.immutable'],
    [{ spec: { target: { creationPolicy: 'None' } } }, 'set spec.target.creationPolicy to Owner'],
    [{ spec: { refreshPolicy: 'CreatedOnce' }, status: { syncedResourceVersion: undefined } }, undefined],
    [{}, undefined],
  ])('%j never gets a new value: %s', (overrides, fix) => {
    expect(words(overrides).fix).toBe(fix);
  });

  test('an ordinary ExternalSecret has no obstacles', () => {
    expect(words({})).toEqual({ unsyncable: undefined, unverifiable: [], fix: undefined });
    expect(words({ spec: { refreshPolicy: 'OnChange', refreshInterval: '0' } }).unsyncable).toBeUndefined();
    expect(
      words({ spec: { target: { creationPolicy: 'Merge', deletionPolicy: 'Delete' } } }).unverifiable,
    ).toEqual([]);
  });

  test.each([
    [{ spec: { refreshPolicy: 'CreatedOnce' } }, /CreatedOnce/],
    [{ spec: { refreshInterval: '0' } }, /refreshInterval is 0/],
    [{ spec: { refreshInterval: '0h0m0s' } }, /refreshInterval is 0h0m0s/],
    [
      { metadata: { ownerReferences: [{ kind: 'ClusterExternalSecret', name: 'all' }] } },
      /ClusterExternalSecret all/,
    ],
    [{ metadata: { deletionTimestamp: '2026-11-24T02:00:00Z' } }, /being deleted/],
  ])('%o can’t be synced', (overrides, why) => {
    expect(words(overrides).unsyncable).toEqual(reasonSaying(why));
  });

  test('an ExternalSecret that has never synced can be synced once', () => {
    const status = { syncedResourceVersion: undefined };
    expect(words({ spec: { refreshPolicy: 'CreatedOnce' }, status }).unsyncable).toBeUndefined();
  });

  const ready = (reason: string, message = '') => ({
    status: { conditions: [{ type: 'Ready', status: 'True', reason, message }] },
  });
  test.each([
    [{ spec: { target: { immutable: true } } }, /immutable/],
    [{ spec: { target: { creationPolicy: 'None' } } }, /creationPolicy is None/],
    [
      { spec: { data: [{ secretKey: 'k', remoteRef: { key: 'x', version: '3' } }] } },
      /pinned to version 3 of kv\/x/,
    ],
    [ready('SecretMissing'), /Merge/],
    [ready('SecretDeleted'), /the Secret was deleted/],
    [ready('SecretSynced', 'secret retained due to DeletionPolicy=Retain'), /Secret was not updated/],
  ])('%o is unverifiable', (overrides, why) => {
    expect(words(overrides).unverifiable).toEqual([reasonSaying(why)]);
  });
});

test('an ExternalSecret with creationPolicy CreateOrMerge claims the name of its Secret', () => {
  const spec = { ...data('x'), target: { name: 'shared', creationPolicy: 'CreateOrMerge' } };
  expect(index(secretSummary('a/one', { spec })).ownersIn(Namespace.parse('a'))).toMatchObject([
    { secret: 'shared' },
  ]);
});

test.each([
  ['data.token', 'token', []],
  ['data', undefined, []],
  ['data.smtp.password', undefined, ['kv-v1-property']],
  [undefined, undefined, ['kv-v1-property']],
])('a v1 store with a prefix in the v2 mount reads the property %s as %s', (written, property, doubts) => {
  const made = index(
    secretSummary('notes/app', {
      spec: { data: [{ secretKey: 'k', remoteRef: { key: 'notes', property: written } }] },
    }),
  );
  made.putStore(store('vault', { path: 'kv/data/sites', version: 'v1' }));
  const [reader] = made.readersOf(path('sites/notes'));
  expect(reader).toMatchObject({ reads: [{ property }], hasV1Store: true });
  expect(reader?.unverifiable.map(({ code }) => code)).toEqual(doubts);
  expect(made.possibleReadersOf(path('sites/notes'))).toEqual([name('notes/app')]);
});

describe('what a Secret still holds', () => {
  const spec = {
    ...data('media/app#token'),
    target: { template: { data: { API: '{{ .k0 }}', PORT: '1' } } },
  };
  const ready = (status: string, reason: string) => ({ conditions: [{ type: 'Ready', status, reason }] });

  test.each([
    ['a sync', {}, undefined, undefined],
    ['a failure', { status: ready('False', 'SecretSyncedError') }, undefined, [{ from: 'k0', to: 'API' }]],
    ['an edit', { metadata: { generation: 2 } }, 'earlier-spec', undefined],
    ['its deletion', { status: ready('True', 'SecretDeleted') }, 'nothing', undefined],
  ])('after %s', (_what, overrides, holds, copied) => {
    const [reader] = index(secretSummary('media/app', { spec, ...overrides })).readersOf(path('media/app'));
    expect(reader.secretHolds).toBe(holds);
    expect(reader.copiedInTemplate).toEqual(copied);
    expect(reader.constantInTemplate).toEqual(copied && ['PORT']);
  });
});
