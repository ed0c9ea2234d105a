import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { signing, signingKeys } from '../../../playground/configuration.ts';
import { app, channels, people } from '../../../playground/slack/seed.ts';
import { type SlackStandIn, startSlack } from '../../../playground/slack/stand-in.ts';
import { converse } from '../../../playground/text-client.ts';
import { writeCommand } from '../../../src/changes/entry/command.ts';
import { renderShellCommand } from '../../../src/core/cards/shell-command.ts';
import { KeyName, VaultPath } from '../../../src/core/names/names.ts';
import { exemptPermit } from '../../../src/core/permit.ts';
import { runAnyway } from '../../scenarios/bot/ask.ts';
import { buildBundle } from '../../support/bundle.ts';
import { type BotProcess, startBotProcess } from '../../support/start-bot.ts';
import { bringByHand } from '../bring-value.ts';
import { lineContextOf } from '../copy-secret.ts';
import { externalSecret } from '../kubernetes-world.ts';
import { bot } from '../servers/cluster.ts';
import { until } from '../servers/until.ts';
import { policyInForce, vaultCall, writeBotFiles } from '../support.ts';
import { useSharedCluster } from './cluster.ts';

const before = 'the-value-before-rotation';
const generated = expect.stringMatching(/^[A-Za-z0-9]{32}$/);

const cluster = useSharedCluster(async ({ adminApi, vault }) => {
  await vaultCall(vault.address, vault.rootToken)('POST', 'kv/data/wiki', {
    options: { cas: 0 },
    data: {
      smtp: { user: 'mailer', password: before, port: 587 },
      signing: { key: 'nested' },
      'signing.key': before,
      json: '{"token":"inside-a-string"}',
    },
  });
  await adminApi.need('POST', '/api/v1/namespaces', {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name: 'media' },
  });
  const properties = { USER: 'smtp.user', PASSWORD: 'smtp.password', KEY: 'signing.key' };
  const spec = {
    secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
    target: { name: 'from-vault-wiki' },
    data: Object.entries(properties).map(([secretKey, property]) => ({
      secretKey,
      remoteRef: { key: 'wiki', property },
    })),
    dataFrom: [{ extract: { key: 'wiki', property: 'json' } }],
  };
  await adminApi.need('POST', '/apis/external-secrets.io/v1/namespaces/media/externalsecrets', {
    ...externalSecret('wiki'),
    spec,
  });
});

async function inSecret(): Promise<Record<string, string>> {
  const { data } = await cluster().adminApi.need('GET', '/api/v1/namespaces/media/secrets/from-vault-wiki');
  return Object.fromEntries(
    Object.entries<string>(data).map(([key, value]) => [key, Buffer.from(value, 'base64').toString()]),
  );
}

async function inVault(): Promise<Record<string, unknown>> {
  const { address, rootToken } = cluster().vault;
  return (await vaultCall(address, rootToken)('GET', 'kv/data/wiki')).body.data.data;
}

describe('nested keys on real servers', () => {
  let slack: SlackStandIn;
  let botProcess: BotProcess;

  async function say(text: string): Promise<string> {
    const lines: string[] = [];
    await converse(
      { slack, user: people.admin, channel: channels.platform, write: (line) => lines.push(line) },
      text,
    );
    return lines.join('\n');
  }

  beforeAll(async () => {
    const { url, vault } = cluster();
    slack = await startSlack();
    const files = await writeBotFiles(cluster());
    await policyInForce(await cluster().apiOf(bot));
    await until(async () => (await inSecret())['PASSWORD'] === before, { what: 'the first sync' });
    const { program, env } = await buildBundle();
    botProcess = await startBotProcess({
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
        grants: [{ to: [people.admin], may: ['read', 'rotate', 'policy'], namespaces: ['*'] }],
        signing,
        limits: { pauseSeconds: 0, settleSeconds: 0, watchSeconds: 0 },
      },
    });
    await botProcess.ready;
  });
  afterAll(async () => {
    await botProcess?.stop();
    await slack?.close();
  });

  it('rotates one key of an object, and leaves the others as they are', async () => {
    await say('/secret rotate media/wiki smtp.password --location vault-only');
    const secret = await inSecret();
    expect(secret).toEqual({ USER: 'mailer', PASSWORD: generated, KEY: before, token: 'inside-a-string' });
    const data = await inVault();
    expect(data['smtp']).toEqual({ user: 'mailer', password: secret['PASSWORD'], port: 587 });
    expect(Object.keys(data)).not.toContain('smtp.password');
  });

  it('rotates the top-level key if a nested one has the same name, because External Secrets reads that one', async () => {
    // The name looks like that of a private key.
    await runAnyway({ slack }, '/secret rotate media/wiki signing.key --location vault-only --confirm');
    const { KEY: key } = await inSecret();
    expect(key).toEqual(generated);
    expect(await inVault()).toMatchObject({ signing: { key: 'nested' }, 'signing.key': key });
  });

  it('keeps a pinned version that the next write would push past max_versions', async () => {
    const { adminApi, vault } = cluster();
    const asRoot = vaultCall(vault.address, vault.rootToken);
    const oldest = async () =>
      Object.keys((await asRoot('GET', 'kv/metadata/archive')).body.data.versions)[0];
    await asRoot('POST', 'kv/config', { max_versions: 0 });
    for (let cas = 0; cas < 11; cas += 1)
      await asRoot('POST', 'kv/data/archive', { options: { cas }, data: { token: before, old: before } });
    expect(await oldest()).toBe('2');
    const data = [
      { secretKey: 'token', remoteRef: { key: 'archive', property: 'token' } },
      { secretKey: 'old', remoteRef: { key: 'archive', property: 'old', version: '2' } },
    ];
    await adminApi.need('POST', '/apis/external-secrets.io/v1/namespaces/media/externalsecrets', {
      ...externalSecret('archive'),
      spec: { secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' }, data },
    });
    await until(async () => (await say('/secret list media')).includes('media/archive'), {
      what: 'the cache',
    });
    const rotate = '/secret rotate media/archive token --location vault-only';
    const refusal = await say(rotate);
    expect(refusal).toContain('discard v2 of kv/archive');
    expect(refusal).toContain('-max-versions=500 kv/archive');
    expect(await oldest()).toBe('2');

    await asRoot('POST', 'kv/metadata/archive', { max_versions: 500 });
    await say(rotate);
    expect((await asRoot('GET', 'kv/data/archive')).body.data.data.token).toEqual(generated);
    expect(await oldest()).toBe('2');
  });

  it('shows a line that changes only the nested key', async () => {
    const { address, rootToken } = cluster().vault;
    const { body } = await vaultCall(address, rootToken)('GET', 'kv/metadata/wiki');
    const keys = [{ name: KeyName.parse('smtp.password'), isNested: true }];
    const writes = [{ path: VaultPath.parse('wiki'), after: body.data.current_version, keys }];
    const line = renderShellCommand(
      await writeCommand(lineContextOf(cluster()), { writes }, exemptPermit('repair')),
    );
    const password = '"typed" $with \\ signs';
    await bringByHand(cluster(), line, [password]);
    expect((await inVault())['smtp']).toEqual({ user: 'mailer', password, port: 587 });
  });

  it.each([
    ['smtp', 'is an object'],
    ['json', 'reads fields inside'],
  ])('refuses to replace %s with a string', async (key, reason) => {
    const data = await inVault();
    expect(await say(`/secret rotate media/wiki ${key} --location vault-only`)).toContain(reason);
    expect(await inVault()).toEqual(data);
  });
});
