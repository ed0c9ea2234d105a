/** The installation rehearsal without SOPS: two layouts under Flux, three under Argo CD, and a cluster with no deployer. */

import { symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { app, channels } from '../../playground/slack/seed.ts';
import { type SlackStandIn, startSlack } from '../../playground/slack/stand-in.ts';
import { type Bundle, buildBundle } from '../support/bundle.ts';
import { sample } from '../support/sample.ts';
import { askIn } from './follow-cards.ts';
import type { NewUser } from './new-user.ts';
import {
  argoRepositories,
  fluxRepositories,
  generatedRepository,
  type MiniatureRepository,
} from './rehearsal-repositories.ts';
import {
  awaitDeployment,
  awaitGreeting,
  commitAndPush,
  followThePage,
  forgetChatelaine,
  generateManifests,
  type Hosted,
  type HostedCluster,
  hostRepository,
  installRelease,
  mergeProposal,
  personAt,
  sayIn,
  seedSonarr,
} from './rehearsal-steps.ts';
import { applicationManifest, createApplication } from './servers/argo-cd-application.ts';
import { chart, readChartFiles } from './servers/chart.ts';
import { crdFile } from './servers/crds.ts';
import { applyFolder, isReady } from './servers/flux-folder.ts';
import { startKubelet } from './servers/kubelet.ts';
import { programPath } from './servers/locate.ts';
import { applyCrds } from './servers/manifests.ts';
import { until } from './servers/until.ts';
import { startPod } from './start-pod.ts';
import { vaultCall } from './support.ts';
import { useClusterWith } from './use-cluster-with.ts';

let bundle: Bundle;
beforeAll(async () => {
  bundle = await buildBundle();
});
afterAll(() => bundle.remove());

async function openSlack(): Promise<SlackStandIn> {
  const slack = await startSlack({ rateLimits: false });
  onTestFinished(() => slack.close());
  slack.setMember(channels.random, app.botUser, true);
  return slack;
}

/** Prepares a cluster in which another layout may have been rehearsed before. */
async function prepare(cluster: HostedCluster, layout: MiniatureRepository) {
  const { adminApi, gitea } = cluster;
  const { namespace } = layout;
  await adminApi.need('POST', '/api/v1/namespaces', { metadata: { name: namespace } });
  onTestFinished(startKubelet(adminApi, [namespace, `keys-${namespace}`]));
  await forgetChatelaine(cluster);
  await seedSonarr(cluster, namespace);
  const url = `${gitea.address}/${gitea.admin.name}/${namespace}.git`;
  const { repository, commit } = await hostRepository(cluster, namespace, layout.files(url));
  await gitea.admin.need('POST', `repos/${repository.path}/branch_protections`, {
    rule_name: 'main',
    enable_push: true,
    enable_push_whitelist: true,
    push_whitelist_usernames: [gitea.admin.name],
  });
  return { cluster, repository, commit, slack: await openSlack(), botNamespace: `keys-${namespace}` };
}

type Prepared = Awaited<ReturnType<typeof prepare>>;

async function install(
  prepared: Prepared,
  { namespace, location }: MiniatureRepository,
  answers: object = {},
) {
  const { cluster, slack, botNamespace } = prepared;
  const secret = `/apis/external-secrets.io/v1/namespaces/${namespace}/externalsecrets/sonarr`;
  const isSynced = async (): Promise<boolean> => isReady((await cluster.adminApi.call('GET', secret)).body);
  await until(isSynced, { what: 'the app to have its secret', deadlineMs: 90_000 });
  const person = await personAt(prepared, slack, bundle);
  const output = await followThePage(person, { namespace: botNamespace, createSecret: true, ...answers });
  expect(output).toContain(`✓ The bot’s manifests: ${location}, applied by`);
  const history = await person.type('git log --patch');
  for (const token of [app.botToken, app.appToken, cluster.gitea.bot.token])
    expect(`${history}${output}`).not.toContain(token);
  return person;
}

/** Runs `init cluster`, and pushes its files. */
async function addCluster(person: NewUser, words: string): Promise<void> {
  await person.type(`git pull --quiet && chatelaine init cluster ${words} --yes`);
  await commitAndPush(person, 'Add a cluster');
}

/** Waits for the Secret that the printed steps copy to the bot's cluster. */
async function awaitRemoteToken({ adminApi }: HostedCluster): Promise<void> {
  const path = '/api/v1/namespaces/chatelaine-remote/secrets/chatelaine-remote-token';
  const exists = async (): Promise<boolean> => (await adminApi.call('GET', path)).status === 200;
  await until(exists, { what: 'the chart to be installed in remote mode', deadlineMs: 90_000 });
}

async function startBot({ cluster, slack, botNamespace: namespace }: Omit<Prepared, 'commit'>) {
  await awaitDeployment(cluster, namespace);
  const of = { namespace, name: 'chatelaine' };
  const bot = await startPod({ cluster, bundle, of, slackApiUrl: slack.apiUrl });
  onTestFinished(() => bot.stop());
  await bot.ready;
  await awaitGreeting(slack);
  return bot;
}

async function useBot(
  prepared: Prepared,
  { namespace, secretFolder, newAppUnit }: MiniatureRepository,
): Promise<void> {
  const { cluster, slack, repository } = prepared;
  const bot = await startBot(prepared);
  const doctor = await sayIn(slack, '/vault doctor');
  expect(doctor).toContain('✅ No problems found in this installation');
  expect(doctor).not.toMatch(/🟠|🔴/u);
  // A cluster that runs only one deployer never reads about the other.
  expect(doctor).not.toContain('flux' in cluster ? 'Argo CD' : 'Flux');
  expect(await sayIn(slack, `/secret rotate ${namespace}/sonarr api_key --location vault-only`)).toContain(
    `Version 2 is live in ${namespace}/sonarr. Restarted the workload.`,
  );
  const card = await askIn(slack, bot.output).ask(
    `/secret new ${namespace}/radarr api-key --category application`,
  );
  await mergeProposal(prepared, await card(/ready to merge|^🔴/u));
  expect(await card(/^(?:✅|🟠|🔴)/u)).toMatch(new RegExp(`^✅ ${namespace}/radarr has been created`));
  const files = await cluster.gitea.admin.need('GET', `repos/${repository.path}/contents/${secretFolder}`);
  expect(files.map(({ name }) => name)).toContainEqual(expect.stringMatching(/externalsecret\.yaml$/));
  const { items } = await cluster.adminApi.need('GET', `/api/v1/namespaces/${namespace}/secrets`);
  const { data } = items.find(({ metadata }) => metadata.name.startsWith('radarr'));
  const stored = await vaultCall(cluster.vault.address, cluster.vault.rootToken)(
    'GET',
    `kv/data/${namespace}/radarr`,
  );
  expect(Object.values<string>(data).map(atob)).toEqual([stored.body.data.data['api-key']]);
  if (newAppUnit === undefined) return;
  const newApp = await askIn(slack, bot.output).ask(`/secret new ${namespace}/lidarr api-key`);
  await mergeProposal(prepared, await newApp(/ready to merge|^🔴/u));
  expect(await newApp(/^(?:✅|🟠|🔴)/u)).toMatch(new RegExp(`^✅ ${namespace}/lidarr has been created`));
  const { status } = await cluster.adminApi.need('GET', newAppUnit);
  expect(JSON.stringify(status.resources ?? status.inventory)).toContain('ExternalSecret');
}

/** Hosts the chart as a Git repository, and returns the answers that select it. */
async function hostChart(cluster: HostedCluster) {
  const { repository, commit } = await hostRepository(cluster, 'chatelaine', await readChartFiles());
  return { chart: repository.url, image: 'registry.example.org/chatelaine:test', chartRevision: commit };
}

describe('Flux without SOPS', () => {
  const cluster = useClusterWith({ flux: true, gitea: true, chatelaine: false, vault: 'hashicorp' });
  beforeAll(() => applyCrds(cluster().adminApi, crdFile('helmreleases')));

  const layouts = sample(Object.entries(fluxRepositories), ([, { root }]) => root === 'clusters/production');
  test.each(layouts)('%s', async (_name, layout) => {
    const prepared = await prepare(cluster(), layout);
    const { url, folder } = prepared.repository;
    const { adminApi, flux } = cluster();
    flux.source.serve(url, folder);
    const own = { namespace: 'flux-system', name: `${layout.namespace}-root`, source: layout.namespace };
    const root = await applyFolder(adminApi, { ...own, url, path: `./${layout.root}` });
    await root.applied(prepared.commit);
    const person = await install(prepared, layout);
    await root.reconcile();
    await installRelease(cluster(), prepared.botNamespace);
    await useBot(prepared, layout);
    if (layout.root !== 'clusters/production') return;
    // This cluster also stands in for the remote one.
    await addCluster(person, `staging --directory ${layout.root}`);
    await root.reconcile();
    await installRelease(cluster(), 'chatelaine-remote', 'chatelaine-remote');
    await awaitRemoteToken(cluster());
  });
});

describe('Argo CD', () => {
  const cluster = useClusterWith({
    argoCd: 'with-application-sets',
    gitea: true,
    chatelaine: false,
    vault: 'hashicorp',
  });
  let fromGit: Awaited<ReturnType<typeof hostChart>>;
  beforeAll(async () => {
    fromGit = await hostChart(cluster());
    await cluster().argoCd.addRepository(fromGit.chart, cluster().gitea.admin);
  });

  const layouts = sample(Object.entries(argoRepositories), ([, { newAppUnit }]) => newAppUnit !== undefined);
  test.each(layouts)('%s', async (_name, layout) => {
    const prepared = await prepare(cluster(), layout);
    const { url } = prepared.repository;
    const { adminApi, argoCd, gitea } = cluster();
    await argoCd.addRepository(url, gitea.admin);
    const wanted = { name: `${layout.namespace}-root`, url, path: layout.root, destination: 'argocd' };
    const root = await createApplication(adminApi, wanted);
    // The next layout's Application has the same name, and takes over the chart's cluster-scoped objects.
    onTestFinished(async () => {
      await adminApi.call('DELETE', root.path);
      await adminApi.call('DELETE', `${dirname(root.path)}/chatelaine`);
    });
    await root.applied(prepared.commit);
    await install(prepared, layout, fromGit);
    await root.refresh();
    await useBot(prepared, layout);
    const { status } = await adminApi.need('GET', `${dirname(root.path)}/chatelaine`);
    expect(status.sync).toMatchObject({ status: 'Synced', revision: fromGit.chartRevision });
  });

  test('an ApplicationSet with a directory generator picks up the bot and a remote cluster', async () => {
    const prepared = await prepare(cluster(), generatedRepository);
    const { url } = prepared.repository;
    const { adminApi, argoCd, gitea } = cluster();
    await argoCd.addRepository(url, gitea.admin);
    const sets = '/apis/argoproj.io/v1alpha1/namespaces/argocd/applicationsets';
    const destination = generatedRepository.namespace;
    const { spec } = applicationManifest({ name: '', url, path: '{{path}}', destination });
    await adminApi.need('POST', sets, {
      apiVersion: 'argoproj.io/v1alpha1',
      kind: 'ApplicationSet',
      metadata: { name: 'apps' },
      spec: {
        generators: [{ git: { repoURL: url, revision: 'HEAD', directories: [{ path: 'apps/*' }] } }],
        template: { metadata: { name: '{{path.basename}}' }, spec },
      },
    });
    const person = await install(prepared, generatedRepository, fromGit);
    // Argo CD knows its own cluster as in-cluster, which stands in for the remote one here.
    await addCluster(person, 'in-cluster');
    const annotations = { 'argocd.argoproj.io/application-set-refresh': 'true' };
    await adminApi.patch('merge', `${sets}/apps`, { metadata: { annotations } });
    await awaitDeployment(cluster(), prepared.botNamespace);
    await awaitRemoteToken(cluster());
  });
});

describe('without a deployer, and without Kubernetes auth for the bot', () => {
  const cluster = useClusterWith({ gitea: true, chatelaine: false });

  test('the commands that init prints lead to a bot that can log in to Vault', async () => {
    const { adminApi, folder, url, ca, tokenOf } = cluster();
    onTestFinished(startKubelet(adminApi, ['keys']));
    const slack = await openSlack();
    const { repository } = await hostRepository(cluster(), 'plain', { 'README.md': 'A cluster.\n' });
    const hosted: Hosted = { cluster: cluster(), repository };
    const person = await personAt(hosted, slack, bundle);
    for (const name of ['helm', 'kubectl', 'bao'])
      await symlink(await programPath(name), join(person.clone, '../bin', name));
    const typeShown = (output: string, start: string, fill = (line: string) => line): Promise<string> =>
      person.type(
        fill(new RegExp(`${start}[^\`\n]*`).exec(output)?.[0] ?? expect.fail(`no ${start} in:\n${output}`)),
      );
    const fromGit = await hostChart(cluster());
    const answers = { namespace: 'keys', createSecret: true, ...fromGit };

    const first = await generateManifests(person, { ...answers, pullRequests: false });
    await typeShown(first, 'git clone');
    expect(await person.type('cd ../chatelaine-chart && git rev-parse HEAD')).toContain(
      fromGit.chartRevision,
    );
    await typeShown(first, 'helm install');

    // With no running pod, a second run shows how to deploy the existing values. It also adds the Git token.
    await person.type('helm uninstall chatelaine --namespace keys');
    const second = await generateManifests(person, answers);
    const { data } = await adminApi.need('GET', '/api/v1/namespaces/keys/secrets/chatelaine-tokens');
    expect([data['bot-token'], data['git-token']].map(atob)).toEqual([
      app.botToken,
      cluster().gitea.bot.token,
    ]);
    await typeShown(second, 'helm upgrade', (line) => line.replace('CHART', chart));
    await typeShown(second, 'kubectl delete secret');
    expect(await generateManifests(person, answers)).toContain('✓ Created the Secret keys/chatelaine-tokens');

    await person.type('bao auth disable kubernetes');
    const incomplete = await person.type('chatelaine init vault', 'yes\n').then(() => '', String);
    expect(incomplete).toMatch(/ended with 1[^]*✓ Kubernetes auth at kubernetes\//);
    await writeFile(join(folder, 'ca.crt'), ca);
    await writeFile(join(folder, 'reviewer'), await tokenOf({ namespace: 'security', name: 'vault' }));
    await typeShown(incomplete.slice(incomplete.indexOf('can’t log in yet')), 'bao write', (line) =>
      line
        .replace('API_SERVER_URL', url)
        .replace('CA_FILE', join(folder, 'ca.crt'))
        .replace('TOKEN_FILE', join(folder, 'reviewer')),
    );
    expect(await person.type('chatelaine init vault')).toContain('✓ Vault is already set up for Chatelaine');

    await startBot({ ...hosted, slack, botNamespace: 'keys' });
    const login = {
      role: 'chatelaine',
      jwt: await tokenOf({ namespace: 'keys', name: 'chatelaine' }, 'vault'),
    };
    expect(
      (await vaultCall(cluster().vault.address, '')('POST', 'auth/kubernetes/login', login)).status,
    ).toBe(200);
  });

  test('init prefers the active Vault Service, once that leads to a pod', async () => {
    const { adminApi } = cluster();
    const { repository } = await hostRepository(cluster(), 'active', { 'README.md': 'A cluster.\n' });
    const person = await personAt({ cluster: cluster(), repository }, await openSlack(), bundle);
    // No operator has this controller class, so nothing connects to the URL.
    const vault = { server: 'http://safe.security.svc:8200', path: 'kv' };
    await adminApi.need('POST', '/apis/external-secrets.io/v1/clustersecretstores', {
      apiVersion: 'external-secrets.io/v1',
      kind: 'ClusterSecretStore',
      metadata: { name: 'safe' },
      spec: { controller: 'none', provider: { vault } },
    });
    const endpoints = '/api/v1/namespaces/security/endpoints';
    await adminApi.need('POST', endpoints, { metadata: { name: 'safe-active' } });
    const run = (namespace: string) =>
      generateManifests(person, { store: 'safe', namespace, createSecret: true }).then(() =>
        person.type('cat chatelaine-values.yaml'),
      );
    expect(await run('first')).not.toContain('safe-active');
    await person.type('rm chatelaine-values.yaml');
    await adminApi.patch('merge', `${endpoints}/safe-active`, {
      subsets: [{ addresses: [{ ip: '192.0.2.1' }], ports: [{ port: 8200 }] }],
    });
    expect(await run('second')).toContain('address: http://safe-active.security.svc:8200');
  });
});
