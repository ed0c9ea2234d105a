/** Rotations across two real API servers, each with its own External Secrets. */

import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { Received } from '../../playground/http-stand-in.ts';
import { people } from '../../playground/slack/seed.ts';
import { ask } from '../scenarios/bot/ask.ts';
import { buildBundle } from '../support/bundle.ts';
import { addApp, addReader, type BotSite, keepReplicas, startSite, valuesOf } from './bot-world.ts';
import type { RealCluster } from './servers/cluster.ts';
import { startKubelet } from './servers/kubelet.ts';
import { type Proxy, startProxy } from './servers/record-proxy.ts';
import { until } from './servers/until.ts';
import { otherClusterLogin, sharedStore, useTwoClusters } from './two-clusters.ts';

const clusters = useTwoClusters();

const deploymentPath = (app: string): string => `/apis/apps/v1/namespaces/media/deployments/${app}`;

const isWrite = ({ method, url }: Received): boolean => method === 'PATCH' && !url.includes('dryRun');

/** The state of an app in a cluster that reads the Vault of `source`. */
async function stateOf(cluster: RealCluster, source: RealCluster, app: string) {
  const { version, inVault, inSecret } = await valuesOf({ ...cluster, vault: source.vault }, app);
  const { metadata, spec, status } = await cluster.adminApi.need('GET', deploymentPath(app));
  return {
    version,
    synced: inVault === inSecret,
    restarted: spec.template.metadata.annotations !== undefined,
    rolledOut:
      status.observedGeneration === metadata.generation &&
      [status.replicas, status.updatedReplicas, status.availableReplicas].every((count) => count === 1),
  };
}

const delivered = { version: 2, synced: true, restarted: true, rolledOut: true };

describe.each([
  { shape: 'one Vault for both clusters', isShared: true },
  { shape: 'a Vault per cluster', isShared: false },
])('$shape', ({ isShared }) => {
  const [working, stuck, cut] = ['working', 'stuck', 'cut'].map(
    (name) => `${name}-${isShared ? 'shared' : 'own'}`,
  ) as [string, string, string];
  const replicas = keepReplicas();
  const kubelets = new Map<RealCluster, () => Promise<void>>();
  let site: BotSite;
  let stagingVault: Proxy;
  /** Sees the bot's requests to both Vaults and to production's API server, before they are answered. */
  let onRequest: ((request: Received) => Promise<void> | void) | undefined;

  const inStaging = (app: string) =>
    stateOf(clusters().staging, isShared ? clusters().production : clusters().staging, app);
  const inProduction = (app: string) => stateOf(clusters().production, clusters().production, app);
  const run = (line: string) => ask(site, line, { deadlineMs: 150_000 });

  function runKubelet(cluster: RealCluster): void {
    kubelets.set(cluster, startKubelet(cluster.adminApi, ['media']));
  }

  async function createApp(app: string): Promise<void> {
    const { staging, production } = clusters();
    await addApp(production, app, { 'api-key': `first-value-of-${app}` });
    if (isShared) await addReader(staging, app, ['api-key'], sharedStore);
    else await addApp(staging, app, { 'api-key': `staging-value-of-${app}` });
    const isRunning = async (): Promise<boolean> =>
      [await inStaging(app), await inProduction(app)].every(({ synced, rolledOut }) => synced && rolledOut);
    await until(isRunning, { what: `${app} to run in both clusters`, deadlineMs: 15_000 });
  }

  function configuration(): object {
    const { staging, stagingEntry, files } = clusters();
    const auth = { kubernetes: { mount: otherClusterLogin, tokenFile: files.vaultToken } };
    const ownVault = { name: 'staging', address: stagingVault.url, knownAs: [staging.vault.address], auth };
    return {
      ...(!isShared && { vaults: [ownVault] }),
      clusters: [
        { ...stagingEntry, ...(!isShared && { vaults: ['staging'] }) },
        { name: 'production', local: true },
      ],
      // The bot retries a cluster that is cut off for as long as a sync may take.
      limits: { pauseSeconds: 0, syncSeconds: 8, rolloutSeconds: 30, settleSeconds: 0, watchSeconds: 0 },
      grants: [{ to: [people.admin], may: ['read', 'rotate', 'sync'], namespaces: ['*'], clusters: ['*'] }],
    };
  }

  beforeAll(async () => {
    const { staging, production, files } = clusters();
    for (const cluster of [staging, production]) runKubelet(cluster);
    const [bundle] = await Promise.all([buildBundle(), ...[working, stuck, cut].map(createApp)]);
    const gate = (moment: string, request: Received) =>
      moment === 'done' ? onRequest?.(request) : undefined;
    stagingVault = await startProxy({ name: 'vault-staging', to: staging.vault.address, gate });
    site = await startSite({ cluster: production, files, bundle, gate, configuration: configuration() });
    await replicas.start(site, { page: false });
    const seesStaging = async (): Promise<boolean> =>
      (await run(`/secret uses staging:media/${working}`)).state !== 'failure';
    await until(seesStaging, { what: 'the bot to load staging', deadlineMs: 5_000, pollMs: 500 });
  });
  afterEach(() => {
    onRequest = undefined;
  });
  afterAll(async () => {
    await Promise.all([
      site?.close(),
      stagingVault?.close(),
      ...[...kubelets.values()].map((stop) => stop()),
    ]);
  });

  it('rotates and verifies a secret in staging, and only then in production', async () => {
    const stagingAtProductionWrite: object[] = [];
    onRequest = async (request) => {
      if (request.server === 'kubernetes' && isWrite(request) && request.url.includes(working))
        stagingAtProductionWrite.push(await inStaging(working));
    };
    const card = await run(`/secret rotate media/${working} api-key`);
    expect(card.state, card.text).toBe('success');
    expect(card.text).toMatch(/staging[\s\S]*production/);
    expect([await inStaging(working), await inProduction(working)]).toEqual([delivered, delivered]);
    // One write syncs the ExternalSecret, and one restarts the Deployment.
    expect(stagingAtProductionWrite).toEqual([delivered, delivered]);
    const { inVault } = await valuesOf(clusters().production, working);
    expect(replicas.output() + JSON.stringify(site.slack.history)).not.toContain(inVault);
  });

  it('leaves production untouched if the rollout in staging is stuck', async () => {
    const { staging } = clusters();
    await staging.adminApi.patch('merge', deploymentPath(stuck), { spec: { progressDeadlineSeconds: 2 } });
    await kubelets.get(staging)?.();
    const card = await run(`/secret rotate media/${stuck} api-key`).finally(() => runKubelet(staging));
    expect(card.state, card.text).toBe('failure');
    expect(card.text).toContain(`staging:media/${stuck}`);
    expect(card.text).toContain('production');
    expect(await inStaging(stuck)).toMatchObject({ version: 2, synced: true, restarted: true });
    expect(await inProduction(stuck)).toEqual({
      version: isShared ? 2 : 1,
      synced: !isShared,
      restarted: false,
      rolledOut: true,
    });
  });

  it('reports a cluster that is cut off during a rotation, and /secret sync completes the work', async () => {
    const { link } = clusters();
    onRequest = (request) => {
      if (isWrite(request) && request.url === `/v1/kv/data/media/${cut}`) link.cut('refused');
    };
    const card = await run(`/secret rotate media/${cut} api-key`);
    await link.restore();
    expect(card.state, card.text).toBe('warning');
    expect(card.text).toContain('staging');
    expect(await inStaging(cut)).toMatchObject({ version: 2, synced: false, restarted: false });
    expect(await inProduction(cut)).toMatchObject({ restarted: false });

    const suggested = /\/secret sync [^`\n]*?(?=[`\n]|\.?$| to )/m.exec(card.text)?.[0];
    expect(suggested, card.text).toBeDefined();
    await until(async () => (await run(suggested ?? '')).state === 'success', {
      what: 'the sync',
      pollMs: 1_000,
    });
    expect(await inStaging(cut)).toEqual(delivered);
    // With its own Vault, production was never rotated, so it has nothing to catch up on.
    expect(await inProduction(cut)).toMatchObject(isShared ? delivered : { version: 1, synced: true });
  });
});
