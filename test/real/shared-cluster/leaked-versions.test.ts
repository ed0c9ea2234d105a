import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { channels, people } from '../../../playground/slack/seed.ts';
import { converse } from '../../../playground/text-client.ts';
import { ask, pressAndSee } from '../../scenarios/bot/ask.ts';
import { buildBundle } from '../../support/bundle.ts';
import { addWebhook } from '../admission-webhook.ts';
import { type BotSite, keepReplicas, startSite } from '../bot-world.ts';
import { idleDeploymentOf } from '../cluster-repositories.ts';
import { bot } from '../servers/cluster.ts';
import { until } from '../servers/until.ts';
import { policyInForce, vaultCall, writeBotFiles } from '../support.ts';
import { useSharedCluster } from './cluster.ts';

const cluster = useSharedCluster(async ({ adminApi }) => {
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

async function inSecret(name: string): Promise<string> {
  return atob((await cluster().adminApi.need('GET', `/api/v1/namespaces/shop/secrets/${name}`)).data.value);
}

async function addToken(name: string, reads = byName(name, 'token')): Promise<void> {
  await put(name, 0, { token: 'leaked' });
  await setMetadata(name);
  await addReader(name, reads);
}

const stores = '/apis/external-secrets.io/v1/clustersecretstores';

/** Returns the spec of an ExternalSecret that reads through the new store. */
async function addStore(name: string, provider: object, remoteRef: object): Promise<object> {
  const { adminApi } = cluster();
  const kind = 'ClusterSecretStore';
  await adminApi.need('POST', stores, {
    apiVersion: 'external-secrets.io/v1',
    kind,
    metadata: { name },
    spec: { provider },
  });
  const isReady = async () =>
    (await adminApi.need('GET', `${stores}/${name}`)).status?.conditions?.[0]?.status === 'True';
  await until(isReady, { what: `store ${name}` });
  return { secretStoreRef: { kind, name }, data: [{ secretKey: 'value', remoteRef }] };
}

async function addUnusualStores(): Promise<void> {
  const { adminApi, url, ca } = cluster();
  const { provider } = (await adminApi.need('GET', `${stores}/vault`)).spec;
  const vault = { ...provider.vault, path: 'kv/data/shop', version: 'v1' };
  await addToken('notes', await addStore('prefixed', { vault }, { key: 'notes', property: 'data.token' }));

  const rbac = '/apis/rbac.authorization.k8s.io/v1/namespaces/shop';
  const metadata = { namespace: 'shop', name: 'copier' };
  await adminApi.need('POST', '/api/v1/namespaces/shop/serviceaccounts', { metadata });
  await adminApi.need('POST', `${rbac}/roles`, {
    metadata,
    rules: [{ apiGroups: [''], resources: ['secrets'], verbs: ['get'] }],
  });
  await adminApi.need('POST', `${rbac}/rolebindings`, {
    metadata,
    roleRef: { kind: 'Role', name: 'copier' },
    subjects: [{ kind: 'ServiceAccount', ...metadata }],
  });
  const kubernetes = {
    remoteNamespace: 'shop',
    server: { url, caBundle: btoa(ca) },
    auth: { serviceAccount: metadata },
  };
  await addToken('login');
  await addReader('portal', await addStore('copy', { kubernetes }, { key: 'login', property: 'value' }));
}

const addLabel = [{ op: 'add', path: '/spec/template/metadata/labels/injected', value: 'yes' }];

const webhooks = [
  {
    name: 'gatekeeper',
    type: 'Validating',
    response: { allowed: false, status: { code: 403, message: 'no' } },
    says: 'webhook “gatekeeper.policy.example” denied',
  },
  {
    name: 'kyverno',
    type: 'Validating',
    response: { allowed: false, status: { message: 'no' } },
    says: 'webhook “kyverno.policy.example” denied',
  },
  {
    name: 'injector',
    type: 'Mutating',
    response: { allowed: true, patchType: 'JSONPatch', patch: btoa(JSON.stringify(addLabel)) },
    says: 'A mutating webhook may have',
  },
] as const;

describe('secret leaked on real servers', () => {
  let site: BotSite;

  async function say(text: string): Promise<string> {
    const lines: string[] = [];
    const write = (line: string): void => void lines.push(line);
    await converse({ slack: site.slack, user: people.admin, channel: channels.platform, write }, text);
    return lines.join('\n');
  }

  /** These apps have no pods to prove a new value, so a person has to ask. */
  async function deleteLeaked(name: string): Promise<void> {
    const { entry } = await ask(site, `/secret sync shop/${name} --delete-leaked`, {
      about: 'Run it anyway',
    });
    await pressAndSee(site, entry, 'Run anyway', { about: 'Deleted the leaked' });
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

    await addUnusualStores();
    for (const { name } of webhooks) {
      await addToken(name);
      await cluster().adminApi.patch('merge', `/apis/apps/v1/namespaces/shop/deployments/${name}`, {
        spec: { replicas: 1 },
      });
    }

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
    expect(await readable('expiring', 2)).toEqual([true, true]);
    await deleteLeaked('expiring');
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
    expect(said).toContain('the leaked v2 stays readable');
    expect(await readable('web', 3)).toEqual([true, true, true]);
    const { data } = await cluster().adminApi.need('GET', '/api/v1/namespaces/shop/secrets/mailer');
    expect(Buffer.from(data.value, 'base64').toString()).toBe('only-copy');
  });

  test('replaces the key that a v1 store with a prefix reads as data.token', async () => {
    expect(await say('/secret leaked shop/notes --confirm')).toContain('✅');
    expect((await asRoot('GET', 'kv/data/shop/notes')).body.data.data).toEqual({
      token: await inSecret('notes'),
    });
    await deleteLeaked('notes');
    expect(await readable('notes', 2)).toEqual([false, true]);
    expect(await say('/secret status shop/notes')).not.toContain('missing');
  });

  test('keeps the version that a copy through the kubernetes provider still has', async () => {
    for (const command of ['uses shop/login', 'leaked shop/login --confirm', 'status shop/login']) {
      const said = await say(`/secret ${command}`);
      expect(said).toMatch(/ExternalSecret shop\/portal.*Deployment shop\/portal/s);
      expect(said).not.toContain('✅');
    }
    expect(await inSecret('portal')).toBe('leaked');
    expect(await readable('login', 2)).toEqual([true, true]);
  });

  test.each(webhooks)(
    'goes ahead if the $name webhook stops the restart, unlike a rotation',
    async (webhook) => {
      const { name, says } = webhook;
      await addWebhook(cluster(), { ...webhook, namespace: 'shop' });
      expect(await say(`/secret rotate shop/${name} token`)).toContain(says);
      expect(await readable(name, 2)).toEqual([true, false]);

      const said = await say(`/secret leaked shop/${name} --confirm`);
      expect(said).toContain(says);
      expect(said).not.toMatch(/✅|not ready/);
      expect(await readable(name, 2)).toEqual([true, true]);
    },
  );

  test('keeps the only copy of a key that was read with extract', async () => {
    const said = await say('/secret leaked shop/whole --confirm');
    expect(said).not.toContain('✅');
    expect(said).toContain('shop/whole may use data from salt');
    expect(await readable('whole', 3)).toEqual([true, true, true]);
  });
});
