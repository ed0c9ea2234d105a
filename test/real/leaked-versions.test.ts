import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { channels, people } from '../../playground/slack/seed.ts';
import { converse } from '../../playground/text-client.ts';
import { bot } from '../servers/cluster.ts';
import { until } from '../servers/until.ts';
import { buildBundle } from '../support/bundle.ts';
import { type BotSite, keepReplicas, startSite } from './bot-world.ts';
import { idleDeploymentOf } from './cluster-repositories.ts';
import { policyInForce, useCluster, vaultCall, writeBotFiles } from './support.ts';

const cluster = useCluster(async ({ adminApi }) => {
  await adminApi.need('POST', '/api/v1/namespaces', {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name: 'shop' },
  });
});

const externalSecrets = '/apis/external-secrets.io/v1/namespaces/shop/externalsecrets';

const asRoot: ReturnType<typeof vaultCall> = (...request) =>
  vaultCall(cluster().vault.address, cluster().vault.rootToken)(...request);

async function put(name: string, cas: number, data: object): Promise<void> {
  expect((await asRoot('POST', `kv/data/shop/${name}`, { options: { cas }, data })).status).toBe(200);
}

async function setMetadata(name: string, more: object = {}): Promise<void> {
  const body = { custom_metadata: { 'chatelaine-locations': 'token=vault-only' }, ...more };
  expect((await asRoot('POST', `kv/metadata/shop/${name}`, body)).status).toBe(204);
}

async function addReader(name: string, reads: object): Promise<void> {
  const { adminApi } = cluster();
  await adminApi.need('POST', externalSecrets, {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name },
    spec: { refreshInterval: '1h', secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' }, ...reads },
  });
  await adminApi.need('POST', '/apis/apps/v1/namespaces/shop/deployments', idleDeploymentOf(name));
  const isSynced = async (): Promise<boolean> =>
    Boolean((await adminApi.need('GET', `${externalSecrets}/${name}`)).status?.refreshTime);
  await until(isSynced, { what: `the first sync of ${name}` });
}

const byName = (name: string, property: string): object => ({
  data: [{ secretKey: 'value', remoteRef: { key: `shop/${name}`, property } }],
});

/** Whether Vault still serves each of the first `count` versions. */
function readable(name: string, count: number): Promise<readonly boolean[]> {
  const isReadable = async (version: number): Promise<boolean> =>
    (await asRoot('GET', `kv/data/shop/${name}?version=${version}`)).status === 200;
  return Promise.all(Array.from({ length: count }, (_, index) => isReadable(index + 1)));
}

describe('secret leaked on real servers', () => {
  let site: BotSite;

  async function say(text: string): Promise<string> {
    const lines: string[] = [];
    const write = (line: string): void => void lines.push(line);
    await converse({ slack: site.slack, user: people.admin, channel: channels.platform, write }, text);
    return lines.join('\n');
  }

  beforeAll(async () => {
    await setMetadata('expiring', { delete_version_after: '2160h' });
    await put('expiring', 0, { token: 'leaked' });
    await addReader('expiring', byName('expiring', 'token'));

    await put('web', 0, { token: 'leaked', smtp: { password: 'only-copy' } });
    await setMetadata('web');
    await addReader('web', byName('web', 'token'));
    await addReader('mailer', byName('web', 'smtp.password'));
    await put('web', 1, { token: 'leaked' });

    await put('whole', 0, { token: 'leaked', salt: 'only-copy' });
    await setMetadata('whole');
    await addReader('whole', { dataFrom: [{ extract: { key: 'shop/whole' } }] });
    await put('whole', 1, { token: 'leaked' });

    await policyInForce(await cluster().apiOf(bot));
    site = await startSite({
      cluster: cluster(),
      files: await writeBotFiles(cluster()),
      bundle: await buildBundle(),
    });
    await keepReplicas().start(site, { page: false });
  });
  afterAll(() => site?.close());

  test('deletes a version that has not expired yet, and says that the new one will expire', async () => {
    expect(await say('/secret leaked shop/expiring --confirm')).toContain('✅');
    expect(await readable('expiring', 2)).toEqual([false, true]);
    expect(await say('/secret status shop/expiring')).toContain(
      'Vault will delete v2 of kv/shop/expiring in',
    );
  });

  test('keeps the only copy of a nested key that another ExternalSecret still has', async () => {
    const said = await say('/secret leaked shop/web --confirm');
    expect(said).not.toContain('✅');
    expect(said).toContain(
      'Didn’t delete v1 of kv/shop/web, so it is still readable. shop/mailer reads smtp.password',
    );
    expect(await readable('web', 3)).toEqual([true, false, true]);
    const { data } = await cluster().adminApi.need('GET', '/api/v1/namespaces/shop/secrets/mailer');
    expect(Buffer.from(data.value, 'base64').toString()).toBe('only-copy');
  });

  test('keeps the only copy of a key that was read with extract', async () => {
    const said = await say('/secret leaked shop/whole --confirm');
    expect(said).not.toContain('✅');
    expect(said).toContain('shop/whole may use data from salt');
    expect(await readable('whole', 3)).toEqual([true, false, true]);
  });
});
