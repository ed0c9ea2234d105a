import { readFile } from 'node:fs/promises';
import { Agent, request } from 'undici';
import { parse } from 'yaml';
import { z } from 'zod';
import {
  type Handler,
  type HttpStandIn,
  noFaults,
  type Received,
  startHttpStandIn,
} from '../../../playground/http-stand-in.ts';
import { openRealScene } from '../../../playground/real/scene.ts';
import { seedSecrets } from '../../../playground/real/seed.ts';
import { NamedManifest, type Servers, startServers } from '../../../playground/real/servers.ts';
import { askVault, type CallVault } from '../../../playground/real/vault.ts';
import { ClusterLog } from './cluster-log.ts';
import type { Pull, Version } from './evidence.ts';
import { seedOf } from './seed.ts';
import {
  type Faults,
  type Found,
  keptVersions,
  messagesOf,
  quickConfiguration,
  reviewer,
  type Stage,
  type StageOptions,
} from './stage.ts';

/*
 * The storm on real servers: OpenBao, Kubernetes, External Secrets, Flux and Gitea, each behind a proxy for
 * the bots. Only Slack is simulated.
 */

/** How far the test's watches may lag behind the bot's. */
const toleranceMs = 1_000;

const Configuration = z.looseObject({
  vault: z.looseObject({ address: z.string() }),
  kubernetes: z.looseObject({ server: z.string() }),
  git: z.looseObject({ address: z.string(), repository: z.string() }),
});

export async function openRealServers({ apps, workspace }: StageOptions): Promise<Stage> {
  const tell = (line: string): void => void process.stderr.write(`${line}\n`);
  const received: Found['received'][number][] = [];
  const record = (each: Received): void => void received.push({ at: Date.now(), ...each });
  const servers = await startServers(tell);
  const scene = await openRealScene(servers, {
    record,
    tell,
    slackSeed: workspace,
    rateLimits: false,
    git: { pollSeconds: 2 },
  });
  const ask = askVault(servers.vault);
  await plant(servers, ask, apps);
  // Two bots on one machine can't share ports.
  const {
    vault,
    kubernetes,
    git,
    web: _web,
    ...rest
  } = Configuration.parse(parse(await readFile(scene.config, 'utf8')));
  const proxies = {
    Vault: await startProxy('vault', vault.address, record),
    'the API server': await startProxy('kubernetes', kubernetes.server, record, servers.ca),
    'the Git host': await startProxy('git-host', git.address, record),
  };
  const { caFile: _caFile, ...cluster } = kubernetes;
  const lookout = watchCluster(servers);
  const rollbacks = new Set<string>();
  const at = `repos/${git.repository}`;
  const leases: Stage['leases'] = async () =>
    (await listOf(servers, '/apis/coordination.k8s.io/v1/namespaces/chatelaine/leases')).map(
      ({ metadata }) => ({
        name: metadata.name,
        text: JSON.stringify(metadata['annotations'] ?? {}),
      }),
    );
  return {
    slack: scene.slack,
    git: {
      // List them as issues, because Gitea starts git for each entry in a pull request list.
      openPulls: () => allPages(servers, Issue, `${at}/issues?type=pulls&state=open`),
      act: (act, number) => scene.git.act({ act, number, login: reviewer }),
    },
    configuration: {
      ...rest,
      vault: { ...vault, address: proxies.Vault.url, knownAs: [vault.address], replicas: [] },
      kubernetes: { ...cluster, server: proxies['the API server'].url },
      git: { ...git, address: proxies['the Git host'].url },
      ...quickConfiguration,
      operations: { leaseSeconds: 7 },
    },
    env: scene.env,
    faults: {
      Vault: proxies.Vault.faults,
      'the API server': proxies['the API server'].faults,
      'the Git host': proxies['the Git host'].faults,
    },
    troubles: {},
    leases,
    async rollBack(path, version) {
      const { data } = Data.parse(await ask('GET', `kv/data/${path}?version=${version}`)).data;
      const cas = Metadata.parse(await ask('GET', `kv/metadata/${path}`)).data.current_version;
      await ask('POST', `kv/data/${path}`, { data, options: { cas } });
      rollbacks.add(`${path} ${cas + 1}`);
    },
    lookAround: async () => ({
      messages: messagesOf(scene.slack),
      received,
      delivered: lookout.log.delivered,
      restarts: lookout.log.restarts,
      passwords: [],
      versions: (await versionsIn(ask)).map((each) => ({
        ...each,
        isRollback: rollbacks.has(`${each.path} ${each.version}`),
      })),
      pulls: await pullsOf(servers, at),
      branches: (await allPages(servers, z.object({ name: z.string() }), `${at}/branches?`)).map(
        ({ name }) => name,
      ),
      leases: await leases(),
      externalSecrets: (await listOf(servers, '/apis/external-secrets.io/v1/externalsecrets')).map(nameOf),
      toleranceMs,
    }),
    async close() {
      await lookout.close();
      await Promise.all(Object.values(proxies).map((each) => each.close()));
      await scene.close();
    },
  };
}

async function plant(servers: Servers, ask: CallVault, apps: StageOptions['apps']): Promise<void> {
  const names = new Set(apps.map(({ seed }) => seed.name));
  const { objects, vaultSeed } = seedOf(apps);
  const secrets = vaultSeed.filter(({ path }) => names.has(path.replace('media/', '')));
  await seedSecrets(ask, secrets, Date.now());
  for (const { path } of secrets) await ask('POST', `kv/metadata/${path}`, { max_versions: keptVersions });
  const own = objects.filter(({ metadata }) => names.has(metadata.name ?? ''));
  await servers.apply(own.map((object) => NamedManifest.parse(object)));
}

/** A proxy to the real server that supports the same faults as the mock servers. */
async function startProxy(
  name: string,
  to: string,
  record: (received: Received) => void,
  ca?: string,
): Promise<HttpStandIn & { readonly faults: Faults }> {
  const faults: Faults = { ...noFaults(), loseAnswer: 0 };
  const dispatcher = new Agent({ allowH2: false, connect: ca === undefined ? {} : { ca } });
  const pass: Handler = async ({ method, url, headers, body }) => {
    const answer = await request(`${to}${url}`, {
      method,
      headers: headersToPass(headers),
      body: body === '' ? null : body,
      dispatcher,
    });
    const isChange = method !== 'GET' && !url.includes('dryRun') && answer.statusCode < 300;
    const isLost = isChange && faults.loseAnswer > 0;
    if (isLost) faults.loseAnswer -= 1;
    return {
      take(response) {
        // A body that is destroyed early emits an error.
        answer.body.on('error', () => response.destroy());
        if (isLost || response.destroyed) {
          answer.body.destroy();
          response.destroy();
          return;
        }
        response.writeHead(answer.statusCode, headersToPass(answer.headers));
        response.flushHeaders();
        response.once('close', () => answer.body.destroy());
        answer.body.pipe(response);
      },
    };
  };
  const proxy = await startHttpStandIn(name, pass, { record, faults });
  return { ...proxy, faults };
}

/** Don't forward hop-by-hop headers. */
function headersToPass<T>(headers: Readonly<Record<string, T>>): Record<string, T> {
  const own = ['host', 'connection', 'keep-alive', 'transfer-encoding', 'content-length'];
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !own.includes(name)));
}

const Issue = z.object({ number: z.int(), title: z.string() });

const GiteaPull = Issue.extend({
  state: z.enum(['open', 'closed']),
  merged: z.boolean(),
  head: z.object({ label: z.string() }),
});

async function pullsOf(servers: Servers, at: string): Promise<readonly Pull[]> {
  const all = await allPages(servers, GiteaPull, `${at}/pulls?state=all`);
  return all.map(({ number, title, state, merged, head }) => ({
    number,
    title,
    branch: head.label,
    state: merged ? 'merged' : state,
  }));
}

/** Gitea returns at most fifty items per page. `path` must end with its query string. */
async function allPages<T>({ git }: Servers, entry: z.ZodType<T>, path: string): Promise<readonly T[]> {
  const found: T[] = [];
  for (let page = 1; ; page += 1) {
    const some = z.array(entry).parse(await git.admin.need('GET', `${path}&limit=50&page=${page}`));
    found.push(...some);
    if (some.length < 50) return found;
  }
}

const Keys = z.object({ data: z.object({ keys: z.array(z.string()) }) });
const Metadata = z.object({
  data: z.object({
    current_version: z.int(),
    versions: z.record(z.string(), z.object({ deletion_time: z.string(), destroyed: z.boolean() })),
  }),
});
const Data = z.object({ data: z.object({ data: z.record(z.string(), z.unknown()) }) });

async function versionsIn(ask: CallVault, folder = ''): Promise<readonly Version[]> {
  const { keys } = Keys.parse(await ask('LIST', `kv/metadata/${folder}`)).data;
  const found: Version[] = [];
  for (const key of keys) {
    const path = `${folder}${key}`;
    if (path.endsWith('/')) found.push(...(await versionsIn(ask, path)));
    else found.push(...(await versionsOf(ask, path)));
  }
  return found;
}

async function versionsOf(ask: CallVault, path: string): Promise<readonly Version[]> {
  const { versions } = Metadata.parse(await ask('GET', `kv/metadata/${path}`)).data;
  return Promise.all(
    Object.entries(versions).map(
      async ([number, { deletion_time: deleted, destroyed }]): Promise<Version> => {
        const state = destroyed ? 'destroyed' : deleted === '' ? 'live' : 'deleted';
        // The storm is over and the state is recorded, so an app's deleted version can be restored to read it.
        const isRestored = state === 'deleted' && path.startsWith('media/storm-');
        if (isRestored) await ask('POST', `kv/undelete/${path}`, { versions: [Number(number)] });
        const read =
          state === 'live' || isRestored ? await ask('GET', `kv/data/${path}?version=${number}`) : undefined;
        return {
          path,
          version: Number(number),
          state,
          data: read === undefined ? {} : Data.parse(read).data.data,
        };
      },
    ),
  );
}

const Listed = z.looseObject({
  metadata: z.looseObject({ name: z.string(), namespace: z.string().optional() }),
});
type Listed = z.infer<typeof Listed>;

async function listOf({ adminApi }: Servers, path: string): Promise<readonly Listed[]> {
  return z.object({ items: z.array(Listed) }).parse(await adminApi.need('GET', path)).items;
}

function nameOf({ metadata }: Listed): string {
  return `${metadata.namespace}/${metadata.name}`;
}

function watchCluster({ adminApi }: Servers): { readonly log: ClusterLog; close(): Promise<void> } {
  const log = new ClusterLog();
  const watches = [
    adminApi.watch('/api/v1/secrets', (object) => log.noteSecret(object)),
    adminApi.watch('/apis/apps/v1/deployments', (object) => log.noteDeployment(object)),
  ];
  return { log, close: async () => void (await Promise.all(watches.map((stop) => stop()))) };
}
