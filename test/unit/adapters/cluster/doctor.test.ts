import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import {
  findExcessPermissions,
  inspectExcessPermissions,
} from '../../../../src/adapters/account/excess-permissions.ts';
import { botPermissions } from '../../../../src/adapters/cluster/permissions.ts';
import { readStores } from '../../../../src/adapters/external-secrets/stores/checks.ts';
import type { Area, Finding } from '../../../../src/core/ports/doctor.ts';
import type { Replica } from '../../../../src/core/ports/vault.ts';
import { timeoutSignal } from '../../../support/fast-clock.ts';
import { call, manifest, startCluster, type TestCluster, vaultStore } from '../cluster.ts';

const rbac = 'rbac.authorization.k8s.io/v1';
const deployment = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'jellyfin', namespace: 'media' },
  spec: {
    selector: { matchLabels: { app: 'a' } },
    template: { metadata: { labels: { app: 'a' } }, spec: { containers: [{ name: 'a', image: 'a:1' }] } },
  },
};
const objects = [manifest('media/jellyfin'), deployment];

const vaults: readonly Replica[] = [
  { name: 'vault-0', address: 'http://vault-0:8200', state: 'active', version: '2.4.0' },
  { name: 'vault-1', address: 'http://vault-1:8200', state: 'standby', version: '2.4.0' },
];

async function inspect(
  { adapter }: TestCluster,
  replicas = vaults,
  only?: Area,
): Promise<readonly Finding[]> {
  const inspectors = adapter.inspectors({ role: 'chatelaine', replicas: async () => replicas });
  const asked = inspectors.filter(({ area }) => only === undefined || area === only);
  const found = await Promise.all(asked.map((each) => each.inspect(call())));
  return found.flat();
}

function problemsIn(found: readonly Finding[]): readonly string[] {
  const wrong = found.filter(({ state }) => state === 'error' || state === 'warning');
  for (const { fix } of wrong) expect(fix).toBeDefined();
  return wrong.map(({ state, area, what, evidence }) => `${state}: ${area}: ${what} (${evidence})`);
}

/** The problems in one area of a healthy cluster after `damage`. */
async function problemsAfter(
  area: Area,
  damage: (cluster: TestCluster) => void,
  replicas = vaults,
): Promise<string> {
  const cluster = await startCluster({ objects });
  await expect.poll(() => cluster.adapter.secretSync.externalSecrets()[0]?.ready.status).toBe('True');
  damage(cluster);
  return problemsIn(await inspect(cluster, replicas, area)).join('\n');
}

function bindRule(cluster: TestCluster, rule: object, namespace?: string): void {
  const scope = namespace === undefined ? 'Cluster' : '';
  const metadata = { name: 'more', ...(namespace === undefined ? {} : { namespace }) };
  cluster.standIn.put({ apiVersion: rbac, kind: `${scope}Role`, metadata, rules: [rule] });
  cluster.standIn.put({
    apiVersion: rbac,
    kind: `${scope}RoleBinding`,
    metadata,
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: `${scope}Role`, name: 'more' },
    subjects: [{ kind: 'ServiceAccount', name: 'chatelaine', namespace: 'chatelaine' }],
  });
}

test('the checked permissions match the manifests', () => {
  const text = ['chatelaine.yaml', 'worker.yaml']
    .map((file) => readFileSync(join(import.meta.dirname, '../../../../manifests', file), 'utf8'))
    .join('');
  const roles = parseAllDocuments(text)
    .map(
      (document) =>
        document.toJS() as {
          kind: string;
          metadata: { namespace?: string };
          rules?: { apiGroups: string[]; resources: string[]; verbs: string[] }[];
        },
    )
    .filter(({ kind }) => kind === 'ClusterRole' || kind === 'Role');
  const given = roles.flatMap(({ metadata, rules = [] }) =>
    rules.flatMap(({ apiGroups, resources, verbs }) =>
      resources.map((resource) => ({ group: apiGroups[0], resource, verbs, in: metadata.namespace })),
    ),
  );
  const needed = botPermissions.needed.map(({ group, resource, verbs, only }) => ({
    group,
    resource,
    verbs,
    in: only && { own: 'chatelaine', snapshots: 'vault-snapshots', worker: 'chatelaine-worker' }[only],
  }));
  expect(needed).toHaveLength(given.length);
  expect(needed).toEqual(expect.arrayContaining(given));
});

test('a missing permission to list budgets is only noted', async () => {
  const cluster = await startCluster({ objects });
  const role = cluster.standIn.object('ClusterRole', undefined, 'chatelaine');
  const rules = role.rules.filter(({ resources }) => !resources.includes('poddisruptionbudgets'));
  cluster.standIn.put({ ...role, metadata: { name: 'chatelaine' }, rules });
  await expect.poll(async () => problemsIn(await inspect(cluster))).toEqual([]);
  expect(await inspect(cluster)).toContainEqual(
    expect.objectContaining({
      state: 'note',
      evidence: 'the ServiceAccount can’t list poddisruptionbudgets',
    }),
  );
});

test('a healthy cluster has no problems, and the inspection changes nothing', async () => {
  const cluster = await startCluster({ objects });
  await expect.poll(async () => problemsIn(await inspect(cluster))).toEqual([]);
  const found = await inspect(cluster);
  expect(found.filter(({ state }) => state === 'ok').map(({ what }) => what)).toEqual([
    'the API server is reachable',
    'the bot uses its own ServiceAccount',
    'the ServiceAccount has all required permissions',
    'the ServiceAccount has no extra permissions',
    'the admission policy is enforced for ExternalSecret, Deployment, ClusterSecretStore',
    'the snapshot CronJob exists',
    'the admission policy limits the bot to the snapshot Job',
    'Leases can be written in chatelaine',
    'the clock on the API server is in sync with the bot’s clock',
    'external-secrets.io/v1 is served',
    'ClusterSecretStore vault is Ready',
    'no ExternalSecrets are failing',
    'no GitOps controller was found in this cluster',
    'all certificates and their cert-manager Issuers are Ready',
  ]);
  const unknown = found.filter(({ state }) => state === 'unknown');
  expect(unknown.map(({ what }) => what)).toEqual([
    'whether the admission policy is enforced for StatefulSet',
    'whether the admission policy is enforced for DaemonSet',
    'who else can write Leases in chatelaine',
    'whether External Secrets has known vulnerabilities',
  ]);
  expect(unknown[0]?.fix).toBe('No action is needed. The policy will be tested once such an object exists.');
  expect(cluster.standIn.objects('Lease')).toEqual([]);
  const changing = cluster.received.filter(
    ({ method, url }) => method !== 'GET' && !/dryRun=All|reviews$/.test(url),
  );
  expect(changing).toEqual([]);
});

test('the doctor finds a vulnerable External Secrets release by its Deployment', async () => {
  const problems = await problemsAfter('External Secrets', ({ standIn }) => {
    const labels = { 'app.kubernetes.io/name': 'external-secrets' };
    const containers = [{ name: 'operator', image: 'ghcr.io/external-secrets/external-secrets:v0.20.4' }];
    standIn.put({
      ...deployment,
      metadata: { name: 'external-secrets', namespace: 'media', labels },
      spec: {
        replicas: 1,
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: { containers } },
      },
    });
  });
  expect(problems).toContain('External Secrets 0.20.4 has a critical vulnerability (CVE-2026-22822');
});

describe('the cluster inspection reports', () => {
  test.each<[what: string, damage: (cluster: TestCluster) => void, wanted: string]>([
    [
      'a policy that is not enforced',
      ({ standIn }) => void (standIn.faults.noAdmissionPolicy = true),
      'error: Kubernetes: the admission policy is not enforced for ExternalSecret, Deployment, ClusterSecretStore, so the bot could gain access to Secrets',
    ],
    [
      'a missing binding of the policy',
      ({ standIn }) =>
        standIn.remove('ValidatingAdmissionPolicyBinding', undefined, 'chatelaine-annotations-only'),
      'error: Kubernetes: the admission policy is not enforced for ExternalSecret, Deployment',
    ],
    [
      'a missing policy for snapshots',
      ({ standIn }) => standIn.remove('ValidatingAdmissionPolicy', undefined, 'chatelaine-snapshot-job-only'),
      'error: Kubernetes: the admission policy is not enforced for Jobs, so the bot could run any Job in the snapshot namespace',
    ],
    [
      'a missing CronJob for snapshots',
      ({ standIn }) => standIn.remove('CronJob', 'vault-snapshots', 'vault-snapshots'),
      'error: Kubernetes: snapshots are not set up (there is no CronJob vault-snapshots/vault-snapshots)',
    ],
    [
      'access to all Secrets',
      (cluster) => bindRule(cluster, { apiGroups: [''], resources: ['secrets'], verbs: ['get', 'list'] }),
      'error: Kubernetes: the ServiceAccount has permissions that expose Secrets or allow privilege escalation (get secrets (everywhere), list secrets (everywhere))',
    ],
    [
      'access to the Secrets of one namespace',
      (cluster) => bindRule(cluster, { apiGroups: [''], resources: ['secrets'], verbs: ['get'] }, 'media'),
      '(get secrets (in media))',
    ],
    [
      'rights that are not needed',
      (cluster) => bindRule(cluster, { apiGroups: [''], resources: ['configmaps'], verbs: ['get'] }),
      'warning: Kubernetes: the ServiceAccount has permissions that the bot doesn’t need (get configmaps (everywhere))',
    ],
    [
      'a missing Role for Leases',
      ({ standIn }) => standIn.remove('RoleBinding', 'chatelaine', 'chatelaine'),
      'error: Kubernetes: the bot can’t write Leases in the chatelaine namespace, so it can’t start any operation (the bot’s ServiceAccount doesn’t have permission to create leases in the chatelaine namespace)',
    ],
    [
      'a missing ClusterRole',
      ({ standIn }) => standIn.remove('ClusterRoleBinding', undefined, 'chatelaine'),
      'error: Kubernetes: the ServiceAccount is missing required permissions (get externalsecrets, list externalsecrets, watch externalsecrets, patch externalsecrets, get secretstores, list secretstores and',
    ],
    [
      'Leases that can not be written',
      ({ standIn }) => void (standIn.faults.leaseWritesFail = true),
      'error: Kubernetes: the bot can’t write Leases in the chatelaine namespace',
    ],
    [
      'an API server that is down',
      ({ standIn }) => void (standIn.faults.down = true),
      'error: Kubernetes: the API server closed the connection without responding',
    ],
  ])('%s', async (_what, damage, wanted) => {
    expect(await problemsAfter('Kubernetes', damage)).toContain(wanted);
  });

  test('an unreachable API server without waiting for the caches', async () => {
    const cluster = await startCluster({ objects });
    cluster.standIn.faults.down = true;
    const adapter = await cluster.connect();
    const [kubernetes] = adapter.inspectors({ replicas: async () => [] });
    const found = (await kubernetes?.inspect(call())) ?? [];
    expect(found[0]).toMatchObject({ area: 'Kubernetes', state: 'error' });
    expect(found[1]).toMatchObject({ state: 'unknown' });
  });

  test('a clock that is ahead', async () => {
    const { connect } = await startCluster({
      objects,
      standIn: { now: () => new Date(Date.now() + 600_000) },
    });
    const adapter = await connect();
    await adapter.ready(timeoutSignal(10_000));
    const [kubernetes] = adapter.inspectors({ replicas: async () => [] });
    await kubernetes?.inspect(call());
    expect(adapter.clock.now() - Date.now()).toBeGreaterThan(590_000);
    expect(adapter.clock.now() - Date.now()).toBeLessThan(610_000);
    expect(problemsIn((await kubernetes?.inspect(call())) ?? [])).toEqual([
      expect.stringMatching(
        /^error: Kubernetes: the clock on the API server is (?:9|10) min (?:\d+ s )?ahead of the bot’s clock/,
      ),
    ]);
  });
});

describe('the External Secrets inspection reports', () => {
  const storeWith = (vault: object, name = 'vault') => ({
    ...vaultStore,
    metadata: { name },
    spec: { provider: { vault: { ...vaultStore.spec.provider.vault, ...vault } } },
  });

  test.each<[what: string, store: object, wanted: string]>([
    [
      'another server',
      { server: 'http://other:8200' },
      'error: External Secrets: no store reads the mount that the bot writes to (ClusterSecretStore vault at http://other:8200, mount kv; the bot writes to http://vault.security.svc:8200',
    ],
    [
      'another mount',
      { path: 'secret' },
      'error: External Secrets: no store reads the mount that the bot writes to (ClusterSecretStore vault at http://vault.security.svc:8200, mount secret',
    ],
    [
      'another version of the mount',
      { version: 'v1' },
      'error: External Secrets: ClusterSecretStore vault reads the mount as KV v1',
    ],
    [
      'the role of the bot',
      { auth: { kubernetes: { mountPath: 'kubernetes', role: 'chatelaine' } } },
      'error: External Secrets: ClusterSecretStore vault logs in with the bot’s own role',
    ],
  ])('a store with %s', async (_what, store, wanted) => {
    expect(
      await problemsAfter('External Secrets', ({ standIn }) => void standIn.put(storeWith(store))),
    ).toContain(wanted);
  });

  test('an openBao store with the role of the bot', async () => {
    const openBao = {
      server: 'http://vault.security.svc:8200',
      auth: { kubernetes: { role: 'chatelaine' } },
    };
    const store = { ...storeWith({}), spec: { provider: { openBao } } };
    expect(await problemsAfter('External Secrets', ({ standIn }) => void standIn.put(store))).toContain(
      'ClusterSecretStore vault logs in with the bot’s own role',
    );
  });

  test('a second store that uses another Vault', async () => {
    const wrong = await problemsAfter(
      'External Secrets',
      ({ standIn }) => void standIn.put(storeWith({ server: 'http://other:8200' }, 'second')),
    );
    expect(wrong).toContain(
      'warning: External Secrets: some stores use a different Vault, so the bot ignores their secrets (ClusterSecretStore second at http://other:8200',
    );
  });

  test('that there is no store', async () => {
    const wrong = await problemsAfter('External Secrets', ({ standIn }) =>
      standIn.remove('ClusterSecretStore', undefined, 'vault'),
    );
    expect(wrong).toContain(
      'error: External Secrets: no store reads the mount that the bot writes to (there is no store;',
    );
  });

  test('a store that is not Ready', async () => {
    const cluster = await startCluster({ objects });
    cluster.vault.isSealed = true;
    cluster.standIn.put(storeWith({ caProvider: {} }));
    await expect
      .poll(async () => problemsIn(await inspect(cluster, vaults, 'External Secrets')).join('\n'))
      .toContain(
        'error: External Secrets: ClusterSecretStore vault is not Ready, so External Secrets can’t sync from it (InvalidProviderConfig: unable to create client',
      );
  });

  test('ExternalSecrets that fail, with the reason in their Events', async () => {
    const cluster = await startCluster({ oldEvents: true, objects: [...objects, manifest('media/gone')] });
    await expect
      .poll(async () => problemsIn(await inspect(cluster)))
      .toEqual([
        'warning: External Secrets: an ExternalSecret is failing (the secret does not exist) (media/gone)',
      ]);
  });

  test('paths that Chatelaine does not accept', async () => {
    const odd = manifest('media/odd', {
      data: [{ secretKey: 'a', remoteRef: { key: 'kv/data/a b', property: 'a' } }],
    });
    const cluster = await startCluster({ objects: [...objects, odd] });
    expect(problemsIn(await inspect(cluster, vaults, 'External Secrets')).join('\n')).toContain(
      'warning: External Secrets: some ExternalSecrets read paths with names that Chatelaine doesn’t support (media/odd)',
    );
  });

  test.each<[what: string, server: string, replicas: readonly Replica[], wanted: string]>([
    [
      'a standby',
      'http://vault-1:8200',
      vaults,
      'error: External Secrets: ClusterSecretStore vault points at a Vault node that is not active (http://vault-1:8200 is vault-1, standby now)',
    ],
    [
      'one replica',
      'http://vault-0:8200',
      vaults,
      'warning: External Secrets: ClusterSecretStore vault points at a single Vault node',
    ],
    [
      'a service of OpenBao 2.5',
      'http://vault.security.svc:8200',
      vaults.map((each) => ({ ...each, version: '2.5.1' })),
      'warning: External Secrets: ClusterSecretStore vault may read stale data from a standby node',
    ],
    [
      'a service of HashiCorp Vault',
      'http://vault.security.svc:8200',
      vaults.map((each) => ({ ...each, version: '1.19.0' })),
      '',
    ],
    [
      'the active service',
      'http://vault-active.security.svc:8200',
      vaults.map((each) => ({ ...each, version: '2.5.1' })),
      '',
    ],
  ])('whether a standby may answer, if a store points at %s', async (_what, server, replicas, wanted) => {
    const cluster = await startCluster({
      objects: [...objects, storeWith({ server })],
      options: { vault: { addresses: [server], mount: 'kv' } },
    });
    const wrong = async (): Promise<string> => problemsIn(await inspect(cluster, replicas)).join('\n');
    await (wanted === '' ? expect.poll(wrong).toBe('') : expect.poll(wrong).toContain(wanted));
  });
});

describe('RBAC rules', () => {
  const rule = (group: string, resource: string, verb: string) =>
    findExcessPermissions(botPermissions, [{ apiGroups: [group], resources: [resource], verbs: [verb] }]);

  test.each([
    ['', 'secrets', 'watch'],
    ['*', '*', '*'],
    ['', '*', 'get'],
    ['*', 'secrets', 'list'],
    ['', 'pods', 'create'],
    ['', 'pods/exec', 'get'],
    ['', 'pods/ephemeralcontainers', 'patch'],
    ['', 'serviceaccounts/token', 'create'],
    ['', 'serviceaccounts', 'impersonate'],
    ['', 'nodes/proxy', 'get'],
    ['apps', 'deployments', 'create'],
    ['apps', 'deployments', '*'],
    ['apps', 'replicasets', 'patch'],
    ['batch', 'jobs', 'create'],
    ['batch', 'cronjobs', 'patch'],
    ['rbac.authorization.k8s.io', 'clusterroles', 'escalate'],
    ['rbac.authorization.k8s.io', 'rolebindings', 'create'],
    ['admissionregistration.k8s.io', 'validatingadmissionpolicies', 'delete'],
    ['external-secrets.io', 'externalsecrets', 'create'],
    ['external-secrets.io', 'pushsecrets', 'create'],
    ['external-secrets.io', 'clustersecretstores', 'update'],
    ['certificates.k8s.io', 'certificatesigningrequests/approval', 'update'],
  ])('%s/%s: %s allows access to Secrets or privilege escalation', (group, resource, verb) => {
    expect(rule(group, resource, verb)).toEqual([expect.objectContaining({ harmful: true })]);
  });

  test.each([
    ['', 'configmaps', 'get'],
    ['', 'namespaces', 'list'],
    ['coordination.k8s.io', 'leases', 'update'],
    ['networking.k8s.io', 'ingresses', 'create'],
  ])('%s/%s: %s is merely unnecessary', (group, resource, verb) => {
    expect(rule(group, resource, verb)).toEqual([expect.objectContaining({ harmful: false })]);
  });

  test('Leases are needed only in the bot’s namespace, and default permissions are not reported', () => {
    const leases = [
      { apiGroups: ['coordination.k8s.io'], resources: ['leases'], verbs: ['create', 'update'] },
    ];
    expect(findExcessPermissions(botPermissions, leases, 'own')).toEqual([]);
    expect(findExcessPermissions(botPermissions, leases)).toHaveLength(2);
    expect(rule('authorization.k8s.io', 'selfsubjectrulesreviews', 'create')).toEqual([]);
  });
});

describe('the notes about the URL that a store uses', () => {
  async function notesFor(
    publishNotReadyAddresses: boolean,
    replicas: readonly Replica[],
  ): Promise<readonly string[]> {
    const cluster = await startCluster({ objects });
    cluster.standIn.put({
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'vault', namespace: 'security' },
      spec: { publishNotReadyAddresses },
    });
    const found = await inspect(cluster, replicas, 'External Secrets');
    return found.filter(({ state }) => state === 'note').map(({ what }) => what);
  }

  test('name a Service that routes to pods that aren’t ready', async () => {
    expect(await notesFor(true, vaults)).toEqual([
      'a store uses http://vault.security.svc:8200, which also routes to dead or sealed nodes',
    ]);
    expect(await notesFor(false, vaults)).toEqual([]);
  });

  test('mention stale reads if OpenBao’s nodes aren’t listed', async () => {
    const only: Replica = {
      name: 'vault',
      address: 'http://vault.security.svc:8200',
      state: 'active',
      version: '2.6.2',
    };
    expect(await notesFor(false, [only])).toEqual([
      'ClusterSecretStore vault may read stale data from a standby node',
    ]);
  });
});

test('extra permissions aren’t ruled out if the namespaces couldn’t be listed', async () => {
  const api = { review: async () => ({ status: { resourceRules: [], incomplete: false } }) };
  const where = { botNamespaces: { own: 'chatelaine' }, namespaces: undefined };
  expect(await inspectExcessPermissions(api, botPermissions, where, call())).toMatchObject([
    { isNotRun: true },
  ]);
});

test('the stores on later pages are checked too', async () => {
  const get = async ({ kind }, _activity, _call, query) => ({
    metadata: query.continue ? {} : { continue: 'next' },
    items: query.continue && kind === 'ClusterSecretStore' ? [vaultStore] : [],
  });
  expect(await readStores({ get }, call())).toMatchObject([{ name: 'vault' }]);
});
