/* Helm, the bot and `init` agree on which values are valid, and on what they mean. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { maxChecks } from '../../src/core/ports/login-job.ts';
import { chartDefaults, completeConfiguration } from '../../src/features/init/configuration.ts';
import { helmValuesPath } from '../../src/features/init/site/helm.ts';
import { findInstallations } from '../../src/features/init/site/installations.ts';
import { allChecks } from '../../src/setup/config/checks.ts';
import { issuerEntriesIn } from '../../src/setup/config/issuers.ts';
import { readConfiguration } from '../../src/setup/config/load.ts';
import { chart, renderChart, sampleValues } from './servers/chart.ts';

const check = {
  path: 'git/gitea',
  key: 'password',
  type: 'gitea',
  url: 'http://gitea.git.svc',
  user: 'admin',
};
const entry = { path: 'git/forge', secretKey: 'password', identity: 'admin' };
const app = { name: 'forge', type: 'gitea', url: check.url, entries: [entry] };
const keys = { ...entry, idKey: 'id' };
const garage = { ...app, type: 'garage', secretName: 'admin', entries: [keys] };
const manyChecks = (length: number) => Array.from({ length }, (_, at) => ({ ...check, key: `key${at}` }));
const withWorker = (lists: object, config = {}) => ({ config, worker: { enabled: true, ...lists } });
const twoMounts = { vault: { otherMounts: ['team'] } };

const load = (text: string) =>
  readConfiguration(text, 'chatelaine.yaml', { env: {}, readFile: () => '', terminal: true }).configuration;

function readAsInit(values: unknown) {
  const [installation] = findInstallations(new Map([[helmValuesPath, JSON.stringify(values)]]));
  return completeConfiguration(installation?.configuration ?? installation?.fromOtherValues ?? {});
}

async function render(values: unknown) {
  const text = await renderChart({ name: 'chatelaine', namespace: 'chatelaine', values });
  const objects = parseAllDocuments(text).map((each) => each.toJS());
  const file = (name: string): string => objects.find((each) => each?.data?.[name])?.data[name];
  return { objects, file, configuration: load(file('chatelaine.yaml')) };
}

test('init knows the chart’s defaults', () => {
  expect(chartDefaults).toEqual(parse(readFileSync(join(chart, 'values.yaml'), 'utf8')).config);
});

test.each<[string, unknown]>([
  ['the sample', await sampleValues()],
  [
    'the one-time page',
    { config: { web: { page: { publicUrl: 'https://secrets.example.org' }, metrics: {} } } },
  ],
  ['another auth mount', { config: { vault: { auth: { kubernetes: { mount: 'home' } } } } }],
  ['a token file', { config: { vault: { auth: { kubernetes: null, tokenFile: '/token' } } } }],
  ['no Slack', { config: { slack: null } }],
  ['a token in a variable', { config: { slack: { botToken: { file: null, env: 'TOKEN' } } } }],
  ['a worker and no config', { worker: { enabled: true, checks: [check] } }],
  ['as many checks as there can be', withWorker({ checks: manyChecks(maxChecks - 1), issuers: [app] })],
  [
    'two entries for a key’s name',
    withWorker({ issuers: [{ ...garage, entries: [keys, { ...keys, path: 'b' }] }] }),
  ],
])('with %s, init reads the configuration that the bot gets', async (_what, values) => {
  const { recovery: _recovery, ...configuration } = (await render(values)).configuration;
  const { recovery: _unused, ...read } = readAsInit(values);
  expect(read).toEqual(configuration);
});

test('the worker gets the paths that the bot uses', async () => {
  const paths = ['/a/', 'kv/a', 'kv/b', '/kv/kv/c', 'kv-d', 'team/e'];
  const checks = [...paths.map((path) => ({ ...check, path })), { ...check, path: 'team/f', mount: 'team' }];
  const issuers = [{ ...app, entries: paths.map((path) => ({ ...entry, path, identity: path })) }];
  const { objects, file, configuration } = await render(withWorker({ checks, issuers }, twoMounts));
  const pathsOf = (items: readonly { path: string }[]) => items.map(({ path }) => path).toSorted();
  const expected = ['a', 'b', 'kv-d', 'kv/a', 'kv/c', 'team/e'];
  expect(pathsOf(allChecks(configuration))).toEqual([...expected, 'f'].toSorted());
  expect(pathsOf(JSON.parse(file('checks.json')))).toEqual([...expected, 'f'].toSorted());
  expect(pathsOf(issuerEntriesIn(configuration, { vault: 'vault', mount: 'kv' }))).toEqual(expected);
  const job = objects.find((each) => each?.kind === 'CronJob' && each.metadata.name === 'issuer-forge');
  const { env } = job.spec.jobTemplate.spec.template.spec.containers[0];
  const settings = JSON.parse(env.find(({ name }) => name === 'ISSUER_SETTINGS').value);
  expect(pathsOf(settings.entries)).toEqual(expected);
});

test('an entry with `key` and `user` gives the worker the same settings', async () => {
  const settingsOf = async (written: object) => {
    const { objects, file } = await render(withWorker({ issuers: [{ ...app, entries: [written] }] }));
    const job = objects.find((each) => each?.kind === 'CronJob' && each.metadata.name === 'issuer-forge');
    return [job.spec, file('checks.json')];
  };
  expect(await settingsOf({ path: entry.path, key: 'password', user: 'admin' })).toEqual(
    await settingsOf(entry),
  );
});

test.each<[string, unknown, RegExp]>([
  [
    'an entry with both names for its key',
    withWorker({ issuers: [{ ...app, entries: [{ ...entry, key: 'a' }] }] }),
    /entries/,
  ],
  ['one check too many', withWorker({ checks: manyChecks(maxChecks), issuers: [app] }), /limit is 400/],
  ['an empty segment', withWorker({ checks: [{ ...check, path: 'git//gitea' }] }), /path/],
  ['a key with a space', withWorker({ checks: [{ ...check, key: 'pass word' }] }), /key/],
  ['a mount with a slash', { config: { vault: { mount: 'kv/' } } }, /mount/],
  ['a namespace in capitals', withWorker({}, { worker: { namespace: 'Worker' } }), /namespace/],
  ['a check with the wrong scheme', withWorker({ checks: [{ ...check, url: 'redis://gitea' }] }), /url/],
  ['a check with an unsupported field', withWorker({ checks: [{ ...check, idKey: 'id' }] }), /idKey/],
  ['an issuer with an unsupported field', withWorker({ issuers: [{ ...app, image: 'a' }] }), /image/],
  ['an issuer without its URL', withWorker({ issuers: [{ ...app, url: undefined }] }), /url/],
  ['an entry without its ID', withWorker({ issuers: [{ ...garage, entries: [entry] }] }), /idKey/],
  ['a key with two issuers', withWorker({ issuers: [app, { ...app, name: 'other' }] }), /key/],
  [
    'a user with two entries',
    withWorker({ issuers: [{ ...app, entries: [entry, { ...entry, path: 'b' }] }] }),
    /identity/,
  ],
  [
    'an ID in two entries',
    withWorker({
      issuers: [{ ...garage, entries: ['a', 'b'].map((path) => ({ ...keys, path, initialId: 'GK1' })) }],
    }),
    /initialId/,
  ],
  [
    'an identity in two mounts',
    withWorker({ issuers: [{ ...garage, entries: [keys, { ...keys, mount: 'team' }] }] }, twoMounts),
    /identity/,
  ],
])('both Helm and the bot refuse %s', async (_what, values, said) => {
  await expect(renderChart({ name: 'chatelaine', namespace: 'chatelaine', values })).rejects.toThrow(said);
  const loadWithoutHelm = () => load(JSON.stringify({ ...readAsInit(values), limits: undefined }));
  expect(loadWithoutHelm).toThrow(said);
});

test('resources reach every container of every Job, and keep the other defaults', async () => {
  const custom = { ...garage, type: 'custom', image: 'issuer:1', command: ['issue'] };
  const { objects } = await render({
    ...withWorker({ checks: [check], issuers: [custom], resources: { limits: { cpu: '500m' } } }),
    snapshots: {
      enabled: true,
      address: 'http://vault.security.svc:8200',
      volume: { existingClaim: 'nas' },
      resources: { limits: { cpu: 1, memory: '1Gi' } },
    },
  });
  const containers = objects
    .filter((each) => each?.kind === 'CronJob')
    .map(({ spec }) => spec.jobTemplate.spec.template.spec)
    .flatMap((pod) => [...pod.containers, ...(pod.initContainers ?? [])])
    .map(
      ({ name, resources: { requests, limits } }) => `${name} ${requests.cpu} ${limits.cpu} ${limits.memory}`,
    );
  expect(new Set(containers)).toEqual(
    new Set(['take-snapshot 25m 1 1Gi', 'worker 25m 500m 256Mi', 'issuer 25m 500m 512Mi']),
  );
});

describe('the recipes in the manual', () => {
  const read = (name: string): string => readFileSync(join(chart, '../../docs', name), 'utf8');
  const page = [
    ...[
      'recipes.md',
      'permissions.md',
      'git-host.md',
      'worker.md',
      'login-checks.md',
      'snapshots.md',
      'upgrading.md',
    ].map(read),
    read('interfaces.md').split('## Coding agents')[0],
    ...read('alerts.md')
      .split(/^(?=## )/m)
      .filter((section) => /^config:/m.test(section)),
  ].join('');
  const recipes = page.split(/^## /m).flatMap((section) =>
    [...section.matchAll(/^ *```yaml\n([\s\S]+?)^ *```/gm)].map(([, text]) => ({
      title: section.split('\n')[0],
      values: parse(text),
    })),
  );
  const laptop = 'Use the CLI on a laptop';
  const valuesOf = (name: string) => recipes.find(({ title }) => title === name)?.values;
  const base = valuesOf('Change a setting');

  /** Merges as Helm does: maps key by key, and lists whole. */
  const merge = (old, added) =>
    [old, added].every((each) => each?.constructor === Object)
      ? { ...old, ...Object.fromEntries(Object.keys(added).map((key) => [key, merge(old[key], added[key])])) }
      : added;

  /** What each recipe promises: a part of the bot's configuration, and a text in an object of some kind. */
  const effects: Record<string, [configuration: object, kind: string, text: string]> = {
    'Without Slack': [{ git: { people: { ada: ['ada'] } } }, 'NetworkPolicy', '"monitoring"'],
    'Install only alerts': [{ grants: [{ may: ['read', 'inspect'] }] }, 'Deployment', 'chatelaine:YOUR_TAG'],
    'Set up alerts': [
      { alerts: { mention: ['U0000000001', 'U0000000002'] } },
      'ConfigMap',
      'vault-2.vault-internal',
    ],
    'Change a setting': [{ alerts: { channel: 'C0000000001' } }, 'Deployment', 'checksum'],
    'Give a teammate a namespace': [
      { grants: [{ to: ['admins', 'terminal'] }, { to: ['media-team'], paths: ['media/**'] }] },
      'ConfigMap',
      'U0000000002',
    ],
    'Enable the one-time page': [{ web: { page: { port: 8081 } } }, 'Ingress', '"secrets.example.org"'],
    'Enable pull requests': [
      { git: { auth: { token: { file: '/var/run/secrets/git/token' } } } },
      'Deployment',
      '{"key":"git-token","path":"token"}',
    ],
    'Add a check': [{ worker: { checks: [{ type: 'sonarr' }] } }, 'CronJob', '"login-checks"'],
    'Enable the worker': [{ worker: { checks: [{ type: 'valkey' }] } }, 'CronJob', '"issuer-gitea"'],
    'Enable snapshots': [{ recovery: { shareHolders: ['admins'] } }, 'PersistentVolumeClaim', '"nas"'],
    'Set the time zone and the hours': [
      { alerts: { autoRotation: { from: 10 } }, slack: { quietHours: { to: 7 } } },
      'ConfigMap',
      'Europe/Berlin',
    ],
    'Upgrade the bot': [{}, 'Deployment', '"registry.example.org/chatelaine:9fceb02d'],
    Alertmanager: [{ alerts: { alertmanager: { labels: {} } }, slack: {} }, 'NetworkPolicy', '"monitoring"'],
    'Prometheus rules': [{ web: { metrics: {} } }, 'PrometheusRule', '"ChatelaineSilent"'],
  };

  test('every YAML block has a test', () => {
    expect(recipes.map(({ title }): string => title).toSorted()).toEqual(
      [...Object.keys(effects), laptop].toSorted(),
    );
  });

  test.each(Object.entries(effects))('%s', async (title, [expected, kind, text]) => {
    const { objects, configuration } = await render(merge(base, valuesOf(title)));
    expect(configuration).toMatchObject(expected);
    expect(JSON.stringify(objects.filter((each) => each?.kind === kind))).toContain(text);
  });

  test('the values for only alerts are complete', async () => {
    const { objects, configuration } = await render(valuesOf('Install only alerts'));
    expect(configuration.alerts?.channel).toBe('C0000000001');
    expect(objects.map((each) => each?.kind)).not.toContain('CronJob');
  });

  test('the values without Slack are complete, and neither init nor a rule then expects Slack', async () => {
    const values = merge(valuesOf('Without Slack'), { ...valuesOf('Prometheus rules'), replicas: 6 });
    const { objects, configuration } = await render(values);
    expect([configuration.slack, readAsInit(values).slack]).toEqual([undefined, undefined]);
    const rules = JSON.stringify(objects.find((each) => each?.kind === 'PrometheusRule'));
    expect(rules).toContain('Run `chatelaine vault status` to see');
    expect(rules).not.toContain('in Slack');
  });

  test('the recipes work together, and the CLI on a laptop keeps the bot’s settings', async () => {
    const { file, configuration } = await render(Object.keys(effects).map(valuesOf).reduce(merge));
    const local = load(JSON.stringify(merge(parse(file('chatelaine.yaml')), valuesOf(laptop))));
    expect(local).toMatchObject({
      worker: configuration.worker,
      kubernetes: { namespace: 'chatelaine', context: 'homelab' },
      vault: { knownAs: [configuration.vault.address], auth: { kubernetes: { role: 'chatelaine' } } },
    });
  });
});
