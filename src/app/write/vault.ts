/** Connects `chatelaine write` to the Vault that the person's own Vault CLI uses. No address comes from the line. */

import type { RequestAsBot } from '../../adapters/clients/vault/bot-client.ts';
import { fetchClusterId } from '../../adapters/clients/vault/connect.ts';
import { getMetadata, getVersionKeys } from '../../adapters/clients/vault/read.ts';
import { sendRequest } from '../../adapters/clients/vault/request.ts';
import type { Call } from '../../core/async/call.ts';
import type { Clock } from '../../core/clock.ts';
import { isKnownError } from '../../core/errors.ts';
import type { VaultMount, VaultPath } from '../../core/names/names.ts';
import type { KeyPath, SecretMetadata } from '../../core/ports/vault.ts';
import { trimEndSlashes } from '../../core/text.ts';
import { url } from '../../setup/config/schema/fields.ts';
import { connectTo, type LoggedIn } from '../../worker/vault-session.ts';
import { readVersion } from '../../worker/versions.ts';
import {
  type Environment,
  readOwnAddress,
  readOwnNetwork,
  readOwnSetting,
  readOwnToken,
} from '../connect/vault-cli.ts';
import { refusal } from './errors.ts';
import { keysOf } from './payloads.ts';

type Versions = Pick<SecretMetadata, 'currentVersion' | 'versions'>;

export interface OwnVault extends LoggedIn {
  readonly address: string;
  readonly namespace: string;
  clusterId(): Promise<string | undefined>;
  /** Undefined if the token may not read it. */
  metadata(path: VaultPath): Promise<Versions | undefined>;
  /** The newest version's keys. Undefined if the token may read neither those nor the values. */
  keys(path: VaultPath): Promise<readonly KeyPath[] | undefined>;
}

/** Sends no request yet. The caller closes `connection.transport`. Throws vault-login and config-invalid. */
export function openOwnVault(env: Environment, mount: VaultMount, clock: Clock, call: Call): OwnVault {
  const given = readOwnAddress(env);
  if (given === undefined || !url.safeParse(given).success)
    throw refusal(
      'VAULT_ADDR or BAO_ADDR must be set to an http:// or https:// URL without a password',
      'Set it, and log in with the Vault CLI.',
      'vault-login',
    );
  const address = trimEndSlashes(given);
  const token = readOwnToken(env);
  if (token !== undefined && !/^[\x21-\x7e]+$/.test(token))
    throw refusal(
      'your Vault token isn’t valid',
      'Log in with the Vault CLI, or set VAULT_TOKEN.',
      'vault-login',
    );
  const namespace = readOwnSetting(env, 'NAMESPACE') ?? '';
  const connection = connectTo({ address, namespace, ...readOwnNetwork(env, address), clock });
  // A Vault Agent at that address may add a token of its own.
  const headers: LoggedIn['headers'] = token === undefined ? {} : { 'x-vault-token': token };
  const session = { connection, headers, signal: call.signal };
  const send: RequestAsBot = (info, request) =>
    sendRequest(connection, info, { ...request, headers: session.headers }, call.signal);
  const kv = { mount, send, clock };
  return {
    ...session,
    address,
    namespace,
    clusterId: () => fetchClusterId(address, connection, call.signal),
    metadata: (path) => orUnread<Versions>(getMetadata(kv, path, call), { currentVersion: 0, versions: [] }),
    keys: async (path) =>
      (await orUnread<readonly KeyPath[]>(getVersionKeys(kv, path, 'current', call), [])) ??
      orUnread(
        readVersion(session, { mount, path }).then((read) => (read ? keysOf(read.data) : [])),
        [],
      ),
  };
}

async function orUnread<Found>(
  reading: Promise<Found>,
  ifMissing: NoInfer<Found>,
): Promise<Found | undefined> {
  try {
    return await reading;
  } catch (error) {
    if (isKnownError(error, 'vault-missing', 'vault-deleted')) return ifMissing;
    if (isKnownError(error, 'vault-denied')) return undefined;
    throw error;
  }
}
