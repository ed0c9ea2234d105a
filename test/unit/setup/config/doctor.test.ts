import { describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import {
  configurationErrorFindings,
  createConfigurationDoctorCheck,
} from '../../../../src/setup/config/doctor.ts';
import { checkConfigurationFile, readConfiguration } from '../../../../src/setup/config/load.ts';
import { externalSecret, FakeCluster } from '../../../support/fake-cluster.ts';
import { FakeFlux } from '../../../support/fake-flux.ts';

const replicas = [{ name: 'vault-0', address: 'http://vault-0.vault-internal.security.svc:8200' }];
const vault = { address: 'http://vault.security.svc:8200', auth: { kubernetes: {} }, replicas };
const grants = [
  { to: ['U0ADMIN'], may: ['read', 'rotate'], namespaces: ['media', 'home-*'], paths: ['media/**'] },
];
const git = { repository: 'homelab/cluster', auth: { token: { env: 'TOKEN' } } };
const existing = ['chatelaine', 'home-lab', 'media'];
const cluster = new FakeCluster();
cluster.add(externalSecret('media/sonarr', ['media/sonarr']), externalSecret('media/vpn', ['media/vpn']));
const call = { signal: new AbortController().signal, requestId: 'r' };
const environment = { env: { TOKEN: 'x' }, readFile: () => 'x' };

/** Warnings and errors as lines. Each must say how to fix it. */
async function problemsIn(changes: object): Promise<readonly string[]> {
  const { configuration } = readConfiguration(
    stringify({ vault, grants, ...changes }),
    'c.yaml',
    environment,
  );
  const inspector = createConfigurationDoctorCheck({
    configuration,
    namespaces: async () => existing,
    readers: () => ({ secretSync: cluster, deployer: new FakeFlux() }),
  });
  const found = await inspector.inspect(call);
  for (const { state, fix } of found) expect(fix === undefined).toBe(state === 'ok' || state === 'unknown');
  return found
    .filter(({ state }) => state !== 'ok')
    .map(({ state, what, evidence }) => `${state}: ${what} (${evidence})`);
}

describe('the configuration inspector', () => {
  test('finds nothing wrong with a good configuration', async () => {
    expect(await problemsIn({})).toEqual([]);
    expect(
      await problemsIn({ groups: { admins: ['U0ADMIN'] }, grants: [{ ...grants[0], to: ['admins'] }] }),
    ).toEqual([]);
    expect(await problemsIn({ vault: { ...vault, address: 'https://vault.example.org' } })).toEqual([]);
    expect(await problemsIn({ git: { ...git, people: { U0ADMIN: ['ada'], U0OTHER: ['kim'] } } })).toEqual([]);
    expect(await problemsIn({ git: { ...git, approval: 'anybody' } })).toEqual([]);
    expect(await problemsIn({ vault: { ...vault, address: 'http://[::1]:8200' } })).toEqual([]);
  });

  test.each<[what: string, changes: object, wanted: string]>([
    ['no grants', { grants: [] }, 'error: no one has any permissions'],
    [
      'one person, who would wait for another',
      { git: { ...git, people: { U0ADMIN: ['ada'] } } },
      'error: no one can approve pull requests (git.approval is second-person, and git.people lists only one person)',
    ],
    [
      'a grant to an empty group',
      { groups: { admins: [] }, grants: [{ ...grants[0], to: ['admins'] }] },
      'warning: grants[0] applies to no one (its groups are empty: admins)',
    ],
    [
      'a group in no grant',
      { groups: { others: ['U0OTHER'] } },
      'warning: some groups aren’t used in any grant (groups.others)',
    ],
    [
      'rotations by everybody',
      { grants: [{ ...grants[0], to: ['*'] }] },
      'warning: grants[0] gives powerful permissions (rotate) to every full member of the Slack workspace (granted to [*] in the namespaces [media, home-*])',
    ],
    [
      'everybody in a group',
      { groups: { all: ['*'] }, grants: [{ ...grants[0], may: ['read', 'sync', 'inspect'], to: ['all'] }] },
      'warning: grants[0] gives powerful permissions (sync, inspect) to every full member of the Slack workspace',
    ],
    [
      'a grant without namespaces',
      { grants: [{ to: ['U0ADMIN'], may: ['read'] }] },
      'warning: grants[0] covers no secrets',
    ],
    [
      'namespaces that are not there',
      { grants: [{ ...grants[0], namespaces: ['media', 'medai', 'web-*'] }] },
      'warning: grants refer to namespaces that don’t exist (grants[0]: medai, grants[0]: web-*)',
    ],
    [
      'a grant that reaches all of Vault from one namespace',
      { grants: [{ ...grants[0], paths: ['**'] }] },
      'warning: grants[0] covers every Vault path, so anyone who can create an ExternalSecret in its namespaces can use the grant to change other teams’ secrets (namespaces: media, home-*; paths: **)',
    ],
    ['no replicas', { vault: { ...vault, replicas: [] } }, 'warning: no Vault nodes are configured'],
    [
      'plain HTTP to another machine',
      { vault: { ...vault, address: 'http://vault.example.org:8200' } },
      'warning: the connection to Vault outside the cluster is unencrypted, so new values can be intercepted (vault.address: http://vault.example.org:8200)',
    ],
    [
      'plain HTTP to an address',
      { vault: { ...vault, replicas: [{ name: 'a', address: 'http://10.0.0.7:8200' }] } },
      'warning: the connection to Vault outside the cluster is unencrypted, so new values can be intercepted (vault.replicas[0]: http://10.0.0.7:8200)',
    ],
    [
      'a token in a file',
      { vault: { ...vault, auth: { tokenFile: '/token' } } },
      'warning: the bot logs in to Vault with a token file',
    ],
    [
      'another Slack',
      {
        slack: {
          botToken: { env: 'TOKEN' },
          appToken: { env: 'TOKEN' },
          apiUrl: 'https://slack.example.org/api/',
        },
      },
      'warning: Slack tokens are sent to a host other than Slack',
    ],
  ])('finds %s', async (_what, changes, wanted) => {
    const wrong = await problemsIn(changes);
    expect(wrong).toHaveLength(1);
    expect(wrong[0]).toContain(wanted);
  });

  test('suggests only the team’s own paths for a grant that has none', async () => {
    const text = stringify({ vault, grants: [{ ...grants[0], paths: undefined }] });
    const { configuration } = readConfiguration(text, 'c.yaml', environment);
    const shared = new FakeCluster();
    shared.add(
      externalSecret('media/sonarr', ['media/sonarr']),
      externalSecret('media/mail', ['shared/smtp']),
      externalSecret('security/mail', ['shared/smtp']),
      externalSecret('media/by-hand', ['talos/root']),
    );
    shared.changedByHand.add('media/by-hand');
    const inspector = createConfigurationDoctorCheck({
      configuration,
      namespaces: async () => existing,
      readers: () => ({ secretSync: shared, deployer: new FakeFlux() }),
    });
    expect(await inspector.inspect(call)).toContainEqual(
      expect.objectContaining({
        state: 'warning',
        fix: expect.arrayContaining([
          { code: 'paths: [media/sonarr]' },
          expect.stringContaining('shared/smtp, talos/root, which may belong to someone else'),
        ]),
      }),
    );
  });

  test('reports that the namespaces can’t be read', async () => {
    const { configuration } = readConfiguration(stringify({ vault, grants }), 'c.yaml', environment);
    const blind = createConfigurationDoctorCheck({
      configuration,
      namespaces: async () => undefined,
      readers: () => undefined,
    });
    expect(await blind.inspect(call)).toContainEqual(
      expect.objectContaining({ state: 'unknown', what: 'whether the namespaces in the grants exist' }),
    );
  });
});

describe('an invalid file', () => {
  const examine = (text: string) =>
    checkConfigurationFile('c.yaml', { env: {}, readFile: (path) => (path === 'c.yaml' ? text : '') });

  test('has all its errors reported, and is used as far as possible', () => {
    const slack = { botToken: { env: 'NONE' }, appToken: { file: '/none' } };
    const { loaded, faults } = examine(
      stringify({ vault, grants: [{ ...grants[0], to: ['nobody'] }], slack }),
    );
    expect(loaded?.configuration.vault.address).toBe(vault.address);
    expect(faults).toHaveLength(3);
    expect(configurationErrorFindings(faults)).toEqual(
      faults.map((what) => ({
        area: 'Configuration',
        state: 'error',
        what,
        evidence: expect.any(String),
        fix: expect.any(String),
      })),
    );
  });

  test.each([
    ['of another form', 'vault: 7\nsurprise: 1\n', 2],
    ['no YAML', 'a: [', 1],
    ['with an endless alias', 'a: *b\n', 1],
  ])('%s', (_what, text, many) => {
    const { loaded, faults } = examine(text);
    expect(loaded).toBeUndefined();
    expect(faults).toHaveLength(many);
  });
});
