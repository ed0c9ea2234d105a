import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Received } from '../../playground/http-stand-in.ts';
import { app } from '../../playground/slack/seed.ts';
import type { SlackStandIn } from '../../playground/slack/stand-in.ts';
import { receivedPlaces } from '../scenarios/bot/everywhere.ts';
import type { Place, SearchedValue } from '../scenarios/bot/find-leaks.ts';
import { readEtcd } from './etcd.ts';
import type { RealCluster } from './servers/cluster.ts';
import { type BotFiles, type VaultCall, vaultCall } from './support.ts';

/** A cluster that a bot has used, and all traffic between them. */
export interface Seen {
  readonly cluster: RealCluster;
  readonly slack: SlackStandIn;
  /** What the bot wrote to its standard output and standard error. */
  readonly output: string;
  readonly transcript: readonly Received[];
  /** The bot's token for the mock Git host. */
  readonly gitToken: string;
  /** The names of the secrets that the bot used, under `media/`. */
  readonly names: readonly string[];
}

const rootOf = ({ vault }: RealCluster): VaultCall => vaultCall(vault.address, vault.rootToken);

/** The newest version of a secret. */
export async function versionOf(cluster: RealCluster, name: string): Promise<number> {
  return (await rootOf(cluster)('GET', `kv/metadata/media/${name}`)).body.data.current_version;
}

/** The values of every Vault version and every attempted write. */
export async function secretValues({ cluster, names, transcript }: Seen): Promise<readonly SearchedValue[]> {
  const values = new Map<string, string>();
  const note = (name: string, data: Record<string, string>): void => {
    for (const [key, value] of Object.entries(data)) values.set(value, `${name} ${key}`);
  };
  for (const name of names) {
    for (let version = await versionOf(cluster, name); version > 0; version -= 1) {
      const { body } = await rootOf(cluster)('GET', `kv/data/media/${name}?version=${version}`);
      note(`media/${name} v${version}`, body.data.data);
    }
  }
  for (const { method, url, body } of transcript) {
    if (['PATCH', 'POST'].includes(method) && url.startsWith('/v1/kv/data/'))
      note(`written ${url}`, JSON.parse(body).data);
  }
  return [...values].map(([value, name]) => ({ name, value, mayBeAt: isAtHome }));
}

const homes = [
  'vault body PATCH /v1/kv/data/media/',
  'vault body POST /v1/kv/data/media/',
  'etcd /registry/secrets/media/',
];

/** The allowed locations of a value under `media/`: the write to Vault, and a Secret. */
export function isAtHome({ at }: Place): boolean {
  return homes.some((home) => at.startsWith(home));
}

/** The bot's own tokens. Each is allowed only in one header or in the login request to its own server. */
export async function ownTokens(
  { transcript, gitToken }: Seen,
  files: BotFiles,
): Promise<readonly SearchedValue[]> {
  const vaultTokens = new Set(transcript.flatMap(({ headers }) => headers['x-vault-token'] ?? []));
  const [kubernetesToken, loginToken] = await Promise.all([
    readFile(files.kubernetesToken, 'utf8'),
    readFile(files.vaultToken, 'utf8'),
  ]);
  return [
    own('Slack bot token', app.botToken, 'slack header authorization'),
    own('Slack app token', app.appToken, 'slack header authorization'),
    own('Git token', gitToken, 'git-host header authorization'),
    own('Kubernetes token', kubernetesToken, 'kubernetes header authorization'),
    own('login token', loginToken, 'vault body POST /v1/auth/kubernetes/login'),
    ...[...vaultTokens].map((token) => own('Vault token', token, 'vault header x-vault-token')),
  ];
}

function own(name: string, value: string, home: string): SearchedValue {
  return { name, value, whole: true, mayBeAt: ({ at }) => at === home };
}

/** The bot's requests, messages and log, every server's log, and every revision in etcd. */
export async function everywhere({
  cluster,
  slack,
  output,
  transcript,
  names,
}: Seen): Promise<readonly Place[]> {
  const logs = (await readdir(cluster.folder)).filter((name) => name.endsWith('.log'));
  const readLog = async (name: string): Promise<Place> => ({
    at: name,
    text: asRead(await readFile(join(cluster.folder, name), 'utf8')),
  });
  const customMetadata = async (name: string): Promise<Place> => {
    const { body } = await rootOf(cluster)('GET', `kv/metadata/media/${name}`);
    return { at: `custom_metadata of ${name}`, text: JSON.stringify(body.data.custom_metadata) };
  };
  const keys = await readEtcd(cluster);
  return [
    ...receivedPlaces(transcript),
    { at: 'Slack messages', text: JSON.stringify(slack.history) },
    { at: 'log', text: output },
    ...(await Promise.all(logs.map(readLog))),
    ...(await Promise.all(names.map(customMetadata))),
    ...keys.map(({ key, values }) => ({ at: `etcd ${key}`, text: asRead(values.join('\n')) })),
  ];
}

/** Go escapes three characters in JSON that other encoders don't. */
function asRead(text: string): string {
  return text.replaceAll('\\u003c', '<').replaceAll('\\u003e', '>').replaceAll('\\u0026', '&');
}
