import { join } from 'node:path';
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { app, channels, people } from '../../playground/slack/seed.ts';
import { type SlackStandIn, startSlack } from '../../playground/slack/stand-in.ts';
import { converse } from '../../playground/text-client.ts';
import { makeBareRepository } from '../servers/bare-repository.ts';
import { renderChart } from '../servers/chart.ts';
import { type ClusterWith, startCluster } from '../servers/cluster.ts';
import { crdFile } from '../servers/crds.ts';
import { applyFolder, type FluxFolder, isReady } from '../servers/flux-folder.ts';
import { type ForgeRepository, withToken } from '../servers/gitea.ts';
import { startKubelet } from '../servers/kubelet.ts';
import { whyNot } from '../servers/locate.ts';
import { applyCrds, applyManifests, parseManifests } from '../servers/manifests.ts';
import { makeAgeKey } from '../servers/sops.ts';
import { until } from '../servers/until.ts';
import { buildBundle } from '../support/bundle.ts';
import { type ClusterRepository, clusterRepositories } from './cluster-repositories.ts';
import { askIn, numberIn } from './follow-cards.ts';
import { personOn } from './gitea-person.ts';
import { startPod } from './start-pod.ts';
import { readInstallPage, type Stranger, sitDown } from './stranger.ts';
import { vaultCall } from './support.ts';

/*
 * The rehearsal: somebody who has never seen Chatelaine installs it by docs/install.md, and nothing else, into a cluster that
 * has never heard of it. A step that the page lacks fails here.
 */

const missing = await whyNot('gitea');
beforeEach(({ skip }) => skip(missing !== false, String(missing)));

/** Not the one that everything is written for. */
const namespace = 'keys';

type HomelabCluster = ClusterWith<{ flux: true; gitea: true }>;

/** A cluster as its owner has it on the day before. */
interface Homelab {
  readonly cluster: HomelabCluster;
  readonly repository: ForgeRepository;
  /** Where Flux begins. */
  readonly flux: FluxFolder;
}

async function startHomelab(vault: 'dev' | 'hashicorp', kind: ClusterRepository): Promise<Homelab> {
  const cluster = await startCluster({ flux: true, gitea: true, chatelaine: false, vault });
  onTestFinished(() => cluster.stop());
  const { adminApi, gitea, folder } = cluster;
  onTestFinished(startKubelet(adminApi, ['media', namespace]));
  await forgetChatelaine(cluster);
  await applyCrds(adminApi, crdFile('helmreleases'));
  const key = await makeAgeKey();
  await adminApi.need('POST', '/api/v1/namespaces/flux-system/secrets', {
    metadata: { name: 'sops-age' },
    stringData: { 'age.agekey': key.identity },
  });
  const seed = await makeBareRepository(join(folder, 'seed.git'));
  const begun = await seed.commit('main', 'Begin', await kind.files(key, folder));
  const repository = await gitea.push('home-ops', seed.folder);
  const collaborator = `repos/${repository.path}/collaborators/${gitea.bot.name}`;
  await gitea.admin.need('PUT', collaborator, { permission: 'write' });
  cluster.flux.source.serve(repository.url, repository.folder);
  const flux = await applyFolder(adminApi, {
    namespace: 'flux-system',
    name: 'flux-system',
    source: 'flux-system',
    url: repository.url,
    path: `./${kind.root}`,
  });
  await flux.applied(begun);
  const secret = '/apis/external-secrets.io/v1/namespaces/media/externalsecrets/sonarr';
  const isSynced = async (): Promise<boolean> => isReady((await adminApi.call('GET', secret)).body);
  await until(isSynced, { what: 'the app to have its secret', deadlineMs: 60_000 });
  return { cluster, repository, flux };
}

/** Vault has the mount and the logins that External Secrets needs, and none of what its setup made for the bot. */
async function forgetChatelaine({ vault }: HomelabCluster): Promise<void> {
  const asRoot = vaultCall(vault.address, vault.rootToken);
  const headers = ['Actor', 'Request'].map(
    (name) => `sys/config/auditing/request-headers/X-Chatelaine-${name}`,
  );
  for (const path of ['sys/policies/acl/chatelaine', 'auth/kubernetes/role/chatelaine', ...headers])
    expect((await asRoot('DELETE', path)).status).toBe(204);
  await asRoot('POST', 'kv/data/media/sonarr', { options: { cas: 0 }, data: { api_key: 'the-first' } });
}

function personAt({ cluster, repository }: Homelab, slack: SlackStandIn): Promise<Stranger> {
  const { folder, gitea, vault } = cluster;
  return sitDown({
    home: join(folder, 'home'),
    repository,
    gitEnv: withToken(gitea.admin.token),
    env: {
      KUBECONFIG: join(folder, 'admin.kubeconfig'),
      SLACK_API_URL: slack.apiUrl,
      SLACK_BOT_TOKEN: app.botToken,
      SLACK_APP_TOKEN: app.appToken,
      GIT_TOKEN: gitea.bot.token,
      BAO_ADDR: vault.address,
      BAO_TOKEN: vault.rootToken,
    },
  });
}

/** The steps of docs/install.md, by its own commands, until Flux has what was pushed. */
async function followThePage(person: Stranger, { flux }: Homelab): Promise<void> {
  const { commands, answers } = await readInstallPage();
  // Their own name, channel and namespace; all else is as the page shows it.
  const own = { administrators: ['robin'], alerts: channels.random, namespace };
  await person.write('answers.yaml', stringify({ ...parse(answers), ...own }));
  const written = await person.type(commands.withAnswers);
  expect(written).not.toContain('✗');
  await person.type('rm answers.yaml');
  expect(await person.type(commands.vault, 'yes\n')).toContain('✓ role chatelaine');
  expect(await person.type(commands.vault)).toContain('✓ Vault is already set up for Chatelaine');
  const asRobin = 'git -c user.name=robin -c user.email=robin@example.org';
  await person.type(
    `git add --all && ${asRobin} commit --quiet --message 'Add Chatelaine' && git push --quiet`,
  );
  await flux.reconcile();
}

/** Stands in for helm-controller, and for the registry, whose chart is the one of this repository. */
async function installRelease({ cluster: { adminApi } }: Homelab): Promise<void> {
  const find = (group: string, name: string) => async () =>
    (await adminApi.call('GET', `/apis/${group}/namespaces/${namespace}/${name}/chatelaine`)).body?.spec;
  const waiting = { what: 'Flux to apply what was pushed', deadlineMs: 60_000 };
  const { chartRef, values } = await until(find('helm.toolkit.fluxcd.io/v2', 'helmreleases'), waiting);
  expect(chartRef).toEqual({ kind: 'OCIRepository', name: 'chatelaine' });
  const { url } = await until(find('source.toolkit.fluxcd.io/v1', 'ocirepositories'), waiting);
  expect(url).toBe('oci://ghcr.io/somebody/charts/chatelaine');
  const objects = parseManifests(await renderChart({ name: 'chatelaine', namespace, values }));
  await applyManifests(adminApi, objects);
  const deployment = `/apis/apps/v1/namespaces/${namespace}/deployments/chatelaine`;
  const isAvailable = async (): Promise<boolean> =>
    (await adminApi.need('GET', deployment)).status?.availableReplicas === 2;
  await until(isAvailable, { what: 'the API server to admit its pods' });
}

describe.each([
  ['a folder for each app', 'dev'],
  ['a folder for each namespace', 'hashicorp'],
  ['a base for several clusters', 'dev'],
] as const)('where the repository has %s, and Vault is %s', (kind, vault) => {
  test('the page leads to a bot that rotates and proposes', async () => {
    const building = buildBundle();
    const [homelab, slack] = await Promise.all([
      startHomelab(vault, clusterRepositories[kind]),
      startSlack({ rateLimits: false }),
    ]);
    onTestFinished(() => slack.close());
    const bundle = await building;
    onTestFinished(() => bundle.remove());
    await followThePage(await personAt(homelab, slack), homelab);
    await installRelease(homelab);

    const of = { namespace, name: 'chatelaine' };
    const bot = await startPod({ cluster: homelab.cluster, bundle, of, slackApiUrl: slack.apiUrl });
    onTestFinished(() => bot.stop());
    await bot.ready;
    let said = '';
    const say = (text: string): Promise<boolean> => {
      said = '';
      const write = (line: string): void => void (said += `${line}\n`);
      return converse({ slack, user: people.requester, channel: channels.platform, write }, text);
    };

    // As the page says; until then that channel hears nothing.
    slack.setMember(channels.random, app.botUser, true);
    await say('/vault doctor');
    expect(said).toMatch(/🟠 This installation has \d warnings?$/mu);
    await say('/secret rotate media/sonarr api_key --location vault-only');
    expect(said).toContain('Live as v2 in media/sonarr. Restarted the workload.');

    const card = await askIn(slack, bot.output).ask(
      '/secret new media/radarr api-key --category application',
    );
    const proposed = await card(/^⏳ New secret media\/radarr: ready to merge/);
    const { sharedBy }: ClusterRepository = clusterRepositories[kind];
    if (sharedBy === undefined) expect(proposed).not.toContain('that cluster too');
    else
      expect(proposed).toMatch(new RegExp(`${sharedBy} also builds .* this change affects that cluster too`));
    const number = numberIn(proposed);
    const owner = personOn(`repos/${homelab.repository.path}`, homelab.cluster.gitea.admin);
    const merged = (): Promise<boolean> => owner.merge(number, 'squash').then(() => true);
    await until(merged, { what: 'the pull request to be merged', deadlineMs: 60_000, pollMs: 200 });
    expect(await card(/^(?:✅|🟠|🔴)/u)).toMatch(/^✅ media\/radarr is applied/);

    const { vault: sealed } = homelab.cluster;
    await vaultCall(sealed.address, sealed.rootToken)('POST', 'sys/seal');
    const alert = (): boolean =>
      slack
        .conversation(people.requester, channels.random)
        .some(({ fromApp, text }) => fromApp && /sealed/.test(text));
    await slack.until(alert, 'the alert that Vault is sealed', 60_000);
  });
});
