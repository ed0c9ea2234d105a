import { describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { isFleetOfOne } from '../../../../../src/core/ports/fleet.ts';
import { gitopsOf, layoutOf } from '../../../../../src/setup/config/fleet-layout.ts';
import { checkConfigurationFile } from '../../../../../src/setup/config/load.ts';
import { Gitops } from '../../../../../src/setup/config/schema/gitops.ts';

const vault = { address: 'http://vault.security.svc:8200', auth: { tokenFile: '/token' } };
const second = { ...vault, name: 'second', address: 'https://second.example.org' };
const production = { name: 'production', local: true };
const staging = { name: 'staging', server: 'https://staging.example.org', tokenFile: '/staging' };
const grant = (clusters) => ({ to: ['*'], may: ['read'], clusters });

function check(sections) {
  return checkConfigurationFile('chatelaine.yaml', { readFile: () => stringify({ vault, ...sections }) });
}

function load(sections) {
  const { loaded, faults } = check(sections);
  expect(faults).toEqual([]);
  return loaded;
}

describe('the layout', () => {
  test('is absent for one cluster with one mount, even if the cluster is listed', () => {
    expect(isFleetOfOne(layoutOf(load({}).configuration))).toBe(true);
    const { configuration, grants } = load({ clusters: [production], grants: [grant(['prod*'])] });
    expect(isFleetOfOne(layoutOf(configuration))).toBe(true);
    expect(grants[0].clusters).toEqual(['*']);
  });

  test('has no clusters if only mounts and Vaults are added', () => {
    const layout = layoutOf(
      load({ vault: { ...vault, otherMounts: ['team'] }, vaults: [second] }).configuration,
    );
    expect(layout).toMatchObject({ clusters: [], home: undefined });
    expect(layout.mounts.map((each) => `${each.vault}/${each.mount}`)).toEqual([
      'vault/kv',
      'vault/team',
      'second/kv',
    ]);
  });

  test('orders Vaults with the same in-cluster URL by their first cluster', () => {
    const { configuration } = load({
      vaults: [{ ...second, knownAs: [vault.address] }],
      clusters: [{ ...staging, vaults: ['second'] }, production],
    });
    const main = { vault: 'vault', mount: 'kv', clusters: ['production'] };
    expect(layoutOf(configuration)).toEqual({
      clusters: ['staging', 'production'],
      home: 'production',
      mounts: [{ vault: 'second', mount: 'kv', clusters: ['staging'] }, main],
      main,
    });
  });
});

test('a cluster overrides only the gitops keys that it sets', () => {
  const { configuration } = load({
    gitops: {
      read: 'extract',
      store: { kind: 'SecretStore' },
      paths: { certificate: 'all/{namespace}/{app}.yaml' },
    },
    clusters: [
      {
        ...staging,
        gitops: { store: { name: 'bao' }, paths: { application: 'staging/{namespace}/{app}.yaml' } },
      },
      production,
    ],
  });
  expect(gitopsOf(configuration)).toEqual({
    ...configuration.gitops,
    store: { kind: 'SecretStore', name: 'vault' },
    isStoreChosen: true,
  });
  expect(gitopsOf(configuration, 'staging')).toEqual({
    ...configuration.gitops,
    store: { kind: 'SecretStore', name: 'bao' },
    isStoreChosen: true,
    paths: { ...configuration.gitops.paths, application: 'staging/{namespace}/{app}.yaml' },
  });
});

test('without gitops.store, no store is chosen', () => {
  const gitops = Gitops.parse({});
  expect(gitops.store).toBeUndefined();
  expect(gitopsOf({ gitops, clusters: [] })).toMatchObject({
    store: { kind: 'ClusterSecretStore', name: 'vault' },
    isStoreChosen: false,
  });
});

const two = (entry) => ({ clusters: [{ ...staging, ...entry }, production] });

test.for([
  ['clusters[1].name is already the name of clusters[0]', two({ name: 'production' })],
  ['clusters must include the bot’s own cluster', { clusters: [staging] }],
  [
    'clusters[1].local is already set for clusters[0]',
    { clusters: [{ name: 'a', local: true }, production] },
  ],
  [
    'clusters[0].server can’t be set for the local cluster',
    { clusters: [{ ...production, server: staging.server }] },
  ],
  ['clusters[0] must have server and tokenFile', { clusters: [{ name: 'staging' }, production] }],
  ['clusters[0].tokenFile is required with server', two({ tokenFile: undefined })],
  ['clusters[0].server must start with https://', two({ server: 'http://staging.example.org' })],
  [
    'clusters[0].server can’t be used together with kubeconfig',
    two({ kubeconfig: '/k', tokenFile: undefined }),
  ],
  ['clusters[0].context can only be used with kubeconfig', two({ context: 'staging' })],
  ['clusters[0].vaults[0] must be the name of a configured Vault: vault', two({ vaults: ['other'] })],
  ['vaults[0] isn’t used by any cluster', { ...two({}), vaults: [second] }],
  [
    'clusters[1].vaults must include the main Vault',
    { vaults: [second], clusters: [staging, { ...production, vaults: ['second'] }] },
  ],
  ['vaults[0].name is already the name of the main Vault', { vaults: [{ ...second, name: 'vault' }] }],
  [
    'vaults[0].address is the same as vault.address',
    { vaults: [{ ...second, address: 'http://vault-active.security.svc.cluster.local:8200' }] },
  ],
  ['clusters[0].mounts can only list mounts from this cluster’s Vaults: kv', two({ mounts: ['team'] })],
  [
    'clusters[1].mounts must include the main mount',
    { vault: { ...vault, otherMounts: ['team'] }, clusters: [staging, { ...production, mounts: ['team'] }] },
  ],
  [
    'clusters[0].mounts must include a mount of Vault second',
    { ...two({ vaults: ['vault', 'second'], mounts: ['kv'] }), vaults: [{ ...second, mount: 'team' }] },
  ],
  [
    'clusters has no cluster that uses mount team of Vault vault',
    {
      vault: { ...vault, otherMounts: ['team'] },
      clusters: [staging, production].map((each) => ({ ...each, mounts: ['kv'] })),
    },
  ],
  ['vault.otherMounts[1] is already listed as a mount', { vault: { ...vault, otherMounts: ['team', 'kv'] } }],
  [
    'clusters[0].vaults makes one cluster use both vault and vaults[0]',
    { ...two({ vaults: ['vault', 'second'] }), vaults: [{ ...second, knownAs: [vault.address] }] },
  ],
  ['vaults makes one cluster use both', { vaults: [{ ...second, knownAs: [vault.address] }] }],
  [
    'clusters[1] connects to the same API server as clusters[0]',
    { ...two({}), kubernetes: { server: 'https://STAGING.example.org:443/' } },
  ],
  [
    'grants[0].clusters[1] matches none of the configured clusters: staging, production',
    { ...two({}), grants: [grant(['stag*', 'prod'])] },
  ],
  ['grants[0].clusters[0] can only be *', { grants: [grant(['staging'])] }],
])('reports that %s', ([expected, sections]) => {
  const { faults } = check(sections);
  expect(faults).toEqual([expect.stringContaining(expected)]);
  expect(faults[0]).toMatch(/^line \d+: /);
});

test('accepts two namespaces of one server as two Vaults', () => {
  const { configuration } = load({ vaults: [{ ...vault, name: 'team', namespace: 'team' }] });
  expect(layoutOf(configuration).mounts).toHaveLength(2);
});
