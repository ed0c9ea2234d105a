import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parse, parseAllDocuments, stringify } from 'yaml';
import { readConfiguration } from '../../../../../src/setup/config/load.ts';
import { openLaptop } from '../run-init.ts';

/** `init cluster` contacts no server, so it needs no running mocks. */
const noServers = { gitHost: { repository: 'home/ops' }, slack: {}, kubernetes: { kubeconfig: () => '' } };

const sample = (name) =>
  readFileSync(join(import.meta.dirname, '../../../../../manifests/flux/app', name), 'utf8');

const flux = {
  'apps/chatelaine/helmrelease.yaml': sample('helmrelease.yaml'),
  'apps/chatelaine/ocirepository.yaml': sample('ocirepository.yaml'),
  'apps/chatelaine/gitrepository.yaml': sample('gitrepository.yaml'),
  'clusters/staging/kustomization.yaml': 'resources:\n  - ./apps.yaml\n',
};

const source = { repoURL: 'registry.example.org/charts', chart: 'chatelaine', targetRevision: '1.2.3' };
const clusters = [{ name: 'hub', local: true }];
const argo = {
  'apps/bot.yaml': stringify({
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'Application',
    metadata: { name: 'chatelaine', namespace: 'argocd' },
    spec: {
      project: 'platform',
      destination: { namespace: 'tools' },
      source: { ...source, helm: { valuesObject: { config: { clusters } } } },
    },
  }),
};

async function open(files) {
  const laptop = await openLaptop(noServers, { files });
  onTestFinished(() => laptop.remove());
  return { ...laptop, run: (...words) => laptop.init({}, { words: ['cluster', ...words, '--yes'] }) };
}

test('writes a HelmRelease with the bot’s chart into the cluster’s directory, once', async () => {
  const laptop = await open(flux);
  const { code, text } = await laptop.run('staging', '--server', 'https://staging.example.org');
  expect(code, text).toBe(0);
  const files = await laptop.files();
  const documents = parseAllDocuments(files.get('clusters/staging/chatelaine-remote.yaml'));
  const [namespace, chart, release] = documents.map((each) => each.toJS());
  expect(namespace.metadata.name).toBe('chatelaine-remote');
  expect(chart.spec).toEqual(parse(sample(`${chart.kind.toLowerCase()}.yaml`)).spec);
  expect(release.spec.chartRef ?? release.spec.chart.spec.sourceRef).toEqual({
    kind: chart.kind,
    name: chart.metadata.name,
  });
  expect(release.spec.values).toEqual({ remoteCluster: { enabled: true } });
  expect(files.get('clusters/staging/kustomization.yaml')).toContain('chatelaine-remote.yaml');

  const printed = /^ {5}clusters:\n(?: {7}.*\n)+/m.exec(text)[0].replaceAll(/^ {5}/gm, '');
  const { configuration } = readConfiguration(
    `vault: { address: 'http://vault', auth: { kubernetes: {} } }\n${printed}`,
    'printed',
  );
  expect(configuration.clusters).toMatchObject([
    { name: 'staging', server: 'https://staging.example.org' },
    { local: true },
  ]);

  expect((await laptop.run('staging')).text).toContain('All files are up to date');
  expect(await laptop.files()).toEqual(files);
});

test('updates the chart’s version in its own file, but keeps an edited one and stops at an invalid one', async () => {
  const laptop = await open(argo);
  const path = 'apps/chatelaine-remote-staging.yaml';
  const read = async () => (await laptop.files()).get(path);
  await laptop.run('staging');
  await laptop.write('apps/bot.yaml', argo['apps/bot.yaml'].replace('1.2.3', '1.3.0'));
  await laptop.run('staging');
  const written = await read();
  expect(written).toContain('1.3.0');

  for (const edited of [written.replace('project: platform', 'project: edge'), `# Reviewed.\n${written}`]) {
    await laptop.write(path, edited);
    expect(await laptop.run('staging')).toMatchObject({
      code: 0,
      text: expect.stringContaining(`Keeping ${path}`),
    });
    expect(await read()).toBe(edited);
  }

  await laptop.write(path, `${written}kind: Application\n`);
  expect((await laptop.run('staging')).text).toMatch(/remote-staging.yaml.*invalid on line \d+/);
});

test('uses the namespace that the directory’s kustomization sets', async () => {
  const laptop = await open({ ...flux, 'tools/kustomization.yaml': 'namespace: tools\nresources: []\n' });
  const { text } = await laptop.run('staging', '--directory', './tools/');
  expect((await laptop.files()).get('tools/chatelaine-remote.yaml')).not.toContain('kind: Namespace');
  expect(text).toContain('get secret chatelaine-remote-token -n tools ');
});

test('writes an Application for each cluster, and doesn’t mistake one for the bot', async () => {
  const laptop = await open(argo);
  await laptop.run('staging');
  const { text } = await laptop.run('edge');
  expect(text).toContain('Found the bot in apps/bot.yaml');
  expect(text).toContain('| kubectl --context hub apply --server-side -n tools -f -');
  expect(text).not.toContain('local: true');
  expect(parse((await laptop.files()).get('apps/chatelaine-remote-edge.yaml')).spec).toEqual({
    project: 'platform',
    destination: { name: 'edge', namespace: 'chatelaine-remote' },
    syncPolicy: { syncOptions: ['CreateNamespace=true'] },
    source: {
      ...source,
      helm: { releaseName: 'chatelaine-remote', valuesObject: { remoteCluster: { enabled: true } } },
    },
  });
});

test('prints a Helm command if no deployer installs the bot', async () => {
  const laptop = await open({});
  const { code, text } = await laptop.run('staging');
  expect(code).toBe(0);
  expect(text).toContain('--kube-context staging');
  expect((await laptop.files()).size).toBe(0);
});

test.for<[string[], string, object]>([
  [[], 'invalid arguments for init cluster', flux],
  [['Staging'], 'invalid arguments for init cluster', flux],
  [['staging', '--server', 'http://staging.example.org'], 'invalid arguments for init cluster', flux],
  [['staging', '--context', 'staging'], 'invalid arguments for init cluster', flux],
  [['staging', '--directory', '../outside'], '--directory is not valid', flux],
  [['edge'], 'which directory belongs to the cluster', flux],
  [['staging'], 'invalid on line 2', { 'apps/bot.yaml': `metadata:\n\ta: b\n${argo['apps/bot.yaml']}` }],
  [['hub'], 'the bot already runs in cluster hub', argo],
])('refuses %j, and writes nothing', async ([words, expected, files]) => {
  const laptop = await open(files);
  const { code, text } = await laptop.run(...words);
  expect(code).not.toBe(0);
  expect(text).toContain(expected);
  expect(Object.fromEntries(await laptop.files())).toEqual(files);
});
