import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { commands } from '../../commands/index.ts';
import { type GitHostStandIn, startGitHost } from '../../playground/git-host/stand-in.ts';
import type { Received } from '../../playground/http-stand-in.ts';
import { channels, people } from '../../playground/slack/seed.ts';
import { stateOf } from '../../playground/text-client.ts';
import { permissionNames } from '../../src/engine/permissions/permissions.ts';
import { findLeaks, type Place } from '../scenarios/bot/find-leaks.ts';
import { type Bundle, buildBundle } from '../support/bundle.ts';
import type { BotProcess } from '../support/start-bot.ts';
import { addApp, appSynced, type BotSite, startSite } from './bot-world.ts';
import { everywhere, ownTokens, type Seen, secretValues, versionOf } from './look-everywhere.ts';
import { bot } from './servers/cluster.ts';
import { startKubelet } from './servers/kubelet.ts';
import { until } from './servers/until.ts';
import {
  type BotFiles,
  policyInForce,
  useCluster,
  type VaultCall,
  vaultCall,
  writeBotFiles,
} from './support.ts';

/*
 * Runs every command on real servers, with and without faults. Then searches for each value, in every
 * encoding, in the bot's requests, messages and log, in all server logs including the audit log, and in every
 * revision in etcd.
 */

/**
 * The fault for the secret of each name. Each function starts the fault and returns a function that ends it.
 */
type Trouble = () => Promise<() => Promise<unknown>>;

const nothing = async (): Promise<void> => undefined;
let site: BotSite;
let forge: GitHostStandIn;
let asRoot: VaultCall;
const gate: { onWrite?: (moment: 'received' | 'done') => Promise<void> } = {};

const troubles: Readonly<Record<string, Trouble>> = {
  calm: async () => nothing,
  conflict: onNextWrite('received', () => write('conflict', 2, 'written-by-somebody-else-meanwhile')),
  'lost-answer': onNextWrite('done', () => Promise.reject(new Error('the answer is lost'))),
  'vault-cut': async () => cut(site.vault),
  'cluster-cut': async () => cut(site.kubernetes),
  denied: async () => {
    const path = 'sys/policies/acl/chatelaine';
    const { policy } = (await asRoot('GET', path)).body.data;
    await asRoot('PUT', path, { policy: 'path "nothing" { capabilities = ["read"] }' });
    return () => asRoot('PUT', path, { policy });
  },
  // External Secrets fails to decode the new value and reports that in an Event. The strategy changes during the
  // write, because the bot refuses a rotation that it knows can't be decoded.
  undecodable: onNextWrite('received', () =>
    cluster().adminApi.patch(
      'json',
      '/apis/external-secrets.io/v1/namespaces/media/externalsecrets/undecodable',
      [{ op: 'replace', path: '/spec/data/0/remoteRef/decodingStrategy', value: 'Base64' }],
    ),
  ),
  sealed: async () => {
    const { log } = cluster().vault;
    const key = /^Unseal Key: (\S+)$/m.exec(await readFile(log, 'utf8'))?.[1];
    await asRoot('PUT', 'sys/seal');
    return () => asRoot('PUT', 'sys/unseal', { key });
  },
};
const names = Object.keys(troubles);

async function cut(proxy: BotSite['vault']): Promise<() => Promise<void>> {
  proxy.down(true);
  return async () => proxy.down(false);
}

function onNextWrite(moment: 'received' | 'done', work: () => Promise<unknown>): Trouble {
  return async () => {
    gate.onWrite = async (when) => {
      if (when !== moment) return;
      delete gate.onWrite;
      await work();
    };
    return nothing;
  };
}

const firstOf = (name: string): string => `first-of-${name}/"&<ä>-7f3a9c`;

async function write(name: string, version: number, value: string): Promise<void> {
  const data = { 'api-key': value, other: firstOf(`${name}-other`) };
  await asRoot('POST', `kv/data/media/${name}`, { options: { cas: version - 1 }, data });
}

const cluster = useCluster(async (made) => {
  const media = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'media' } };
  await made.adminApi.need('POST', '/api/v1/namespaces', media);
  asRoot = vaultCall(made.vault.address, made.vault.rootToken);
  await Promise.all(
    names.map((name) => addApp(made, name, { 'api-key': firstOf(name), other: firstOf(`${name}-other`) })),
  );
});

/** The commands for a secret, other than rotate. */
function linesFor(name: string): readonly string[] {
  const target = `media/${name}`;
  return [
    `/secret sync ${target}`,
    `/secret status ${target}`,
    `/secret uses ${target}`,
    `/secret classify ${target}`,
    `/secret policy ${target} other --location external`,
    '/secret list media --failing',
    '/secret help rotate',
    '/secret frobnicate',
    `/secret set ${target} other --reason "the vendor's"`,
    `/secret history ${target}`,
    `/secret get ${target}`,
    '/secret todo media',
    `/secret revoke ${target}`,
    `/secret revoked ${target} --version 99`,
    `/secret dismiss ${target} --kind paused --reason canary`,
    `/secret accept --pull-request 999 --commit ${'a'.repeat(40)}`,
    `/secret leaked ${target}`,
    `/secret undo ${target} --version 99`,
    '/secret activity',
    `/secret new media/${name}-new api-key --category application --reason canary`,
    `/secret adopt ${target} api-key --reason canary`,
    `/secret remove ${target} --confirm --reason canary`,
    '/vault status',
    '/vault unseal',
    '/vault doctor',
    '/vault readiness',
    '/vault confirm age-key --note seen',
    '/vault snapshot',
    '/secret lease database/nothing --reason canary',
  ];
}

describe('on real servers', () => {
  let bundle: Bundle;
  let files: BotFiles;
  let kubelet: ReturnType<typeof startKubelet>;
  let process: BotProcess;
  const transcript: Received[] = [];
  let places: readonly Place[] = [];

  beforeAll(async () => {
    kubelet = startKubelet(cluster().adminApi, ['media']);
    forge = await startGitHost({ record: (received) => transcript.push(received) });
    const gitToken = join(cluster().folder, 'git-token');
    await writeFile(gitToken, forge.botToken, { mode: 0o600 });
    [bundle, files] = await Promise.all([buildBundle(), writeBotFiles(cluster())]);
    site = await startSite({
      cluster: cluster(),
      files,
      bundle,
      record: (received) => transcript.push(received),
      async gate(moment, { server, method, url }) {
        const isWrite = server === 'vault' && method === 'PATCH' && url.startsWith('/v1/kv/data/');
        if (isWrite) await gate.onWrite?.(moment);
      },
      configuration: {
        limits: { pauseSeconds: 0, syncSeconds: 2, rolloutSeconds: 3, settleSeconds: 0, watchSeconds: 0 },
        git: {
          address: forge.url,
          repository: forge.repository,
          pollSeconds: 1,
          auth: { token: { file: gitToken } },
          people: { [people.admin]: ['ada'] },
        },
        grants: [{ to: [people.admin], may: [...permissionNames], namespaces: ['*'] }],
      },
    });
    await policyInForce(await cluster().apiOf(bot));
    process = await site.start();
    await process.ready;
    await until(async () => site.slack.connections >= 2, { what: 'the bot to connect' });
    const allSynced = async (): Promise<boolean> =>
      (await Promise.all(names.map((name) => appSynced(cluster(), name)))).every(Boolean);
    await until(allSynced, { what: 'the first syncs' });
  });
  afterAll(async () => {
    await site?.close();
    await forge?.close();
    await kubelet?.();
    await bundle?.remove();
  });

  const say = (text: string): Promise<unknown> =>
    site.slack.say({ user: people.admin, channel: channels.platform, text });

  function settled(before: number): readonly string[] {
    return site.slack.history
      .slice(before)
      .map(({ versions }) => versions.at(-1)?.text ?? '')
      .filter((text) => /^(?!🔄)/u.test(text));
  }

  it.each(Object.entries(troubles))('runs every command: %s', async (name, begin) => {
    const end = await begin();
    try {
      const before = site.slack.history.length;
      await say(
        `/secret rotate media/${name} api-key --kind password --alphabet symbols --reason "found in a log"`,
      );
      // Answers to the previous commands may still arrive.
      const isResult = (text: string) => text.includes(`media/${name}`) || text.includes('`/secret rotate`');
      const withMessages = (error: Error): never => {
        const open = site.slack.history.slice(before).map(({ versions }) => versions.at(-1)?.text);
        throw new Error(`${error.message}; Slack shows ${JSON.stringify(open)}`);
      };
      await until(async () => settled(before).some(isResult), { what: 'the rotation to end' }).catch(
        withMessages,
      );
      const lines = linesFor(name);
      await Promise.all(lines.map(say));
      await until(async () => settled(before).length > lines.length, {
        what: 'the answers',
        deadlineMs: 90_000,
      }).catch(withMessages);
    } finally {
      await end();
    }
  });

  it('runs a freeze separately, because it would block the other commands', async () => {
    const before = site.slack.history.length;
    await say('/secret freeze nowhere/x --reason canary');
    await say('/secret thaw nowhere/x');
    await until(async () => settled(before).length >= 2, { what: 'both to end' });
  });

  it('has triggered every fault as intended', async () => {
    const versions = await Promise.all(
      names.map(async (name) => [name, await versionOf(cluster(), name)] as const),
    );
    expect(Object.fromEntries(versions)).toMatchObject({
      calm: 2,
      conflict: 2,
      'lost-answer': 2,
      'vault-cut': 1,
      'cluster-cut': 1,
      denied: 1,
      undecodable: 2,
      sealed: 1,
    });
    const texts = settled(0);
    expect(new Set(texts.map(stateOf))).toEqual(
      new Set(['success', 'warning', 'failure', 'info', 'waiting']),
    );
    for (const { name } of commands) expect(process.output()).toContain(`"command":"${name}"`);
  });

  const seen = (): Seen => ({
    cluster: cluster(),
    slack: site.slack,
    output: process.output(),
    transcript,
    gitToken: forge.botToken,
    names,
  });

  it('exposes no value outside the Vault write and its own Secret', async () => {
    places = await everywhere(seen());
    const has = (part: string): boolean => places.some(({ at }) => at.startsWith(part));
    expect(has('etcd /registry/leases/chatelaine/op-')).toBe(true);
    expect(has('etcd /registry/secrets/media/calm')).toBe(true);
    expect(has('etcd /registry/events/media/')).toBe(true);
    expect(has('openbao.log')).toBe(true);
    expect(has('git-host body POST')).toBe(true);
    const values = await secretValues(seen());
    expect(values.length).toBeGreaterThan(names.length * 2);
    expect(values.every(({ value }) => value.length >= 16)).toBe(true);
    expect(findLeaks(values, places)).toEqual([]);
  });

  it('sends each bot token only to its own server', async () => {
    expect(findLeaks(await ownTokens(seen(), files), places)).toEqual([]);
  });

  it('records the requester and request ID of every write in the audit log', async () => {
    const records = (await readFile(cluster().vault.log, 'utf8'))
      .split('\n')
      .filter((line) => line.startsWith('{"') && line.includes('"request"'))
      .map((line) => JSON.parse(line) as AuditRecord)
      .filter(
        ({ type, request, auth }) => type === 'response' && isBots(auth) && request.path.startsWith('kv/'),
      );
    const writes = records.filter(({ request }) => request.operation === 'patch');
    expect(writes.map(({ request }) => request.path)).toEqual(
      expect.arrayContaining(['kv/data/media/calm', 'kv/metadata/media/calm', 'kv/data/media/undecodable']),
    );
    for (const { request } of writes) {
      expect(request.headers, request.path).toMatchObject({
        'x-chatelaine-actor': [people.admin],
        'x-chatelaine-request': [expect.stringMatching(/^\S{6,}$/)],
      });
    }
    for (const { request } of records) {
      expect(request.headers, request.path).toHaveProperty('x-chatelaine-request');
    }
  });

  it('finds a planted value', async () => {
    const value = 'planted "<&> / +välue\\ 7f3a9c';
    await asRoot('GET', `kv/data/${encodeURIComponent(value)}`);
    const lease = {
      metadata: { name: 'planted', annotations: { it: Buffer.from(value).toString('base64') } },
    };
    const leases = '/apis/coordination.k8s.io/v1/namespaces/chatelaine/leases';
    await cluster().adminApi.need('POST', leases, lease);
    await cluster().adminApi.need('DELETE', `${leases}/planted`);
    const custom = { planted: Buffer.from(value).toString('hex') };
    await asRoot('PATCH', 'kv/metadata/media/calm', { custom_metadata: custom });
    const found = findLeaks([{ name: 'planted', value }], await everywhere(seen())).map(({ at }) => at);
    for (const at of ['etcd /registry/leases/chatelaine/planted', 'custom_metadata of calm', 'openbao.log']) {
      expect(found).toContain(at);
    }
  });
});

interface AuditRecord {
  readonly type: string;
  readonly auth?: { readonly metadata?: { readonly role?: string } };
  readonly request: {
    readonly path: string;
    readonly operation: string;
    readonly headers?: Readonly<Record<string, readonly string[]>>;
  };
}

function isBots(auth: AuditRecord['auth']): boolean {
  return auth?.metadata?.role === 'chatelaine';
}
