/** A workload that overrides a shared key, through the whole bot. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { grants } from '../../../playground/configuration.ts';
import { seedHomelab } from '../../../playground/kubernetes/seed.ts';
import { homelab } from '../../../playground/vault/seed.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { fastClock } from '../../support/fast-clock.ts';
import { untilPasses } from '../../support/until.ts';
import { ask, pressAndSee } from './ask.ts';

const key = 'REDIS_PASSWORD';
const image = 'registry.example/app:1';

function externalSecret(namespace: string, name: string, reads: Record<string, string>, more = {}) {
  const data = Object.entries(reads).map(([secretKey, source]) => {
    const [path, property] = source.split('#');
    return { secretKey, remoteRef: { key: `${namespace}/${path}`, property } };
  });
  const secretStoreRef = { kind: 'ClusterSecretStore', name: 'vault' };
  const spec = { refreshInterval: '1h', secretStoreRef, data, ...more };
  return {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { namespace, name },
    spec,
  };
}

function deployment(namespace: string, name: string, container: object, pod = {}) {
  const labels = { app: name };
  const template = {
    metadata: { labels },
    spec: { containers: [{ name: 'app', image, ...container }], ...pod },
  };
  const spec = { replicas: 1, selector: { matchLabels: labels }, template };
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { namespace, name }, spec };
}

const from = (...names: string[]) => ({ envFrom: names.map((name) => ({ secretRef: { name } })) });
const literal = (...names: string[]) => ({
  ...from('shared'),
  env: names.map((name) => ({ name, value: 'x' })),
});
const onlyToken = { env: [{ name: 'token', valueFrom: { secretKeyRef: { name: 'shared', key: 'token' } } }] };
const template = (text: string) => ({ target: { template: { data: { [key]: text } } } });

const inOtherMount = (target: object) => ({
  target: { ...target, secretStoreRef: { kind: 'ClusterSecretStore', name: 'team' } },
  two: { ...from('shared'), env: [{ name: key, valueFrom: { secretKeyRef: { name: 'own', key } } }] },
});

/** By default, `one` gets the shared key, and `two` overrides it from another path. */
const setups = {
  deliberate: {},
  exposed: {},
  templated: { target: template(`{{ .${key} }}`) },
  'template-text': { target: template('copy') },
  mount: inOtherMount(template(`{{ .${key} }}`)),
  'mount-text': inOtherMount(template('copy')),
  'mount-unknown': inOtherMount({ target: { template: { templateFrom: [{ literal: `${key}: copy` }] } } }),
  'same-path': { own: 'shared#token' },
  'no-recipient': { one: from('shared', 'own') },
  'other-key': { one: onlyToken },
  server: { two: { ...from('shared', 'own'), image: 'registry.example/redis:7' } },
  literal: { two: literal(key) },
  several: { two: literal(key, 'token') },
  changed: { two: literal(key) },
  copied: { two: literal(key) },
};

const objects = Object.entries(setups).flatMap(([namespace, setup]) => {
  const { one = from('shared'), two = from('shared', 'own'), own = `own#${key}`, target } = setup as any;
  return [
    externalSecret(namespace, 'shared', { [key]: `shared#${key}`, token: 'shared#token' }),
    externalSecret(namespace, 'own', { [key]: own }, target),
    deployment(namespace, 'one', one),
    deployment(namespace, 'two', two),
  ];
});

let world: BotWorld;

beforeAll(async () => {
  const custom = { 'chatelaine-locations': `${key}=vault-only,token=vault-only` };
  const keys = { [key]: 'hex', token: 'hex' } as const;
  const paths = Object.keys(setups).flatMap((each) => [`${each}/shared`, `${each}/own`]);
  const secrets = paths.map((path) => ({ path, keys, version: 1, custom }));
  const seeded = seedHomelab().objects;
  const team = structuredClone(seeded.find(({ kind }) => kind === 'ClusterSecretStore')) as any;
  team.metadata.name = 'team';
  team.spec.provider.vault.path = 'team';
  world = await startBotWorld({
    seed: { objects: [...seeded, team, ...objects] },
    vaultSeed: [...homelab, ...secrets],
    otherMounts: { team: secrets },
    clock: fastClock(5),
    limits: { syncSeconds: 60, rolloutSeconds: 60, pauseSeconds: 0 },
    configuration: {
      operations: { leaseSeconds: 120 },
      grants: grants.map((each) => ({ ...each, paths: ['**'] })),
    },
  });
  await untilPasses(() => {
    for (const each of Object.keys(setups))
      expect(world.kubernetes.object('Secret', each, 'own')).toBeDefined();
  }, 20_000);
});

afterAll(() => world.close());

function run(command: string, namespace: string, rest = '', about = namespace) {
  return ask(world, `/secret ${command} ${namespace}/shared ${rest}`.trim(), { about });
}

const confirmation = `--workload deployment/two --variable ${key} --own-value`;
const versionsOf = (namespace: string) =>
  world.vault.versions(`${namespace}/shared`).map(({ state }) => state);

test.each(['deliberate', 'templated', 'mount'])(
  'an override from another path succeeds, and is mentioned: %s',
  async (namespace) => {
    const card = await run('rotate', namespace, key);
    expect(card.state, card.text).toBe('success');
    expect(card.text).toContain(`${namespace}/two overrides ${key} with its own value from Secret own`);
  },
);

test.each([
  ['template-text', key],
  ['mount-text', key],
  ['mount-unknown', key],
  ['same-path', key],
  ['no-recipient', key],
  ['other-key', `${key} token`],
  ['server', key],
])('%s stays unverified, even with --confirm', async (namespace, keys) => {
  const card = await run('rotate', namespace, `${keys} --confirm`);
  expect(card.state, card.text).toBe('warning');
  expect(card.text).toContain('possibly with the old value');
});

test('a deliberate override lets a leak close', async () => {
  const card = await run('leaked', 'exposed', '--confirm');
  expect(card.state, card.text).toBe('success');
  expect(card.text).toContain(`exposed/two overrides ${key} with its own value`);
  expect(versionsOf('exposed').at(-1)).not.toBe('live');
});

test('a person confirms any other override with a button, and can withdraw that', async () => {
  const card = await run('rotate', 'literal', key);
  expect(card.state, card.text).toBe('warning');
  expect(card.text).toContain(confirmation);
  const label = `Confirm that deployment/two has its own ${key}`;
  expect((await pressAndSee(world, card.entry, label, { about: 'Recorded' })).state).toBe('success');
  const synced = await run('sync', 'literal');
  expect(synced.state, synced.text).toBe('success');
  expect(synced.text).toContain('as someone has confirmed');
  await run('policy', 'literal', `--workload two --variable ${key} --no-own-value`);
  expect((await run('uses', 'literal')).text).toContain('possibly with the old value');
});

test('a leak closes once its override is confirmed', async () => {
  expect((await run('leaked', 'copied', '--confirm')).state).not.toBe('success');
  expect(versionsOf('copied').at(-1)).toBe('live');
  await run('policy', 'copied', confirmation, 'Recorded');
  const synced = await run('sync', 'copied', '', 'up to date');
  expect(synced.state, synced.text).toBe('success');
  expect(versionsOf('copied').at(-1)).not.toBe('live');
});

test('a confirmation covers one variable', async () => {
  await run('policy', 'several', confirmation);
  const card = await run('rotate', 'several', `${key} token`);
  expect(card.state, card.text).toBe('warning');
  expect(card.text).toContain('doesn’t get token');
});

test('a confirmation doesn’t cover another source of the variable', async () => {
  expect((await run('policy', 'changed', confirmation)).state).toBe('success');
  const env = [{ name: key, valueFrom: { secretKeyRef: { name: 'by-hand', key } } }];
  world.kubernetes.put(deployment('changed', 'two', { ...from('shared'), env }));
  await untilPasses(
    async () => expect((await run('uses', 'changed')).text).toContain('for Secret by-hand overrides it'),
    20_000,
  );
});

test.each([
  `--workload one --variable ${key} --own-value`,
  '--workload two --variable OTHER --own-value',
  `--workload literal/two --variable ${key} --own-value`,
  `--workload two --variable ${key} --no-own-value`,
])('%s matches nothing, and is refused', async (flags) => {
  expect((await run('policy', 'server', flags)).text).toContain('Chatelaine found no');
});
