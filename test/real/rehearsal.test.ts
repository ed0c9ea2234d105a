import { beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { app, channels, people } from '../../playground/slack/seed.ts';
import { startSlack } from '../../playground/slack/stand-in.ts';
import { buildBundle } from '../support/bundle.ts';
import { sample } from '../support/sample.ts';
import { type ClusterRepository, clusterRepositories } from './cluster-repositories.ts';
import { askIn } from './follow-cards.ts';
import {
  awaitDeployment,
  awaitGreeting,
  followThePage,
  forgetChatelaine,
  hostRepository,
  installRelease,
  mergeProposal,
  personAt,
  sayIn,
  seedSonarr,
} from './rehearsal-steps.ts';
import { type ClusterWith, startCluster } from './servers/cluster.ts';
import { crdFile } from './servers/crds.ts';
import { applyFolder, type FluxFolder, isReady } from './servers/flux-folder.ts';
import type { ForgeRepository } from './servers/gitea.ts';
import { startKubelet } from './servers/kubelet.ts';
import { whyNot } from './servers/locate.ts';
import { applyCrds } from './servers/manifests.ts';
import { makeAgeKey } from './servers/sops.ts';
import { until } from './servers/until.ts';
import { startPod } from './start-pod.ts';
import { vaultCall } from './support.ts';

/*
 * The installation rehearsal: installs Chatelaine into a fresh cluster by following only docs/install.md. If
 * the page omits a step, this test fails.
 */

const missing = await whyNot('gitea');
beforeEach(({ skip }) => skip(missing !== false, String(missing)));

/** Deliberately not the default. */
const namespace = 'keys';

type HomelabCluster = ClusterWith<{ flux: true; gitea: true }>;

/** A cluster just before the installation. */
interface Homelab {
  readonly cluster: HomelabCluster;
  readonly repository: ForgeRepository;
  /** The directory that Flux starts from. */
  readonly flux: FluxFolder;
}

async function startHomelab(vault: 'dev' | 'hashicorp', kind: ClusterRepository): Promise<Homelab> {
  const cluster = await startCluster({ flux: true, gitea: true, chatelaine: false, vault });
  onTestFinished(() => cluster.stop());
  const { adminApi, folder } = cluster;
  onTestFinished(startKubelet(adminApi, ['media', namespace]));
  await forgetChatelaine(cluster);
  await seedSonarr(cluster, 'media');
  await applyCrds(adminApi, crdFile('helmreleases'));
  const key = await makeAgeKey();
  await adminApi.need('POST', '/api/v1/namespaces/flux-system/secrets', {
    metadata: { name: 'sops-age' },
    stringData: { 'age.agekey': key.identity },
  });
  const { repository, commit: begun } = await hostRepository(
    cluster,
    'home-ops',
    await kind.files(key, folder),
  );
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

const homelabs = [
  ['a folder for each app', 'dev'],
  ['a folder for each namespace', 'hashicorp'],
  ['a base for several clusters', 'dev'],
] as const;

describe.each(sample(homelabs, ([kind]) => kind === 'a folder for each app'))(
  'if the repository has %s, and Vault is %s',
  (kind, vault) => {
    test('the installation guide produces a bot that can rotate and open pull requests', async () => {
      const building = buildBundle();
      const [homelab, slack] = await Promise.all([
        startHomelab(vault, clusterRepositories[kind]),
        startSlack({ rateLimits: false }),
      ]);
      onTestFinished(() => slack.close());
      const bundle = await building;
      onTestFinished(() => bundle.remove());
      const person = await personAt(homelab, slack);
      await followThePage(person, { namespace });
      expect(await person.type('chatelaine init vault')).toContain(
        '✓ Vault is already set up for Chatelaine',
      );
      await homelab.flux.reconcile();
      await installRelease(homelab.cluster, namespace);
      await awaitDeployment(homelab.cluster, namespace);

      const of = { namespace, name: 'chatelaine' };
      const bot = await startPod({ cluster: homelab.cluster, bundle, of, slackApiUrl: slack.apiUrl });
      onTestFinished(() => bot.stop());
      await bot.ready;
      await awaitGreeting(slack);

      // The guide requires this step. Until then, the channel gets no messages.
      slack.setMember(channels.random, app.botUser, true);
      expect(await sayIn(slack, '/vault doctor')).toMatch(/🟠 This installation has \d warnings?$/mu);
      expect(await sayIn(slack, '/secret rotate media/sonarr api_key --location vault-only')).toContain(
        'Version 2 is live in media/sonarr. Restarted the workload.',
      );

      const card = await askIn(slack, bot.output).ask(
        '/secret new media/radarr api-key --category application',
      );
      const proposed = await card(/^⏳ New secret media\/radarr: ready to merge/);
      const { sharedBy }: ClusterRepository = clusterRepositories[kind];
      if (sharedBy === undefined) expect(proposed).not.toContain('also affects another cluster');
      else
        expect(proposed).toMatch(
          new RegExp(`also affects another cluster that deploys .* \\(see ${sharedBy}`),
        );
      await mergeProposal(homelab, proposed);
      expect(await card(/^(?:✅|🟠|🔴)/u)).toMatch(/^✅ media\/radarr has been created/);

      const { vault: sealed } = homelab.cluster;
      await vaultCall(sealed.address, sealed.rootToken)('POST', 'sys/seal');
      const alert = (): boolean =>
        slack
          .conversation(people.requester, channels.random)
          .some(({ fromApp, text }) => fromApp && /sealed/.test(text));
      await slack.until(alert, 'the alert that Vault is sealed', 60_000);
    });
  },
);
