import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { signing, signingKeys } from '../../../playground/configuration.ts';
import { app, channels, people } from '../../../playground/slack/seed.ts';
import { startSlack } from '../../../playground/slack/stand-in.ts';
import { namesOf, showEntry } from '../../../playground/text-client.ts';
import { ServerClock } from '../../../src/adapters/clients/kubernetes/server-clock.ts';
import { systemClock } from '../../../src/core/clock.ts';
import { dayMs } from '../../../src/core/time.ts';
import { ask, cardsOf, press, pressAndSee } from '../../scenarios/bot/ask.ts';
import { startReplicaOf } from '../../support/bot-world.ts';
import { runCopy } from '../copy-secret.ts';
import { bot } from '../servers/cluster.ts';
import { programPath } from '../servers/locate.ts';
import { until } from '../servers/until.ts';
import { policyInForce, readSecretAsAdmin, vaultCall, writeBotFiles } from '../support.ts';
import { useSharedCluster } from './cluster.ts';

const values = { STRIPE_API_KEY: 'CANARY é "$(x)" \\n\r\n', SESSION_SECRET: '007' };
const collection = '/apis/external-secrets.io/v1/namespaces/store/externalsecrets';

const cluster = useSharedCluster(async ({ adminApi }) => {
  await adminApi.need('POST', '/api/v1/namespaces', { metadata: { name: 'store' } });
});

const asRoot = (...request) => vaultCall(cluster().vault.address, cluster().vault.rootToken)(...request);
const inVault = async (path: string) => (await asRoot('GET', `kv/data/${path}`)).body.data?.data;
const keysOf = (key: string) => ({
  data: Object.keys(values).map((property) => ({ secretKey: property, remoteRef: { key, property } })),
});

function addApp(name: string, reads: object = keysOf(`store/${name}`)) {
  return cluster().adminApi.need('POST', collection, {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name },
    spec: { secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' }, ...reads },
  });
}

async function syncedValues(name: string) {
  const read = () => readSecretAsAdmin(cluster(), 'store', name);
  await until(async () => Object.keys(await read()).length > 0, { what: `the Secret ${name}` });
  return read();
}

describe('what a deleted or moved app leaves in Vault', () => {
  const world = {};

  const textOf = (entry) => showEntry(entry, namesOf(world.slack));
  const message = (words: string) =>
    world.slack.until(() => cardsOf(world).find((each) => textOf(each).includes(words)), words);

  async function paste(entry) {
    const adminFile = join(cluster().folder, 'unread.kubeconfig');
    writeFileSync(adminFile, cluster().admin.exportConfig());
    const { status, output } = await runCopy({ ...cluster(), adminFile }, textOf(entry));
    expect([status, output]).toEqual([0, expect.not.stringContaining('CANARY')]);
  }

  async function runInBao(entry, command: RegExp) {
    const [, ...words] = command.exec(textOf(entry))[0].split(' ');
    const { address, rootToken } = cluster().vault;
    const env = { HOME: cluster().folder, BAO_ADDR: address, BAO_TOKEN: rootToken };
    execFileSync(await programPath('bao'), words, { env });
  }

  function remembered(text: RegExp) {
    const leases = `/apis/coordination.k8s.io/v1/namespaces/${bot.namespace}/leases?labelSelector=chatelaine.dev/role=optional-last-readers`;
    return until(async () => text.test(JSON.stringify(await cluster().adminApi.need('GET', leases))), {
      what: `${text} in the record`,
    });
  }

  beforeAll(async () => {
    const { url, vault, adminApi, folder } = cluster();
    for (const path of ['store/shop', 'store/wiki', 'store/ledger', 'elsewhere/forum'])
      await asRoot('POST', `kv/data/${path}`, { options: { cas: 0 }, data: values });
    await Promise.all(['shop', 'wiki'].map((name) => addApp(name)));
    world.slack = await startSlack({ rateLimits: false });
    const files = await writeBotFiles(cluster());
    await policyInForce(await cluster().apiOf(bot));
    const configuration = {
      slack: { botToken: { env: 'BOT' }, appToken: { env: 'APP' }, apiUrl: world.slack.apiUrl },
      vault: {
        address: vault.address,
        auth: { kubernetes: { role: 'chatelaine', tokenFile: files.vaultToken } },
      },
      kubernetes: { server: url, tokenFile: files.kubernetesToken, caFile: files.ca },
      grants: [{ to: [people.admin], may: ['admin'], namespaces: ['*'] }],
      alerts: { channel: channels.platform, pollSeconds: 1 },
      signing,
      limits: { pauseSeconds: 0, settleSeconds: 0, watchSeconds: 0 },
    };
    const clock = {
      ...systemClock,
      // Shortens the pause between two looks at the readers.
      sleep: (ms, signal) => systemClock.sleep(ms === 10_000 ? 500 : ms, signal),
    };
    const env = { BOT: app.botToken, APP: app.appToken, ...signingKeys };
    world.bot = await startReplicaOf({ configuration, env, config: join(folder, 'unread.yaml') }, { clock });
    await remembered(/shop.*wiki|wiki.*shop/);
    for (const name of ['shop', 'wiki']) await adminApi.need('DELETE', `${collection}/${name}`);
    await remembered(/unreadSince.*unreadSince/);
    await Promise.all([addApp('wiki-next'), addApp('books', keysOf('store/legder'))]);
  });
  afterAll(async () => {
    await world.bot?.close();
    await world.slack?.close();
  });

  it('a renamed app gets a copy of its values', async () => {
    await press(world, await message('store/wiki-next needs'), 'Copy from kv/store/wiki');
    await paste(await message('Copy the values of store/wiki-next'));
    expect([await syncedValues('wiki-next'), await inVault('store/wiki')]).toEqual([values, values]);
    await addApp('forum', { dataFrom: [{ extract: { key: 'store/forum' } }] });
  });

  it('a mistyped path is only named privately, and is corrected in the manifest', async () => {
    const offer = await message('store/books needs');
    const { text } = await pressAndSee(world, offer, 'Find its old values', { about: 'correct the path' });
    const [, path] = /may already be at kv\/([\w/]+)/.exec(text);
    expect(path).toBe('store/ledger');
    await cluster().adminApi.patch('merge', `${collection}/books`, { spec: keysOf(path) });
    expect([await syncedValues('books'), await inVault('store/legder')]).toEqual([values, undefined]);
  });

  it('another team’s path is copied in a direct message', async () => {
    const { entry } = await pressAndSee(world, await message('store/forum needs'), 'Find its old values', {
      about: 'elsewhere/forum',
    });
    await press(world, entry, 'Copy from kv/elsewhere/forum');
    await paste(await message('Copy the values of store/forum'));
    expect(await syncedValues('forum')).toEqual(values);
    const seenByOthers = JSON.stringify(world.slack.conversation(people.requester, channels.platform));
    expect(seenByOthers).toContain('store/forum');
    expect(seenByOthers).not.toMatch(/elsewhere\/|ledger/);
  });

  it('a deleted app’s path is announced, and its soft delete can be undone', async () => {
    expect((await ask(world, '/secret status store/shop', { about: 'store/shop' })).text).toContain(
      'STRIPE_API_KEY',
    );
    // The bot would correct a later machine clock at the API server's next response.
    // Vault's clock can't move, so the comparison with it gets the true time. Otherwise every version would seem new.
    const now = () => Date.now() + (new Error().stack.includes('sendAndReadClock') ? 0 : 15 * dayMs);
    const later = vi.spyOn(ServerClock.prototype, 'now').mockImplementation(now);
    const reminder = await message('for over a week').finally(() => later.mockRestore());
    const list = async () =>
      (await pressAndSee(world, reminder, 'List unread paths', { about: 'SESSION_SECRET' })).text;
    expect(await list()).toContain('store/shop');
    await runInBao(reminder, /bao kv delete \S+ kv\/store\/shop/);
    expect(await list()).not.toContain('store/shop');
    await runInBao(reminder, /bao kv undelete \S+ kv\/store\/shop/);
    expect(await inVault('store/shop')).toEqual(values);
  });
});
