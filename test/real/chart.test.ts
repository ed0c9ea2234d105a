import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { Transport } from '../../src/adapters/clients/http.ts';
import { buildJob } from '../../src/adapters/jobs/copy.ts';
import { startConnectProxy } from '../support/connect-proxy.ts';
import { type Api, openApi } from './servers/api.ts';
import { chart, type Release, renderChart, runHelm, sampleValues } from './servers/chart.ts';
import { type ControlPlane, startControlPlane } from './servers/control-plane.ts';
import { crdFile } from './servers/crds.ts';
import { filesOf } from './servers/locate.ts';
import {
  applyCrds,
  applyManifests,
  type Manifest,
  parseManifests,
  readManifests,
} from './servers/manifests.ts';
import { openProcesses, type Processes } from './servers/processes.ts';
import { until } from './servers/until.ts';

const manifests = join(chart, '..');
const header = `# The chart with the values of flux/app/helmrelease.yaml, for the tests and for clusters without Helm. Not to be edited:
# test/README.md has how it is made.
`;

const workerHeader = `# The objects that the chart value worker.enabled adds or changes. Apply this after chatelaine.yaml. Not to be edited:
# test/README.md has how it is made.
`;

const issuerHeader = `# An example of the objects that one item of worker.issuers adds to worker.yaml, or changes. To get them for your own
# issuers, run helm template. Not to be edited: test/README.md has how it is made.
`;

const checksHeader = `# An example of the objects that worker.checks adds to worker.yaml, or changes. To get them for your own checks, run
# helm template. Not to be edited: test/README.md has how it is made.
`;

const gitea = {
  path: 'git/gitea',
  key: 'password',
  type: 'gitea',
  url: 'http://gitea-http.git.svc:3000',
  user: 'admin',
};

const garage = {
  name: 'garage',
  type: 'garage',
  url: 'http://garage.storage.svc:3903',
  secretName: 'garage-admin',
  entries: [
    { path: 'storage/backups', idKey: 'access-key-id', secretKey: 'secret-access-key', identity: 'backups' },
  ],
};

const database = {
  // The longest name.
  name: 'postgresql-for-home-apps',
  type: 'postgresql',
  url: 'postgresql://db.example.org/app',
  secretName: 'db-admin',
  entries: [{ path: 'home/app', secretKey: 'password', identity: 'app$(ISSUER_KEY)' }],
};

const app = {
  name: 'gitea',
  type: 'gitea',
  url: gitea.url,
  entries: [
    { path: gitea.path, secretKey: gitea.key, identity: 'owner' },
    { path: 'git/renovate', secretKey: 'password', identity: 'renovate' },
  ],
};

const severalClusters = {
  worker: {
    enabled: true,
    caCertificates: '-----BEGIN CERTIFICATE-----\n',
    issuers: [garage, database],
    proxySecret: 'proxy',
  },
  config: {
    worker: { namespace: 'restores', role: 'restore' },
    proxy: { url: 'http://proxy.example.org:3128', for: ['issuers'], credentials: { env: 'PROXY_LOGIN' } },
    vaults: [
      { name: 'staging', address: 'https://vault.staging.example.org:8243', auth: { kubernetes: {} } },
    ],
    clusters: [
      {
        name: 'staging',
        server: 'https://staging.example.org:16443',
        tokenFile: '/token',
        vaults: ['staging'],
      },
      { name: 'edge', kubeconfig: '/var/run/secrets/clusters/edge/kubeconfig' },
      { name: 'production', local: true },
    ],
  },
  clusterSecrets: { edge: 'edge-kubeconfig' },
  // remote-cluster.test.ts enables it.
  remoteCluster: { enabled: false, tokenSecret: false },
};

const strictCluster = {
  config: {
    vault: { address: 'https://vault.example.org' },
    proxy: { url: 'http://proxy.example.org:3128' },
    web: { metrics: {} },
    worker: { namespace: 'strict-worker' },
    recovery: { snapshots: { namespace: 'strict-snapshots' } },
  },
  worker: { enabled: true },
  snapshots: {
    enabled: true,
    address: 'https://vault.example.org',
    program: 'vault',
    volume: { storageClassName: 'nas' },
  },
  metrics: { serviceMonitor: { enabled: true } },
  networkPolicy: { apiServerPort: 16443, jobEgress: [{ ports: [{ port: 10443 }] }] },
  commonLabels: { team: 'platform', 'app.kubernetes.io/component': 'secrets' },
  podLabels: { tier: 'tools' },
  priorityClassName: 'important',
  fixedUserIds: false,
  podSecurityContext: { supplementalGroups: [1000660000], fsGroupChangePolicy: null },
  securityContext: { readOnlyRootFilesystem: false },
};

/** Together, these variants change every chart value. */
const cases: Readonly<Record<string, object>> = {
  'the defaults': {},
  'Ingresses, and all that a pod can be given': {
    config: {
      slack: { mode: 'http', signingSecret: { file: '/var/run/secrets/slack/signing-secret' } },
      vault: { address: 'https://vault.example.org:8443', caFile: '/etc/authority/ca.pem' },
      git: {
        address: 'http://gitea-http.forge.svc.cluster.local:3000',
        host: 'gitea',
        repository: 'home/cluster',
        auth: { token: { file: '/var/run/secrets/git/token' } },
        webhook: { port: 9000, secret: { file: '/var/run/secrets/git/webhook-secret' } },
      },
      web: { page: { publicUrl: 'https://secrets.example.org' }, metrics: { port: 9100 } },
      alerts: { channel: 'C0000000001' },
    },
    existingSecret: 'bot',
    vaultCa: '-----BEGIN CERTIFICATE-----\n',
    image: { repository: 'registry.example.org/bot', tag: '1.2.3', pullPolicy: 'Always' },
    imagePullSecrets: [{ name: 'registry' }],
    replicas: 1,
    fullnameOverride: 'keys',
    vaultAudience: 'openbao',
    page: { ingress: { enabled: true, className: 'internal', annotations: { a: 'b' }, tlsSecret: 'page' } },
    webhook: {
      host: 'hooks.example.org',
      ingress: { enabled: true, className: 'external', annotations: { a: 'b' }, tlsSecret: 'hooks' },
    },
    slack: {
      host: 'slack.example.org',
      ingress: { enabled: true, className: 'external', annotations: { a: 'b' }, tlsSecret: 'slack' },
    },
    networkPolicy: {
      from: [{ namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'ingress' } } }],
      egress: [{ to: [{ ipBlock: { cidr: '192.0.2.0/24' } }] }],
    },
    metrics: {
      prometheusNamespace: 'observability',
      labels: { release: 'prometheus' },
      serviceMonitor: { enabled: true },
      rules: { enabled: true, runbooks: 'https://git.example.org/chatelaine/docs/runbooks' },
      dashboard: { enabled: true, labels: { grafana_dashboard: 'yes' } },
    },
    resources: { requests: { cpu: '50m', memory: '256Mi' }, limits: { memory: '512Mi' } },
    podAnnotations: { 'example.org/team': 'platform' },
    nodeSelector: { 'kubernetes.io/arch': 'arm64' },
    tolerations: [{ key: 'dedicated', operator: 'Exists' }],
    affinity: { nodeAffinity: {} },
    env: [{ name: 'HTTPS_PROXY', value: 'http://proxy.example.org:3128' }],
    volumes: [{ name: 'authority', configMap: { name: 'authority' } }],
    volumeMounts: [{ name: 'authority', mountPath: '/etc/authority' }],
  },
  'HTTPRoutes, and snapshots of HashiCorp Vault': {
    config: {
      slack: { mode: 'http', signingSecret: { file: '/var/run/secrets/slack/signing-secret' } },
      git: {
        repository: 'home/cluster',
        auth: { token: { file: '/var/run/secrets/git/token' } },
        webhook: { secret: { file: '/var/run/secrets/git/webhook-secret' } },
      },
      web: { page: { publicUrl: 'https://secrets.example.org' } },
      recovery: { snapshots: { namespace: 'backups', cronJob: 'vault' } },
    },
    page: { route: { enabled: true, annotations: { a: 'b' }, parentRefs: [{ name: 'internal' }] } },
    webhook: {
      host: 'hooks.example.org',
      route: { enabled: true, annotations: { a: 'b' }, parentRefs: [{ name: 'external' }] },
    },
    slack: {
      host: 'slack.example.org',
      route: { enabled: true, annotations: { a: 'b' }, parentRefs: [{ name: 'external' }] },
    },
    networkPolicy: { enabled: false },
    snapshots: {
      enabled: true,
      address: 'https://vault.example.org',
      image: 'hashicorp/vault:1.19.0',
      program: 'vault',
      role: 'backups',
      authMount: 'kubernetes-home',
      schedule: '0 3 * * *',
      keepCount: 7,
      keepDays: 30,
      volume: { existingClaim: 'nas' },
    },
  },
  'several clusters and Vaults': severalClusters,
  'Alertmanager instead of Slack': {
    slack: { enabled: false },
    config: { alerts: { alertmanager: { url: 'http://alertmanager.monitoring.svc:9093' } } },
  },
  'login checks, and an app’s issuer': { worker: { enabled: true, issuers: [app], checks: [gitea] } },
  'snapshots onto a volume of their own': {
    snapshots: {
      enabled: true,
      address: 'http://vault-active.security.svc:8200',
      volume: { storageClassName: 'nas', accessModes: ['ReadWriteOnce'], size: '1Gi' },
    },
  },
};

let processes: Processes;
let plane: ControlPlane;
let admin: Api;

beforeAll(async () => {
  processes = await openProcesses();
  plane = await startControlPlane(processes);
  admin = openApi({ url: plane.url, ca: plane.ca, token: plane.adminToken });
  const ofChart = ['httproutes', 'prometheusrules', 'servicemonitors'] as const;
  const ofSamples = ['helmreleases', 'ocirepositories', 'gitrepositories'] as const;
  const crds = [...[...ofChart, ...ofSamples].map(crdFile), join(filesOf('flux'), 'kustomizations.yaml')];
  for (const crd of crds) await applyCrds(admin, crd);
});
afterAll(async () => {
  await admin?.close();
  await processes?.stop();
});

async function install(release: Release): Promise<readonly Manifest[]> {
  const objects = parseManifests(await renderChart(release));
  await applyManifests(admin, [namespace(release.namespace), ...objects]);
  return objects;
}

function namespace(name: string): Manifest {
  return { apiVersion: 'v1', kind: 'Namespace', metadata: { name } };
}

/** The paths of all values except the bot's configuration, which has its own tests. */
function pathsOf(values: unknown, prefix = ''): readonly string[] {
  if (typeof values !== 'object' || values === null || Array.isArray(values)) return [prefix];
  const entries = Object.entries(values).filter(([key]) => prefix !== '' || key !== 'config');
  return entries.length === 0 && prefix !== ''
    ? [prefix]
    : entries.flatMap(([key, value]) => pathsOf(value, `${prefix}/${key}`));
}

test('manifests/chatelaine.yaml matches the chart rendered with the sample (update with -u)', async () => {
  const release = { name: 'chatelaine', namespace: 'chatelaine', values: await sampleValues() };
  await expect(header + (await renderChart(release))).toMatchFileSnapshot(join(manifests, 'chatelaine.yaml'));
});

test.each([
  ['worker.yaml', workerHeader, { enabled: false }, { enabled: true }],
  ['issuer.yaml', issuerHeader, { enabled: true }, { enabled: true, issuers: [garage] }],
  ['login-checks.yaml', checksHeader, { enabled: true }, { enabled: true, checks: [gitea] }],
])(
  'manifests/%s has the objects that its chart value adds or changes (update with -u)',
  async (file, comment, before, after) => {
    const values = (await sampleValues()) as object;
    const render = async (worker: object): Promise<readonly string[]> => {
      const text = await renderChart({
        name: 'chatelaine',
        namespace: 'chatelaine',
        values: { ...values, worker },
      });
      return text.split(/^(?=---\n)/m);
    };
    const [without, all] = [await render(before), await render(after)];
    const changed = all.filter((document) => !without.includes(document)).join('');
    await expect(comment + changed).toMatchFileSnapshot(join(manifests, file));
  },
);

test('the sample installs without `snapshots`, as its comment suggests', async () => {
  const { snapshots: _, ...values } = (await sampleValues()) as Record<string, unknown>;
  const objects = await install({ name: 'plain', namespace: 'plain', values });
  expect(new Set(objects.flatMap(({ metadata }) => metadata.namespace ?? []))).toEqual(new Set(['plain']));
});

test('a custom issuer’s image gets the admin Secret, and only the worker gets the token for Vault', async () => {
  const issuers = [{ ...garage, type: 'custom', image: 'issuer:1', command: ['issuer'], deleteAfter: 0 }];
  const values = { ...((await sampleValues()) as object), worker: { enabled: true, issuers } };
  const objects = parseManifests(await renderChart({ name: 'chatelaine', namespace: 'chatelaine', values }));
  const mounting = (...names: readonly string[]) => [{ volumeMounts: names.map((name) => ({ name })) }];
  const spec = {
    automountServiceAccountToken: false,
    initContainers: mounting('admin', 'calls', 'tmp'),
    containers: mounting('vault-token', 'calls'),
  };
  const cronJob = objects.find(
    ({ kind, metadata }) => kind === 'CronJob' && metadata.name === 'issuer-garage',
  );
  expect(cronJob).toMatchObject({ spec: { jobTemplate: { spec: { template: { spec } } } } });
  expect(JSON.stringify(cronJob)).toContain('{"name":"ISSUER_DISABLES","value":"false"}');
});

test('an app’s issuer needs no admin Secret, and checks the keys that have no check of their own', async () => {
  const values = { worker: { enabled: true, issuers: [app], checks: [gitea] } };
  const objects = objectsIn(await renderChart({ name: 'bot', namespace: 'bot', values }));
  const named = (name: string) => JSON.stringify(objects.filter(({ metadata }) => metadata.name === name));
  expect(named('issuer-gitea')).toContain('ISSUER_SETTINGS');
  expect(named('issuer-gitea')).not.toContain('"secret":');
  const checks = objects.find(({ data }) => data?.['checks.json']).data['checks.json'];
  expect(JSON.parse(checks)).toMatchObject([gitea, { ...gitea, path: 'git/renovate', user: 'renovate' }]);
});

/** The API server rewrites these quantities. */
const jobResources = { limits: { cpu: 0.5, memory: '1024Mi' } };

const limitedJobs = {
  ...strictCluster,
  worker: { ...strictCluster.worker, resources: jobResources },
  snapshots: { ...strictCluster.snapshots, resources: jobResources },
};

test('covers every chart value', async () => {
  const values: unknown = parse(await readFile(join(chart, 'values.yaml'), 'utf8'));
  const tried = [...Object.values(cases), limitedJobs].flatMap((each) => pathsOf(each));
  const untried = pathsOf(values).filter((path) => !tried.some((each) => `${each}/`.startsWith(`${path}/`)));
  expect(untried).toEqual([]);
});

describe.each(Object.entries(cases))('with %s', (_, values) => {
  test('passes helm lint', async () => {
    expect(await runHelm(['lint', '--strict', '--quiet', chart], values)).toBe('');
  });

  test('the API server accepts every object', async () => {
    const [name] = Object.keys(cases).flatMap((each, at) => (cases[each] === values ? [`bot-${at}`] : []));
    expect((await install({ name: `${name}`, namespace: `${name}`, values })).length).toBeGreaterThan(8);
  });
});

test.each<[what: string, values: object, said: RegExp]>([
  ['a key that the bot does not know', { config: { grant: [] } }, /grant/],
  ['a value that there is not', { snapshot: { enabled: true } }, /snapshot/],
  [
    'another namespace than the release’s',
    { config: { kubernetes: { namespace: 'other' } } },
    /leave it out/,
  ],
  ['more pods than Socket Mode can serve', { replicas: 6 }, /at most 5 with Socket Mode/],
  ['a Secret for an unknown cluster', { clusterSecrets: { staging: 'token' } }, /not a remote cluster/],
  ['issuers without the worker', { worker: { issuers: [garage] } }, /requires worker\.enabled/],
  [
    'two issuers with one name',
    { worker: { enabled: true, issuers: [garage, garage] } },
    /two issuers named garage/,
  ],
  [
    'issuers that would have no Jobs',
    { worker: { enabled: true }, config: { worker: { issuers: [garage] } } },
    /move config/,
  ],
  [
    'an entry in an unknown Vault',
    {
      worker: {
        enabled: true,
        issuers: [{ ...garage, entries: [{ ...garage.entries[0], vault: 'other' }] }],
      },
    },
    /storage\/backups of garage names a Vault/,
  ],
  [
    'a database without an admin Secret',
    { worker: { enabled: true, issuers: [{ ...database, secretName: undefined }] } },
    /secretName/,
  ],
  ['settings for a worker that isn’t installed', { config: { worker: {} } }, /requires worker\.enabled/],
  [
    'a worker in the bot’s namespace',
    { worker: { enabled: true }, config: { worker: { namespace: 'chatelaine' } } },
    /namespace of its own/,
  ],
  [
    'a worker that can’t verify Vault’s certificate',
    { worker: { enabled: true }, config: { vault: { caFile: '/ca.pem' } } },
    /worker\.caCertificates/,
  ],
  ['a label that selectors use', { podLabels: { 'app.kubernetes.io/name': 'a' } }, /depends on it/],
  ['a page without its address', { page: { ingress: { enabled: true } } }, /web\.page/],
  ['alerts on metrics that are not served', { metrics: { rules: { enabled: true } } }, /web\.metrics/],
  [
    'alerts where nothing is watched',
    { config: { web: { metrics: {} } }, metrics: { rules: { enabled: true } } },
    /config has no alerts/,
  ],
  [
    'snapshots of nowhere',
    { snapshots: { enabled: true, volume: { existingClaim: 'nas' } } },
    /vault-active/,
  ],
])('helm refuses %s', async (_, values, said) => {
  await expect(renderChart({ name: 'chatelaine', namespace: 'chatelaine', values })).rejects.toThrow(said);
});

test.each([
  ['socket', 4, { maxUnavailable: 0 }],
  ['socket', 5, { maxSurge: 0, maxUnavailable: 1 }],
  ['http', 6, { maxUnavailable: 0 }],
])(
  'an upgrade in %s mode with %i pods stays within the Slack connection limit',
  async (mode, replicas, rollingUpdate) => {
    const values = { replicas, config: { slack: { mode } } };
    const text = await renderChart({ name: 'chatelaine', namespace: 'chatelaine', values });
    const objects = parseAllDocuments(text).map((document) => document.toJS());
    expect(objects.find((each) => each?.kind === 'Deployment')?.spec.strategy).toEqual({ rollingUpdate });
  },
);

test('the bot gets the credentials of each remote cluster, and can reach every cluster and Vault', async () => {
  const text = await renderChart({ name: 'chatelaine', namespace: 'chatelaine', values: severalClusters });
  const objects = parseAllDocuments(text).map((document) => document.toJS());
  const { volumes, containers } = objects.find(({ kind }) => kind === 'Deployment').spec.template.spec;
  const mounted = volumes
    .filter(({ name }) => name.startsWith('cluster-'))
    .map(({ name, secret }) => [
      containers[0].volumeMounts.find((each) => each.name === name).mountPath,
      secret,
    ]);
  expect(Object.fromEntries(mounted)).toEqual({
    '/var/run/secrets/clusters/edge': { secretName: 'edge-kubeconfig', optional: true },
    '/var/run/secrets/clusters/staging': { secretName: 'chatelaine-cluster-staging', optional: true },
  });
  const { egress } = objects.find(({ kind }) => kind === 'NetworkPolicy').spec;
  expect(egress).toContainEqual({ ports: [8243, 16443, 3128].map((port) => ({ port, protocol: 'TCP' })) });
});

test('an issuer gets its own settings and egress, and only Jobs that use the proxy get its login', async () => {
  const objects = objectsIn(await renderChart({ name: 'bot', namespace: 'bot', values: severalClusters }));
  const specOf = (kind: string, name = `issuer-${database.name}`) =>
    objects.find((each) => each.kind === kind && each.metadata.name === name).spec;
  const { containers, volumes } = specOf('CronJob').jobTemplate.spec.template.spec;
  const [worker, issuer] = [0, -1].map((at) => containers[0].env.at(at).value);
  expect(JSON.parse(worker)).toMatchObject({ role: `restore-${database.name}`, proxy: { for: ['issuers'] } });
  expect(issuer).not.toContain('$(');
  expect(JSON.parse(issuer).entries).toEqual([{ ...database.entries[0], vault: 'vault', mount: 'kv' }]);
  expect(volumes).toMatchObject([
    {},
    { secret: { secretName: 'proxy' } },
    { secret: { secretName: 'db-admin' } },
  ]);
  expect(specOf('NetworkPolicy').egress[0].ports).toMatchObject([{ port: 5432 }, { port: 3128 }]);
  expect(JSON.stringify(specOf('CronJob', 'restore'))).not.toContain('proxy');
});

test('Prometheus can find and reach the metrics port', async () => {
  const [, values = {}] = Object.values(cases);
  const text = await renderChart({ name: 'keys', namespace: 'tools', values });
  const objects = parseAllDocuments(text).map((document) => document.toJS());
  const [monitor, policy, deployment] = ['ServiceMonitor', 'NetworkPolicy', 'Deployment'].map((kind) =>
    objects.find((each) => each.kind === kind),
  );
  const { selector, endpoints } = monitor.spec;
  const services = objects.filter(
    ({ kind, metadata }) =>
      kind === 'Service' &&
      Object.entries(selector.matchLabels).every(([name, label]) => metadata.labels[name] === label),
  );
  expect(services).toHaveLength(1);
  const [{ spec: service }] = services;
  expect(service.ports[0].name).toBe(endpoints[0].port);
  const pod = deployment.spec.template;
  expect(pod.metadata.labels).toMatchObject(service.selector);
  const ports = pod.spec.containers[0].ports;
  expect(ports).toContainEqual({ name: service.ports[0].targetPort, containerPort: 9100 });
  const namespaceSelector = { matchLabels: { 'kubernetes.io/metadata.name': 'observability' } };
  expect(policy.spec.ingress).toContainEqual({
    ports: [{ port: 9100, protocol: 'TCP' }],
    from: [{ namespaceSelector }],
  });
});

test('the policy restricts the release’s account under any name and namespace', async () => {
  await install({ name: 'keys', namespace: 'tools', values: {} });
  const path = '/apis/apps/v1/namespaces/tools/deployments/keys-chatelaine';
  const { status } = await admin.need(
    'POST',
    '/api/v1/namespaces/tools/serviceaccounts/keys-chatelaine/token',
    {
      spec: { expirationSeconds: 3600 },
    },
  );
  const bot = openApi({ url: plane.url, ca: plane.ca, token: status.token });
  const patch = (change: object) => bot.patch('merge', path, change);
  const restart = {
    spec: { template: { metadata: { annotations: { 'chatelaine.dev/restarted-by': 'a' } } } },
  };
  let replicas = 2;
  try {
    const refused = await until(
      async () => {
        // Use a new number each time, because the policy allows a patch that changes nothing.
        const answer = await patch({ spec: { replicas: (replicas += 1) } });
        return answer.status === 422 && answer;
      },
      { what: 'the policy to be in force' },
    );
    expect(refused.body.message).toContain("'keys-chatelaine-annotations-only'");
    expect((await patch(restart)).status).toBe(200);
  } finally {
    await bot.close();
  }
});

test('the samples are valid objects for their controllers', async () => {
  for (const name of ['flux-system', 'chatelaine', 'security', 'external-secrets'])
    await applyManifests(admin, [namespace(name)]);
  const app = join(manifests, 'flux', 'app');
  const files = [
    ...(await readdir(app)).filter((name) => name !== 'kustomization.yaml').map((name) => join(app, name)),
    ...['flux/ks.yaml', 'external-secrets/release.yaml', 'vault/release.yaml'].map((name) =>
      join(manifests, name),
    ),
  ];
  for (const file of files) {
    const objects = await readManifests(file);
    await expect(applyManifests(admin, objects), file).resolves.toBeUndefined();
  }
});

function objectsIn(text: string) {
  return parseAllDocuments(text).flatMap((document) => document.toJS() ?? []);
}

function egressIn(text: string) {
  return objectsIn(text)
    .filter(({ kind }) => kind === 'NetworkPolicy')
    .map(({ spec }) => spec.egress);
}

describe('in a cluster with rules of its own', () => {
  const release = { name: 'chatelaine', namespace: 'strict', values: strictCluster };

  test('every object has the labels, and every pod has the settings', async () => {
    const objects = objectsIn(await renderChart(release));
    expect(objects.filter(({ metadata }) => metadata.labels.team !== 'platform')).toEqual([]);
    const pods = objects.flatMap(({ spec }) => (spec?.jobTemplate?.spec ?? spec)?.template ?? []);
    expect(pods).toHaveLength(3);
    for (const { metadata, spec } of pods) {
      expect(metadata.labels).toMatchObject({ team: 'platform', tier: 'tools' });
      expect(spec.priorityClassName).toBe('important');
      expect(spec.securityContext).toEqual({
        runAsNonRoot: true,
        seccompProfile: { type: 'RuntimeDefault' },
        supplementalGroups: [1000660000],
      });
      expect(spec.containers[0].securityContext).toEqual({
        allowPrivilegeEscalation: false,
        readOnlyRootFilesystem: false,
        capabilities: { drop: ['ALL'] },
      });
    }
    expect(objects.find(({ kind }) => kind === 'Deployment').spec.selector.matchLabels.team).toBeUndefined();
  });

  test('the admission policies still accept the bot’s copies of both Jobs, and nothing else', async () => {
    const cronJobs = (await install({ ...release, values: limitedJobs })).filter(
      ({ kind }) => kind === 'CronJob',
    );
    const { status } = await admin.need(
      'POST',
      '/api/v1/namespaces/strict/serviceaccounts/chatelaine/token',
      { spec: {} },
    );
    const bot = openApi({ url: plane.url, ca: plane.ca, token: status.token });
    onTestFinished(() => bot.close());
    expect(cronJobs).toHaveLength(2);
    for (const { metadata } of cronJobs) {
      const path = `/apis/batch/v1/namespaces/${metadata.namespace}`;
      const cronJob = await admin.need('GET', `${path}/cronjobs/${metadata.name}`);
      const create = () =>
        bot
          .need(
            'POST',
            `${path}/jobs?dryRun=All`,
            buildJob(cronJob, `${metadata.namespace}`, { mark: 'abcdefgh' }),
          )
          .then(() => 'created', String);
      const pod = cronJob.spec.jobTemplate.spec.template.spec;
      pod.priorityClassName = 'other';
      await expect.poll(create, { timeout: 30_000 }).toContain('the pod spec must match');
      pod.priorityClassName = 'important';
      expect(await create()).toBe('created');
    }
  });

  test('Traefik, Envoy Gateway and OpenShift’s DNS are reachable, without opening their ports for other hosts', async () => {
    const policies = egressIn(await renderChart(release));
    const openPorts = policies.map((rules) =>
      rules.filter(({ to }) => to === undefined).flatMap(({ ports }) => ports.map(({ port }) => port)),
    );
    expect(openPorts).toEqual([
      [53, 53, 443, 16443, 443, 3128],
      [53, 53, 443, 10443],
      [53, 53, 443, 10443],
    ]);
    for (const rules of policies) {
      expect(rules.filter(({ to }) => to !== undefined)).toMatchObject([
        {
          to: [{ podSelector: { matchLabels: { 'app.kubernetes.io/name': 'traefik' } } }],
          ports: [{ port: 8443 }],
        },
        {
          to: [{ podSelector: { matchLabels: { 'app.kubernetes.io/managed-by': 'envoy-gateway' } } }],
          ports: [{ port: 10443 }],
        },
        {
          to: [{ namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'openshift-dns' } } }],
          ports: [{ port: 5353 }, { port: 5353 }],
        },
      ]);
    }
  });

  test('a login check reaches every port of a Service with a short name', async () => {
    const checks = [
      'http://grafana.monitoring',
      'https://example.org',
      'http://192.0.2.1',
      'https://example.no',
    ].map((url, index) => ({
      ...gitea,
      key: `password-${index}`,
      url,
    }));
    const values = { image: { repository: 'registry.test/chatelaine' }, worker: { enabled: true, checks } };
    const { spec } = objectsIn(await renderChart({ ...release, values })).find(
      ({ kind, metadata }) => kind === 'NetworkPolicy' && metadata.name === 'login-checks',
    );
    expect(spec.egress.filter(({ ports }) => ports === undefined)).toEqual(
      // Unless it is quoted, Helm reads `no` as a boolean.
      ['monitoring', 'no'].map((name) => ({
        to: [{ namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': name } } }],
      })),
    );
  });

  test('a server behind the proxy must still have a trusted certificate', async () => {
    const proxy = await startConnectProxy();
    const request = {
      method: 'GET',
      url: `${plane.url}/version`,
      headers: {},
      signal: AbortSignal.timeout(20_000),
    };
    const [trusting, other] = [new Transport(plane.ca, proxy), new Transport(undefined, proxy)];
    expect((await trusting.send(request)).isJson).toBe(true);
    await expect(other.send(request)).rejects.toThrow('untrusted certificate');
    expect(proxy.logins).toHaveLength(2);
    await Promise.all([trusting.close(), other.close()]);
  });

  test('Helm finds an API server on an unusual port, and allows only its address', async () => {
    await admin.need('POST', '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices', {
      metadata: { name: 'kubernetes' },
      addressType: 'IPv4',
      endpoints: [{ addresses: ['192.0.2.7'] }],
      ports: [{ name: 'https', port: 16443 }],
    });
    const caFile = join(processes.folder, 'helm-ca.pem');
    await writeFile(caFile, plane.ca);
    const access = [
      '--kubeconfig=/dev/null',
      `--kube-apiserver=${plane.url}`,
      `--kube-token=${plane.adminToken}`,
      `--kube-ca-file=${caFile}`,
    ];
    const [rules] = egressIn(await runHelm(['template', 'lookup', chart, '--dry-run=server', ...access], {}));
    expect(rules).toContainEqual({
      ports: [{ port: 16443, protocol: 'TCP' }],
      to: [{ ipBlock: { cidr: '192.0.2.7/32' } }],
    });
  });
});
