import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { type EventEmitter, once } from 'node:events';
import { createServer } from 'node:net';
import { rights } from '../src/permissions/permissions.ts';
import { accounts } from './git-host/seed.ts';
import { channels, people } from './slack/seed.ts';

/** Where a homelab's servers are, and the files that a pod of the bot would find mounted. */
interface Places {
  readonly slackApiUrl: string;
  readonly vault: {
    readonly address: string;
    /** The name that the SecretStores use, if it isn't the address. */
    readonly knownAs?: readonly string[];
    readonly replicas: readonly { readonly name: string; readonly address: string }[];
  };
  readonly kubernetes: { readonly server: string; readonly tokenFile: string; readonly caFile?: string };
  readonly vaultTokenFile: string;
}

/** Who may do what in the homelab. */
export const grants = [
  {
    to: ['platform-admins'],
    may: [...rights],
    namespaces: ['*'],
  },
  {
    to: ['media-team'],
    may: ['read', 'rotate', 'set', 'sync', 'policy', 'freeze', 'propose', 'remove', 'lease'],
    namespaces: ['media', 'home'],
  },
  { to: [people.viewer], may: ['read'], namespaces: ['*'] },
  {
    to: ['terminal'],
    may: ['read', 'rotate', 'set', 'sync', 'policy', 'freeze', 'thaw'],
    namespaces: ['*'],
  },
];

/** What the bot signs its records with, and what a terminal signs with. */
export const signingKeys = {
  SIGNING_KEYS: 'a-key-of-the-playgrounds-bot-that-nobody-guesses',
  TERMINAL_KEYS: 'a-key-of-the-playgrounds-terminal-that-nobody-guesses',
};

/** The part of the configuration that refers to these variables. */
export const signing = { keys: { env: 'SIGNING_KEYS' }, terminalKeys: { env: 'TERMINAL_KEYS' } };

/** The configuration that a person would write for this homelab. Its environment has the tokens and keys. */
export function usualConfiguration({ slackApiUrl, vault, kubernetes, vaultTokenFile }: Places): object {
  return {
    slack: {
      botToken: { env: 'SLACK_BOT_TOKEN' },
      appToken: { env: 'SLACK_APP_TOKEN' },
      apiUrl: slackApiUrl,
    },
    vault: {
      address: vault.address,
      knownAs: vault.knownAs ?? [],
      auth: { kubernetes: { role: 'chatelaine', tokenFile: vaultTokenFile } },
      replicas: vault.replicas.map(({ name, address }) => ({ name, address })),
      people: { [people.requester]: 'robin', [people.admin]: 'ada' },
    },
    kubernetes,
    groups: { 'platform-admins': [people.admin], 'media-team': [people.requester] },
    grants,
    alerts: { channel: channels.platform, mention: ['platform-admins'] },
    recovery: { shareHolders: ['platform-admins'] },
    limits: { pauseSeconds: 0, syncSeconds: 15, rolloutSeconds: 30 },
    signing,
    log: { level: 'warn' },
  };
}

/** Which accounts of the Git host belong to whom. */
export const peopleOnHost = {
  [people.requester]: [accounts.requester],
  [people.admin]: [accounts.admin],
  [people.viewer]: [accounts.viewer],
};

/** Overrides for the section git, for a single person whose merge is the approval. */
export const aloneOnHost = {
  approval: 'anybody',
  people: { [people.requester]: [accounts.requester] },
};

/** The part of the configuration that makes the bot serve its one-time page on a free local port. */
export async function pageOnLoopback(): Promise<{ readonly web: object }> {
  const [health, page] = [await freePort(), await freePort()];
  return { web: { port: health, page: { port: page, publicUrl: `http://127.0.0.1:${page}` } } };
}

/** Below the ephemeral ports of Linux, macOS and Windows. */
const usualRange = { first: 16_000, end: 30_000 };

/**
 * A port for a server that starts later, or starts again. No process gets it from here a second time while this one
 * lives: the UDP port of the same number is held as its lock. It is even, since a Vault takes the next one as well.
 */
export async function freePort({ first, end } = usualRange): Promise<number> {
  const count = (end - first) / 2;
  const start = randomInt(count);
  for (let step = 0; step < count; step += 1) {
    const port = first + 2 * ((start + step) % count);
    const lock = createSocket('udp4').unref();
    if ((await listens(lock.bind(port, '127.0.0.1'))) && (await isUnused(port))) return port;
    lock.close();
  }
  throw new Error(`no port from ${first} to ${end} is free`);
}

async function isUnused(port: number): Promise<boolean> {
  const server = createServer().listen(port, '127.0.0.1');
  if (!(await listens(server))) return false;
  await once(server.close(), 'close');
  return true;
}

function listens(socket: EventEmitter): Promise<boolean> {
  return once(socket, 'listening').then(
    () => true,
    () => false,
  );
}
