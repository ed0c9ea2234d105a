/** Applies random ExternalSecrets to a cluster, writes a key to Vault, and records the prediction and the result. */

import { predictEffects } from '../../../src/adapters/external-secrets/effects/predict.ts';
import { readExternalSecret } from '../../../src/adapters/external-secrets/external-secret.ts';
import { SecretIndex } from '../../../src/adapters/external-secrets/secret-index.ts';
import { readStore } from '../../../src/adapters/external-secrets/stores/stores.ts';
import { syncedResourceVersion } from '../../../src/adapters/external-secrets/sync/synced-version.ts';
import { KeyName, VaultPath } from '../../../src/core/names/names.ts';
import type { OutlineSource, SecretEffect, VaultWrite } from '../../../src/core/ports/secret-sync.ts';
import { createDice } from '../../load/storm/dice.ts';
import type { Answer, Api } from '../servers/api.ts';
import { until } from '../servers/until.ts';
import type { VaultCall } from '../support.ts';
import { type RandomSpec, randomSpec } from './random-spec.ts';
import { type Contents, randomContents } from './random-vault.ts';

export interface Servers {
  /** As an administrator. */
  readonly api: Api;
  /** As root. */
  readonly vault: VaultCall;
  /** The bot's own Vault client. */
  readonly outline: OutlineSource;
  /** The name of a ClusterSecretStore for the mount `kv`. */
  readonly store: string;
}

type Body = Answer['body'];

type SecretData = Readonly<Record<string, string>>;

export interface Case extends RandomSpec {
  readonly name: string;
  readonly write: VaultWrite;
  /** Undefined if the bot doesn't count the ExternalSecret as a reader of the path. */
  readonly effect: SecretEffect | undefined;
  /** The Secret's data before and after the write. Undefined if the operator couldn't sync the spec. */
  readonly secret: { readonly before: SecretData; readonly after: SecretData } | undefined;
}

const casesPerRound = 25;

export const group = '/apis/external-secrets.io/v1';

/** Runs rounds until at least `count` ExternalSecrets have synced. */
export async function runRounds(servers: Servers, seed: string, count: number): Promise<readonly Case[]> {
  const cases: Case[] = [];
  for (let round = 0; cases.filter(({ secret }) => secret).length < count; round += 1) {
    const added = await runRound(servers, seed, round);
    if (!added.some(({ secret }) => secret)) throw new Error(`no ExternalSecret synced in round ${round}`);
    cases.push(...added);
  }
  return cases;
}

async function runRound(servers: Servers, seed: string, round: number): Promise<readonly Case[]> {
  const { api, vault, store } = servers;
  const dice = createDice(`${seed} ${round}`);
  const contents = randomContents(dice);
  const specs = Array.from({ length: casesPerRound }, (_, index) => ({
    name: `case-${round}-${index}`,
    ...randomSpec(dice.for(String(index)), contents),
  }));
  const namespace = `round-${round}`;
  const collection = `${group}/namespaces/${namespace}/externalsecrets`;
  await fillVault(vault, contents);
  await api.need('POST', '/api/v1/namespaces', {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name: namespace },
  });
  await Promise.all(
    specs.map(({ name, spec }) =>
      api.need('POST', collection, {
        apiVersion: 'external-secrets.io/v1',
        kind: 'ExternalSecret',
        metadata: { name },
        spec: { secretStoreRef: { kind: 'ClusterSecretStore', name: store }, ...spec },
      }),
    ),
  );
  const synced = await waitForSyncs(api, collection);
  const before = await readSecrets(api, namespace);
  const { written, key, patch } = contents;
  const write = { path: VaultPath.parse(written.path), keys: [KeyName.parse(key)] };
  const effects = await predict(servers, synced, write);

  await need(vault('PATCH', `kv/data/${written.path}`, { options: { cas: 2 }, data: patch }));
  const annotation = { metadata: { annotations: { 'force-sync': 'after-write' } } };
  await Promise.all(
    synced.map(({ metadata }) => api.patch('merge', `${collection}/${metadata.name}`, annotation)),
  );
  const names = new Set((await waitForSyncs(api, collection)).map(({ metadata }) => metadata.name));
  const after = await readSecrets(api, namespace);

  await Promise.all(contents.secrets.map(({ path }) => need(vault('DELETE', `kv/metadata/${path}`))));
  return specs.map((each) => ({
    ...each,
    write,
    effect: effects.find(({ reader }) => reader.name === each.name),
    secret: names.has(each.name)
      ? { before: before.get(each.name) ?? {}, after: after.get(each.name) ?? {} }
      : undefined,
  }));
}

export async function need(answer: Promise<Answer>): Promise<void> {
  const { status, body } = await answer;
  if (status >= 300) throw new Error(`Vault responded with ${status} ${JSON.stringify(body)}`);
}

async function fillVault(vault: VaultCall, { secrets }: Contents): Promise<void> {
  await Promise.all(
    secrets.map(async ({ path, versions, tags }) => {
      for (const [cas, data] of versions.entries())
        await need(vault('POST', `kv/data/${path}`, { options: { cas }, data }));
      await need(vault('POST', `kv/metadata/${path}`, { custom_metadata: tags }));
    }),
  );
}

export const isSynced = ({ metadata, status }: Body) =>
  status?.syncedResourceVersion === syncedResourceVersion(metadata);

const hasFailed = ({ status }: Body) => status?.conditions?.[0]?.status === 'False';

/** Returns the ExternalSecrets that synced. Deletes the others, which the operator would keep retrying. */
async function waitForSyncs(api: Api, collection: string): Promise<readonly Body[]> {
  const items = await until<Body[]>(
    async () => {
      const list = await api.need('GET', collection);
      const current = list.items.filter(({ metadata }: Body) => metadata.deletionTimestamp === undefined);
      return current.every((each: Body) => isSynced(each) || hasFailed(each)) && current;
    },
    { what: `${collection} to sync`, pollMs: 150 },
  );
  const failed = items.filter((each) => !isSynced(each));
  await Promise.all(failed.map(({ metadata }) => api.need('DELETE', `${collection}/${metadata.name}`)));
  return items.filter((each) => isSynced(each));
}

export async function readSecrets(api: Api, namespace: string): Promise<ReadonlyMap<string, SecretData>> {
  const { items } = await api.need('GET', `/api/v1/namespaces/${namespace}/secrets`);
  return new Map(items.map(({ metadata, data }: Body) => [metadata.name, data]));
}

export async function indexOf({ api, store }: Servers, objects: readonly Body[]): Promise<SecretIndex> {
  const manifest = await api.need('GET', `${group}/clustersecretstores/${store}`);
  const index = new SecretIndex({ addresses: [manifest.spec.provider.vault.server], mount: 'kv' });
  index.putStore(readStore('ClusterSecretStore', manifest));
  for (const object of objects) index.put(readExternalSecret(object));
  return index;
}

async function predict(
  servers: Servers,
  objects: readonly Body[],
  write: VaultWrite,
): Promise<readonly SecretEffect[]> {
  return predictEffects(await indexOf(servers, objects), write, servers.outline, {
    signal: AbortSignal.timeout(60_000),
    requestId: 'r-diff',
  });
}
