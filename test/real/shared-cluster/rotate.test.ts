import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { signing, signingKeys } from '../../../playground/configuration.ts';
import { app, channels, people } from '../../../playground/slack/seed.ts';
import { type SlackStandIn, startSlack } from '../../../playground/slack/stand-in.ts';
import { converse } from '../../../playground/text-client.ts';
import { buildBundle } from '../../support/bundle.ts';
import { type BotProcess, startBotProcess } from '../../support/start-bot.ts';
import { externalSecret } from '../kubernetes-world.ts';
import type { Api } from '../servers/api.ts';
import { bot } from '../servers/cluster.ts';
import { startKubelet } from '../servers/kubelet.ts';
import { until } from '../servers/until.ts';
import { policyInForce, vaultAsBot, vaultCall, writeBotFiles } from '../support.ts';
import { useSharedCluster } from './cluster.ts';

const secretPath = '/api/v1/namespaces/media/secrets/from-vault-jellyfin';
const before = 'the-value-before-rotation';

const cluster = useSharedCluster(async ({ adminApi, vault }) => {
  const asRoot = vaultCall(vault.address, vault.rootToken);
  await asRoot('POST', 'kv/data/jellyfin', {
    options: { cas: 0 },
    data: { 'api-key': before, other: 'stays' },
  });
  await adminApi.need('POST', '/api/v1/namespaces', {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name: 'media' },
  });
  await adminApi.need(
    'POST',
    '/apis/external-secrets.io/v1/namespaces/media/externalsecrets',
    externalSecret('jellyfin'),
  );
  const labels = { app: 'jellyfin' };
  const env = [
    { name: 'API_KEY', valueFrom: { secretKeyRef: { name: 'from-vault-jellyfin', key: 'api-key' } } },
  ];
  await adminApi.need('POST', '/apis/apps/v1/namespaces/media/deployments', {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'jellyfin' },
    spec: {
      replicas: 2,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [{ name: 'app', image: 'jellyfin:1', env }] } },
    },
  });
});

async function secretValue(api: Api): Promise<string> {
  const { data } = await api.need('GET', secretPath);
  return Buffer.from(data['api-key'], 'base64').toString();
}

describe('the whole bot on real servers', () => {
  let slack: SlackStandIn;
  let process: BotProcess;
  let kubelet: ReturnType<typeof startKubelet>;
  let said = '';
  const say = (text: string, user: string = people.admin): Promise<boolean> => {
    said = '';
    return converse(
      { slack, user, channel: channels.platform, write: (line) => (said += `${line}\n`) },
      text,
    );
  };

  beforeAll(async () => {
    const { adminApi, url, vault } = cluster();
    kubelet = startKubelet(adminApi, ['media']);
    slack = await startSlack();
    const files = await writeBotFiles(cluster());
    await policyInForce(await cluster().apiOf(bot));
    await until(async () => (await secretValue(adminApi)) === before, { what: 'the first sync' });
    const { program, env } = await buildBundle();
    process = await startBotProcess({
      program,
      env: { ...env, SLACK_BOT_TOKEN: app.botToken, SLACK_APP_TOKEN: app.appToken, ...signingKeys },
      configuration: {
        slack: {
          botToken: { env: 'SLACK_BOT_TOKEN' },
          appToken: { env: 'SLACK_APP_TOKEN' },
          apiUrl: slack.apiUrl,
        },
        vault: {
          address: vault.address,
          auth: { kubernetes: { role: 'chatelaine', tokenFile: files.vaultToken } },
        },
        kubernetes: { server: url, tokenFile: files.kubernetesToken, caFile: files.ca },
        grants: [
          { to: [people.admin], may: ['read', 'rotate', 'sync', 'policy'], namespaces: ['*'] },
          { to: [people.viewer], may: ['read'], namespaces: ['*'] },
        ],
        signing,
        limits: { pauseSeconds: 0, settleSeconds: 0, watchSeconds: 0 },
        log: { level: 'trace' },
      },
    });
    await process.ready;
  });
  afterAll(async () => {
    await process?.stop();
    await slack?.close();
    await kubelet?.();
  });

  it('asks once where else a key is stored', async () => {
    expect(await say('/secret rotate media/jellyfin api-key')).toBe(true);
    expect(said).toContain('Before rotating api-key in media/jellyfin: which of these is true?');
    expect(await secretValue(cluster().adminApi)).toBe(before);
  });

  it('rotates, verifies, and restarts workloads that read the value from their environment', async () => {
    const ok = await say('/secret rotate media/jellyfin api-key --location vault-only --reason "first test"');
    expect(said).toContain(
      'Rotated api-key in media/jellyfin\n  Version 2 is live in media/jellyfin. Restarted the workload.',
    );
    expect(ok).toBe(true);
    const value = await secretValue(cluster().adminApi);
    expect(value).toMatch(/^[A-Za-z0-9]{32}$/);
    expect(said + process.output() + JSON.stringify(slack.history)).not.toContain(value);
    const { body } = await vaultCall(cluster().vault.address, cluster().vault.rootToken)(
      'GET',
      'kv/data/jellyfin',
    );
    expect(body.data.data).toEqual({ 'api-key': value, other: 'stays' });
    const { body: metadata } = await vaultCall(cluster().vault.address, cluster().vault.rootToken)(
      'GET',
      'kv/metadata/jellyfin',
    );
    expect(metadata.data.custom_metadata).toMatchObject({
      'chatelaine-locations': 'api-key=vault-only',
      'chatelaine-proven': 'v2',
    });
  });

  it('answers every other command', async () => {
    for (const [text, expected] of [
      ['/secret list', 'The only secret is Ready'],
      ['/secret status media/jellyfin', 'media/jellyfin: every app has the newest version'],
      ['/secret uses jellyfin', 'A rotation would restart Deployment media/jellyfin'],
      ['/secret sync jellyfin', 'media/jellyfin is up to date'],
      ['/vault status', 'Vault is up'],
    ] as const) {
      expect(await say(text), `${text}: ${said}`).toBe(true);
      expect(said).toContain(expected);
    }
  });

  it('refuses a user without permission, and changes nothing', async () => {
    const value = await secretValue(cluster().adminApi);
    expect(await say('/secret rotate media/jellyfin api-key', people.viewer)).toBe(false);
    expect(said).toContain('You don’t have permission to rotate secrets');
    expect(await secretValue(cluster().adminApi)).toBe(value);
  });

  it('can’t read the value from Vault or the Secret, directly or indirectly', async () => {
    const asBot = await vaultAsBot(cluster());
    expect((await asBot('GET', 'kv/data/jellyfin')).status).toBe(403);
    const api = await cluster().apiOf(bot);
    expect((await api.call('GET', secretPath)).status).toBe(403);
    const handed = await api.patch(
      'merge',
      '/apis/external-secrets.io/v1/namespaces/media/externalsecrets/jellyfin',
      {
        spec: { target: { template: { metadata: { annotations: { leak: 'x' } } } } },
      },
    );
    expect(handed.status).toBe(422);
  });
});
