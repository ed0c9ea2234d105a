/** Connects `chatelaine write` to the Vault that the person's own Vault CLI uses. No address comes from the line. */

import { fetchClusterId } from '../../adapters/clients/vault/connect.ts';
import { isFromVault } from '../../adapters/clients/vault/errors.ts';
import { getMetadata, getVersionKeys } from '../../adapters/clients/vault/read.ts';
import { checkFingerprint } from '../../changes/entry/fingerprint.ts';
import type { WriteLine } from '../../changes/entry/line.ts';
import { fallBackOn } from '../../core/errors.ts';
import type { VaultPath } from '../../core/names/names.ts';
import type { KeyPath, SecretMetadata } from '../../core/ports/vault.ts';
import { connectTo, kvOf, type LoggedIn } from '../../worker/vault-session.ts';
import { readVersion } from '../../worker/versions.ts';
import {
  findAddressVariable,
  readOwnAddress,
  readOwnRoute,
  readOwnSetting,
  readOwnToken,
} from '../connect/vault-cli.ts';
import type { Entry } from './enter.ts';
import { logIn, refusal, withoutCli } from './errors.ts';
import { keysOf } from './payloads.ts';

type Versions = Pick<SecretMetadata, 'currentVersion' | 'versions'>;

export interface OwnVault extends LoggedIn {
  readonly address: string;
  readonly namespace: string;
  readonly clusterId: string | undefined;
  isLoggedOut(): Promise<boolean>;
  /** Undefined if the token may not read it. */
  metadata(path: VaultPath): Promise<Versions | undefined>;
  /** The newest version's keys. Undefined if the token may read neither those nor the values. */
  keys(path: VaultPath): Promise<readonly KeyPath[] | undefined>;
}

type Server = Pick<OwnVault, 'address' | 'namespace' | 'clusterId' | 'connection'>;

export function isOtherVault(line: WriteLine, server: Server): boolean {
  const facts = { ...server, createdTime: () => undefined, uid: () => undefined };
  return checkFingerprint(line, facts).different?.includes('vault') === true;
}

async function findServer({ env, clock, call }: Entry): Promise<Server> {
  const namespace = readOwnSetting(env, 'NAMESPACE') ?? '';
  const address = readOwnAddress(env) ?? '';
  const route = readOwnRoute(env, address);
  if (route === undefined) {
    const variable = findAddressVariable(env) ?? 'VAULT_ADDR or BAO_ADDR';
    const problem = `${variable} must be an http://, https:// or unix:// URL without a password`;
    throw refusal(problem, `Set it, and log in with the Vault CLI. ${withoutCli}`, 'vault-login');
  }
  const connection = connectTo({ ...route, namespace, clock });
  return {
    address,
    namespace,
    connection,
    clusterId: await fetchClusterId(route.address, connection, call.signal),
  };
}

/** Sends no token yet. The caller closes `connection.transport`. Throws vault-login and config-invalid. */
export async function openOwnVault(entry: Entry, line: WriteLine): Promise<OwnVault> {
  const { env, call } = entry;
  const token = readOwnToken(env);
  if (token !== undefined && !/^[\x21-\x7e]+$/.test(token))
    throw refusal('your Vault token isn’t valid', logIn, 'vault-login');
  // A Vault Agent may add a token of its own.
  const headers: LoggedIn['headers'] = token === undefined ? {} : { 'x-vault-token': token };
  const session = { ...(await findServer(entry)), headers, signal: call.signal };
  const kv = kvOf(session, line.mount);
  async function refuses(path: string): Promise<boolean> {
    const info = { activity: 'checking your login', path, capability: 'read', writes: false } as const;
    const response = await kv.send(info, { method: 'GET', path }, call);
    return response.status === 403 && isFromVault(response);
  }
  return {
    ...session,
    // A token without the default policy can't look itself up, but sees every mount in which it has a permission.
    isLoggedOut: async () =>
      (await refuses('auth/token/lookup-self')) && refuses(`sys/internal/ui/mounts/${line.mount}`),
    metadata: (path) => orUnread<Versions>(getMetadata(kv, path, call), { currentVersion: 0, versions: [] }),
    keys: async (path) =>
      (await orUnread<readonly KeyPath[]>(getVersionKeys(kv, path, 'current', call), [])) ??
      orUnread(
        readVersion(session, { mount: line.mount, path }).then((read) => (read ? keysOf(read.data) : [])),
        [],
      ),
  };
}

function orUnread<Found>(reading: Promise<Found>, ifMissing: NoInfer<Found>): Promise<Found | undefined> {
  return reading
    .catch(fallBackOn(['vault-missing', 'vault-deleted'], ifMissing))
    .catch(fallBackOn(['vault-denied'], undefined));
}
