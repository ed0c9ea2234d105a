/** Unusual but real cluster setups, through the whole bot: which Secrets change, what restarts, and what the card claims. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { grants } from '../../../playground/configuration.ts';
import { seedHomelab } from '../../../playground/kubernetes/seed.ts';
import { homelab } from '../../../playground/vault/seed.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { fastClock } from '../../support/fast-clock.ts';
import { untilPasses } from '../../support/until.ts';
import { ask, pressAndSee } from './ask.ts';

const homelabStore = { kind: 'ClusterSecretStore', name: 'vault' };
const container = { name: 'app', image: 'registry.example/app:1' };

function object(apiVersion: string, kind: string, fullName: string, spec: object) {
  const [namespace = '', name = ''] = fullName.split('/');
  return { apiVersion, kind, metadata: { namespace, name }, spec };
}

function externalSecret(fullName: string, spec: object) {
  const defaults = { refreshInterval: '1h', secretStoreRef: homelabStore };
  return object('external-secrets.io/v1', 'ExternalSecret', fullName, { ...defaults, ...spec });
}

function readsToken(key: string) {
  return { data: [{ secretKey: 'token', remoteRef: { key, property: 'token' } }] };
}

function extracts(...keys: string[]) {
  return { dataFrom: keys.map((key) => ({ extract: { key } })) };
}

function withEnv(name: string) {
  return { ...container, envFrom: [{ secretRef: { name } }] };
}

/** By default, the pods get their environment from the Secret with the workload's name. */
function workload(fullName: string, pod?: object, kind = 'Deployment', spec = {}) {
  const [, name = ''] = fullName.split('/');
  const labels = { app: name };
  const template = { metadata: { labels }, spec: pod ?? { containers: [withEnv(name)] } };
  return object('apps/v1', kind, fullName, {
    replicas: 1,
    selector: { matchLabels: labels },
    template,
    ...spec,
  });
}

function app(fullName: string, spec: object) {
  return [externalSecret(fullName, spec), workload(fullName)];
}

function mountOf(secretName: string) {
  return {
    volumeMounts: [{ name: 'secret', mountPath: '/secret' }],
    volumes: [{ name: 'secret', secret: { secretName } }],
  };
}

/** An app that gets the same value from one Secret as a variable, and from another as a file. */
function variableAndFile(namespace: string, variable: string, file: string) {
  const { volumeMounts, volumes } = mountOf(file);
  return [
    ...[variable, file].map((name) => externalSecret(`${namespace}/${name}`, readsToken(`${namespace}/app`))),
    workload(`${namespace}/app`, { containers: [{ ...withEnv(variable), volumeMounts }], volumes }),
  ];
}

/** An app whose own store reaches the same Vault at an address that the bot doesn't know. */
function tenant(namespace: string, path: string) {
  const auth = {
    kubernetes: { mountPath: 'kubernetes', role: 'tenant', serviceAccountRef: { name: 'reader' } },
  };
  const vault = { server: 'https://vault.tenants.example', path: 'kv', version: 'v2', auth };
  return [
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { namespace, name: 'reader' } },
    object('external-secrets.io/v1', 'SecretStore', `${namespace}/own`, { provider: { vault } }),
    ...app(`${namespace}/client`, {
      ...readsToken(path),
      secretStoreRef: { kind: 'SecretStore', name: 'own' },
    }),
  ];
}

const { volumeMounts, volumes } = mountOf('app');

/** `changed` and `restarted` are complete lists. Each setup has its own namespaces and Vault paths. */
const setups = [
  {
    title: 'an app is left alone if a later extract overrides the rotated key',
    paths: ['ledger/shared', 'ledger/own'],
    objects: [
      ...app('ledger/api', extracts('ledger/shared', 'ledger/own')),
      ...app('ledger/export', extracts('ledger/shared')),
    ],
    command: 'rotate ledger/export token',
    state: 'success',
    changed: ['ledger/export'],
    restarted: ['ledger/export'],
    expectedText: /ledger\/api.*ledger\/own/,
  },
  {
    title: 'a find without a path is synced, and its app is restarted',
    paths: ['search/app'],
    objects: [
      ...app('search/app', readsToken('search/app')),
      ...app('crawler/app', { dataFrom: [{ find: { name: { regexp: '^search/' } } }] }),
    ],
    command: 'rotate search/app token',
    state: 'success',
    changed: ['search/app', 'crawler/app'],
    restarted: ['search/app', 'crawler/app'],
    expectedText: /crawler\/app/,
  },
  {
    title: 'a reader at an unknown Vault address is named, and the rotation is not green',
    paths: ['gateway/app'],
    objects: [...app('gateway/app', readsToken('gateway/app')), ...tenant('guest', 'gateway/app')],
    command: 'rotate gateway/app token',
    state: 'warning',
    changed: ['gateway/app'],
    restarted: ['gateway/app'],
    expectedText: /guest\/client/,
  },
  {
    title: 'a leaked version is kept for a reader at an unknown Vault address',
    paths: ['proxy/app'],
    objects: [...app('proxy/app', readsToken('proxy/app')), ...tenant('visitor', 'proxy/app')],
    command: 'leaked proxy --confirm',
    state: expect.stringMatching(/warning|failure/),
    changed: ['proxy/app'],
    restarted: ['proxy/app'],
    expectedText: /visitor\/client/,
  },
  ...[
    ['chat', 'a', 'b'],
    ['feed', 'b', 'a'],
  ].map(([namespace = '', variable = '', file = '']) => ({
    title: `an app with a variable from Secret ${variable} and a file from Secret ${file} is restarted`,
    paths: [`${namespace}/app`],
    objects: variableAndFile(namespace, variable, file),
    command: `rotate ${namespace}/a token`,
    state: 'success',
    changed: [`${namespace}/${variable}`, `${namespace}/${file}`],
    restarted: [`${namespace}/app`],
    expectedText: new RegExp(`Deployment ${namespace}/app`),
  })),
  {
    title: 'an app whose init container mounts the Secret is restarted',
    paths: ['agent/app'],
    objects: [
      externalSecret('agent/app', readsToken('agent/app')),
      workload('agent/app', {
        initContainers: [{ ...container, name: 'copy', volumeMounts }],
        containers: [container],
        volumes,
      }),
    ],
    command: 'rotate agent/app token',
    state: 'success',
    changed: ['agent/app'],
    restarted: ['agent/app'],
    expectedText: /Deployment agent\/app/,
  },
  {
    title: 'a leaked version is kept while a StatefulSet with OnDelete still has it',
    paths: ['broker/app'],
    objects: [
      externalSecret('broker/app', readsToken('broker/app')),
      workload('broker/app', undefined, 'StatefulSet', {
        serviceName: 'app',
        updateStrategy: { type: 'OnDelete' },
      }),
    ],
    command: 'leaked broker --confirm',
    state: expect.stringMatching(/warning|failure/),
    changed: ['broker/app'],
    restarted: [],
    expectedText: /StatefulSet broker\/app/,
  },
  {
    title: 'a key is rotated at the one extracted path that has it',
    paths: ['notes/app'],
    objects: app('notes/app', extracts('notes/app', 'home/plex')),
    command: 'rotate notes/app token',
    state: 'success',
    changed: ['notes/app'],
    restarted: ['notes/app'],
    expectedText: /Deployment notes\/app/,
  },
  {
    title: 'a key with a dot in its name is rotated',
    paths: ['maps/app'],
    key: 'session.token',
    objects: app('maps/app', {
      data: [{ secretKey: 'token', remoteRef: { key: 'maps/app', property: 'session.token' } }],
    }),
    command: 'rotate maps/app session.token',
    state: 'success',
    changed: ['maps/app'],
    restarted: ['maps/app'],
    expectedText: /session\.token/,
  },
  ...[
    ['portal', 'rotate portal/app token', 'warning'],
    ['registry', 'leaked registry --confirm', 'failure'],
  ].map(([namespace = '', command, state]) => ({
    title: `${command} isn’t green while an env entry overrides the key`,
    paths: [`${namespace}/app`],
    objects: [
      externalSecret(`${namespace}/app`, readsToken(`${namespace}/app`)),
      workload(`${namespace}/app`, {
        containers: [{ ...withEnv('app'), env: [{ name: 'token', value: 'old' }] }],
      }),
    ],
    command,
    state,
    changed: [`${namespace}/app`],
    restarted: [`${namespace}/app`],
    expectedText: /doesn’t get token from Secret app, because an env entry overrides it/,
  })),
  ...(
    [
      [
        'listed',
        'lists the key',
        readsToken('listed/later'),
        'warning',
        /a later envFrom entry for Secret later/,
      ],
      ['unlisted', 'has unknown keys', extracts('home/plex'), 'success', /Rotated/],
      ['same', 'gets the same value', readsToken('same/app'), 'success', /Rotated/],
    ] as const
  ).map(([namespace, what, later, state, expectedText]) => ({
    title: `the result is ${state} if a later Secret in envFrom ${what}`,
    paths: [`${namespace}/app`, `${namespace}/later`],
    objects: [
      externalSecret(`${namespace}/app`, readsToken(`${namespace}/app`)),
      externalSecret(`${namespace}/later`, later),
      workload(`${namespace}/app`, {
        containers: [{ ...container, envFrom: ['app', 'later'].map((name) => ({ secretRef: { name } })) }],
      }),
    ],
    command: `rotate ${namespace}/app token`,
    state,
    changed: [`${namespace}/app`, ...(namespace === 'same' ? ['same/later'] : [])],
    restarted: [`${namespace}/app`],
    expectedText,
  })),
];

/** The ExternalSecret that a ClusterExternalSecret creates can't be synced on request. */
function clusterExternalSecret(refreshInterval: string) {
  const externalSecretSpec = { refreshInterval, secretStoreRef: homelabStore, ...readsToken('hooks/app') };
  return {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ClusterExternalSecret',
    metadata: { name: 'app' },
    spec: { namespaces: ['hooks'], externalSecretSpec },
  };
}

const generated = [
  { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'hooks' } },
  clusterExternalSecret('1h'),
  workload('hooks/app'),
];

const unusable = [
  externalSecret('shop/tls', {
    ...extracts('shop/tls'),
    target: { template: { type: 'kubernetes.io/tls' } },
  }),
  externalSecret('safe/hsm', readsToken('safe/hsm')),
  workload('safe/openbao', { containers: [{ ...withEnv('hsm'), image: 'registry.example/openbao:2' }] }),
];

function vaultSecret(path: string, key = 'token') {
  return {
    path,
    keys: { [key]: 'hex' as const },
    version: 1,
    custom: { 'chatelaine-locations': `${key}=vault-only` },
  };
}

let world: BotWorld;

beforeAll(async () => {
  world = await startBotWorld({
    seed: {
      objects: [
        ...seedHomelab().objects,
        ...setups.flatMap(({ objects }) => objects),
        ...generated,
        ...unusable,
      ],
    },
    vaultSeed: [
      ...homelab,
      ...setups.flatMap(({ paths, key }) => paths.map((path) => vaultSecret(path, key))),
      vaultSecret('hooks/app'),
      vaultSecret('safe/hsm'),
      { ...vaultSecret('shop/tls'), keys: { 'tls.crt': 'hex', 'tls.key': 'hex' }, custom: {} },
    ],
    clock: fastClock(5),
    limits: { syncSeconds: 20, rolloutSeconds: 20 },
    configuration: {
      operations: { leaseSeconds: 120 },
      grants: grants.map((each) => ({ ...each, paths: ['**'] })),
    },
  });
});

afterAll(() => world.close());

/** Maps the name of each of these objects to its Secret's data, or to its pod template. */
function snapshot(objects, kinds: string[]) {
  return new Map(
    objects
      .filter(({ kind }) => kinds.includes(kind))
      .map(({ kind, metadata: { namespace, name } }) => {
        const found = world.kubernetes.object(kind === 'ExternalSecret' ? 'Secret' : kind, namespace, name);
        return [`${namespace}/${name}`, JSON.stringify(found?.data ?? found?.spec.template)];
      }),
  );
}

/** Returns a function that lists the objects that have changed since this call. */
function trackChanges(objects, ...kinds: string[]) {
  const before = snapshot(objects, kinds);
  return () =>
    [...snapshot(objects, kinds)].filter(([name, now]) => now !== before.get(name)).map(([name]) => name);
}

test.each(setups.map((setup) => [setup.title, setup]))(
  '%s',
  async (_title, { objects, paths, command, state, changed, restarted, expectedText }) => {
    await untilPasses(
      () => expect([...snapshot(objects, ['ExternalSecret']).values()]).not.toContain(undefined),
      20_000,
    );
    const changedSecrets = trackChanges(objects, 'ExternalSecret');
    const restartedWorkloads = trackChanges(objects, 'Deployment', 'StatefulSet');

    const card = await ask(world, `/secret ${command}`, { about: changed[0] });

    expect(card.text).toMatch(expectedText);
    expect(
      { state: card.state, changed: changedSecrets(), restarted: restartedWorkloads() },
      card.text,
    ).toEqual({ state, changed, restarted });
    expect(world.vault.versions(paths[0]!).map((each) => each.state)).toEqual(['live', 'live']);
  },
);

test('status is not green while a reader at an unknown Vault address may have an old value', async () => {
  const card = await ask(world, '/secret status gateway/app', { about: 'gateway/app' });
  expect(card.state, card.text).toBe('info');
  expect(card.text).toContain('guest/client');
});

test.each(['status', 'sync'])(
  '%s isn’t green either while an env entry overrides a rotated key',
  async (command) => {
    const card = await ask(world, `/secret ${command} portal/app`, { about: 'portal/app' });
    expect(card.state, card.text).not.toBe('success');
    expect(card.text).toContain('an env entry overrides it');
  },
);

test.each(['tls.key', 'tls.crt'])('nothing is generated for %s of a TLS Secret', async (key) => {
  const card = await ask(world, `/secret rotate shop/tls ${key} --location vault-only`, {
    about: 'shop/tls',
  });
  expect(card.text).toContain('into a TLS Secret');
  expect(world.vault.versions('shop/tls')).toHaveLength(1);
});

test.each([
  ['tls.crt', true],
  ['tls.crt tls.key', false],
])('setting %s of a TLS Secret warns of the other half: %s', async (keys, warns) => {
  const card = await ask(world, `/secret set shop/tls ${keys} --dry-run`, { about: 'shop/tls' });
  expect(card.text).toContain('Dry run');
  expect(card.text.includes('belongs to the current tls.key')).toBe(warns);
});

test('the bot asks before it changes a value that the Vault server reads', async () => {
  const question = await ask(world, '/secret rotate safe/hsm token', { about: 'safe/hsm' });
  expect(question.text).toContain('Does the Vault server need this value');
  const preview = await ask(world, '/secret leaked safe', { about: 'safe' });
  expect(preview.text).toContain('Does the Vault server need this value');
  expect(world.vault.versions('safe/hsm')).toHaveLength(1);
  const result = await pressAndSee(world, question.entry, 'Run anyway', { about: 'Rotated' });
  expect(result.state, result.text).toBe('success');
  expect(result.text).toContain('The Vault server’s own pods read this value');
});

test('a sync restarts the app of a ClusterExternalSecret once its ExternalSecret has refreshed', async () => {
  const token = () => world.kubernetes.secretValue('hooks', 'app', 'token');
  await untilPasses(() => expect(token()).toBeDefined(), 20_000);
  const restarted = trackChanges(generated, 'Deployment');

  const rotation = await ask(world, '/secret rotate hooks/app token --confirm', { about: 'hooks/app' });
  expect([rotation.state, restarted()], rotation.text).toEqual(['warning', []]);

  // The refresh time has whole seconds, so only a refresh in a later second shows that it came after the write.
  const writtenAt = Date.now();
  await untilPasses(() => expect(Date.now()).toBeGreaterThan(writtenAt + 2_000), 5_000);
  world.kubernetes.put(clusterExternalSecret('1s'));
  await untilPasses(() => expect(token()).toBe(world.vault.read('hooks/app')?.data.token), 20_000);

  const sync = await ask(world, '/secret sync hooks/app --restart', { about: 'hooks/app' });
  expect([sync.state, restarted()], sync.text).toEqual(['success', ['hooks/app']]);
});

test('a hanging rollout after a new database password says that the app may be locked out', async () => {
  const inPod = world.kubernetes.secretValue('home', 'paperless-secret', 'password');
  world.kubernetes.faults.stuckRollouts.add('home/paperless');

  const card = await ask(world, '/secret rotate home/paperless db-password', { about: 'home/paperless' });

  expect(world.kubernetes.canLogIn('home/paperless-db', 'paperless', inPod)).toBe(false);
  expect(card.state, card.text).toBe('failure');
  expect(card.text).toMatch(/home\/paperless.*locked out/);
});
