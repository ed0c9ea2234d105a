import { afterAll, beforeAll, expect, test } from 'vitest';
import { channels, people } from '../../../playground/slack/seed.ts';
import { converse } from '../../../playground/text-client.ts';
import { buildBundle } from '../../support/bundle.ts';
import { keepReplicas, startSite } from '../bot-world.ts';
import { bot } from '../servers/cluster.ts';
import { until } from '../servers/until.ts';
import { policyInForce, readSecretAsAdmin, vaultCall, writeBotFiles } from '../support.ts';
import { useSharedCluster } from './cluster.ts';

const token = (app, more = {}) => ({
  data: [{ secretKey: 'token', remoteRef: { key: `kv/data/media/${app}`, property: 'token', ...more } }],
});

const generatorRef = {
  apiVersion: 'generators.external-secrets.io/v1alpha1',
  kind: 'Password',
  name: 'database',
};

const specs = {
  generator: { ...token('generator'), dataFrom: [{ sourceRef: { generatorRef } }] },
  template: {
    ...token('template'),
    target: { template: { data: { token: '{{ .token }}', password: '{{ randAlphaNum 32 }}' } } },
  },
  auto: { dataFrom: [{ extract: { key: 'kv/data/media/auto', decodingStrategy: 'Auto' } }] },
  encoded: token('encoded', { decodingStrategy: 'Base64' }),
};

const cluster = useSharedCluster(async ({ adminApi, vault }) => {
  const asRoot = vaultCall(vault.address, vault.rootToken);
  await adminApi.need('POST', '/api/v1/namespaces', { metadata: { name: 'media' } });
  await adminApi.need('POST', `/apis/${generatorRef.apiVersion}/namespaces/media/passwords`, {
    apiVersion: generatorRef.apiVersion,
    kind: 'Password',
    metadata: { name: 'database' },
    spec: { length: 32, noUpper: false, allowRepeat: true },
  });
  for (const [name, spec] of Object.entries(specs)) {
    await asRoot('POST', `kv/data/media/${name}`, { options: { cas: 0 }, data: { token: btoa('first') } });
    await asRoot('POST', `kv/metadata/media/${name}`, {
      custom_metadata: { 'chatelaine-locations': 'token=vault-only' },
    });
    await adminApi.need('POST', '/apis/external-secrets.io/v1/namespaces/media/externalsecrets', {
      apiVersion: 'external-secrets.io/v1',
      kind: 'ExternalSecret',
      metadata: { name },
      spec: {
        refreshPolicy: 'OnChange',
        secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
        ...spec,
      },
    });
  }
});

let site;

const secretOf = (name) => readSecretAsAdmin(cluster(), 'media', name);

async function inVault(name) {
  const { address, rootToken } = cluster().vault;
  return (await vaultCall(address, rootToken)('GET', `kv/data/media/${name}`)).body.data.data.token;
}

async function say(line) {
  let text = '';
  const write = (each) => (text += `${each}\n`);
  const ok = await converse(
    { slack: site.slack, user: people.admin, channel: channels.platform, write },
    line,
  );
  return { ok, text };
}

beforeAll(async () => {
  const files = await writeBotFiles(cluster());
  await policyInForce(await cluster().apiOf(bot));
  for (const name of Object.keys(specs)) {
    const path = `/apis/external-secrets.io/v1/namespaces/media/externalsecrets/${name}`;
    const status = async () => (await cluster().adminApi.need('GET', path)).status?.syncedResourceVersion;
    await until(status, { what: `the first sync of ${name}` });
  }
  site = await startSite({ cluster: cluster(), files, bundle: await buildBundle() });
  await keepReplicas().start(site);
});

afterAll(() => site?.close());

test.each(['generator', 'template'])(
  'a password from a %s is replaced only after confirmation',
  async (name) => {
    const before = await secretOf(name);
    expect(before['password']).toHaveLength(32);
    for (const line of [
      `rotate media/${name} token`,
      `sync media/${name}`,
      `leaked media/${name} --confirm`,
    ]) {
      const { ok, text } = await say(`/secret ${line}`);
      expect(text).toContain('replace generated values');
      expect(ok).toBe(false);
    }
    expect(await secretOf(name)).toEqual(before);
    expect(await inVault(name)).toBe(before['token']);

    // These Secrets have no workload, so the recorded leak would keep the rotation from being green.
    expect((await say(`/secret leaked media/${name} --withdraw --confirm`)).ok).toBe(true);
    const confirmed = await say(`/secret rotate media/${name} token --regenerate`);
    expect(confirmed.ok, confirmed.text).toBe(true);
    const after = await secretOf(name);
    expect(after['token']).toBe(await inVault(name));
    expect(after['password']).not.toBe(before['password']);
  },
);

test('a password arrives intact under decodingStrategy Auto', async () => {
  expect((await secretOf('auto'))['token']).toBe('first');
  const { ok, text } = await say('/secret rotate media/auto token');
  expect(ok, text).toBe(true);
  expect((await secretOf('auto'))['token']).toBe(await inVault('auto'));
});

test('decodingStrategy Base64 gets random bytes on request, and never a password', async () => {
  expect((await say('/secret rotate media/encoded token')).text).toContain('would be corrupted');
  expect(await inVault('encoded')).toBe(btoa('first'));
  const { ok, text } = await say('/secret rotate media/encoded token --kind base64');
  expect(ok, text).toBe(true);
  const { data } = await cluster().adminApi.need('GET', '/api/v1/namespaces/media/secrets/encoded');
  expect(data.token).toBe(await inVault('encoded'));
});
