/** Builds the bot's configuration for the playground's homelab. */

import { permissionNames } from '../src/engine/permissions/permissions.ts';
import { freePort } from './free-port.ts';
import { accounts, issuer } from './git-host/seed.ts';
import { channels, people } from './slack/seed.ts';

/** The addresses of the homelab's servers, and the paths of the files that a bot pod would have mounted. */
interface HomelabEndpoints {
  readonly slackApiUrl: string;
  readonly vault: {
    readonly address: string;
    /** Other URLs under which the SecretStores refer to this Vault. */
    readonly knownAs?: readonly string[];
    readonly replicas: readonly { readonly name: string; readonly address: string }[];
  };
  readonly kubernetes: { readonly server: string; readonly tokenFile: string; readonly caFile?: string };
  readonly vaultTokenFile: string;
}

/** The permissions of the homelab's users. */
export const grants = [
  {
    to: ['platform-admins'],
    may: [...permissionNames],
    namespaces: ['*'],
  },
  {
    to: ['media-team'],
    may: ['read', 'rotate', 'set', 'sync', 'policy', 'freeze', 'propose', 'remove', 'lease'],
    namespaces: ['media', 'home'],
    paths: ['media/**', 'home/**', 'sonarr', 'radarr', 'prowlarr', 'database/static-creds/wallabag-*'],
  },
  { to: [people.viewer], may: ['read'], namespaces: ['*'] },
  {
    to: ['terminal'],
    may: ['read', 'rotate', 'set', 'sync', 'policy', 'freeze', 'thaw'],
    namespaces: ['*'],
  },
];

/**
 * The configuration sections that differ if Argo CD deploys the homelab. `gitops.paths` tells the bot where in the
 * repository to put the ExternalSecret of a new app.
 */
export const argoCdConfiguration = {
  gitops: { issuer: { name: issuer }, paths: { application: 'apps/{namespace}/{app}/externalsecret.yaml' } },
};

/** Environment variables with the keys that the bot and the CLI use to sign the records they store, such as freezes. */
export const signingKeys = {
  SIGNING_KEYS: 'a-key-of-the-playgrounds-bot-that-nobody-guesses',
  TERMINAL_KEYS: 'a-key-of-the-playgrounds-terminal-that-nobody-guesses',
};

/** The `signing` section of the configuration, which refers to the variables in `signingKeys`. */
export const signing = { keys: { env: 'SIGNING_KEYS' }, terminalKeys: { env: 'TERMINAL_KEYS' } };

/** Returns a typical configuration for this homelab. Tokens and signing keys come from environment variables. */
export function usualConfiguration({
  slackApiUrl,
  vault,
  kubernetes,
  vaultTokenFile,
}: HomelabEndpoints): object {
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
    limits: { ...playgroundLimits, settleSeconds: 0, watchSeconds: 0 },
    signing,
    log: { level: 'warn' },
  };
}

/** Short enough to try things out quickly, but the settle time is long enough to see. */
export const playgroundLimits = { pauseSeconds: 0, syncSeconds: 15, rolloutSeconds: 30, settleSeconds: 3 };

/** Maps Slack users to their Git host accounts. */
export const peopleOnHost = {
  [people.requester]: [accounts.requester],
  [people.admin]: [accounts.admin],
  [people.viewer]: [accounts.viewer],
};

/** Overrides for the `git` section in a one-person homelab, where merging counts as approval. */
export const aloneOnHost = {
  approval: 'anybody',
  people: { [people.requester]: [accounts.requester] },
};

/**
 * Returns a `web` section with free local ports for the bot's health checks and for its one-time page, the web form
 * on which a user enters a secret value.
 */
export async function pageOnLoopback(): Promise<{ readonly web: object }> {
  const [health, page] = [await freePort(), await freePort()];
  return { web: { port: health, page: { port: page, publicUrl: `http://127.0.0.1:${page}` } } };
}
