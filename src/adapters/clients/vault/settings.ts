/** Accesses Vault's settings and metadata with a user's own token, for `chatelaine init`. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import type { VaultProduct } from '../../../core/cards/shell-command.ts';
import { type Clock, systemClock } from '../../../core/clock.ts';
import { amendError, type ChatelaineError, errorBeforeChange, isKnownError } from '../../../core/errors.ts';
import type { VaultMount } from '../../../core/names/names.ts';
import type { Vault } from '../../../core/ports/vault.ts';
import { trimEndSlashes } from '../../../core/text.ts';
import { Transport } from '../http.ts';
import type { Network } from '../pool.ts';
import { annotate, type LockingKv } from './annotate.ts';
import { queryInfo, type RequestInfo, responseError, updateInfo } from './errors.ts';
import { ProductDetector } from './product.ts';
import { getKeyNames, getMetadata } from './read.ts';
import { type ApiRequest, apiPath, openClient, sendRequest } from './request.ts';

export interface SettingsOptions extends Network {
  readonly address: string;
  readonly namespace?: string | undefined;
  /** Returns the user's own token. It is read for every request. */
  readonly token: () => string;
  readonly clock?: Clock;
}

const SettingResponse = z.object({ data: z.record(z.string(), z.unknown()) });

/**
 * Opens a client for policies, roles and other settings, using the user's own token. The caller chooses the paths,
 * and must not use it for secrets.
 */
export function openSettings({
  address,
  namespace,
  token,
  clock = systemClock,
  ...network
}: SettingsOptions) {
  const transport = new Transport(network.tls, network.proxy, network);
  const connection = {
    send: openClient(trimEndSlashes(address), namespace, transport),
    transport,
    clock,
    random: Math.random,
  };
  const send = async (
    info: RequestInfo,
    request: Partial<ApiRequest> & Pick<ApiRequest, 'method'>,
    call: Call,
  ) => {
    const headers = { 'x-vault-token': token() };
    const response = await sendRequest(
      connection,
      info,
      { path: apiPath(info.path), ...request, headers },
      call.signal,
    ).catch((error: unknown) => {
      // The usual advice is about the bot's configuration, which this client doesn't use.
      const next =
        'Check VAULT_ADDR (or BAO_ADDR). If Vault uses a private CA, set VAULT_CACERT (or BAO_CACERT) to the file with its certificate. If the certificate has another name than the address, set VAULT_TLS_SERVER_NAME.';
      throw isKnownError(error, 'vault-unreachable') ? amendError(error, { next }) : error;
    });
    if (response.status === 403) throw userDeniedError(info);
    return response;
  };
  return {
    async read(path: string, call: Call): Promise<Readonly<Record<string, unknown>> | undefined> {
      const info = queryInfo('read', path, `reading ${path}`);
      const response = await send(info, { method: 'GET' }, call);
      // Vault returns 400 for an audit header that isn't configured.
      if (response.status === 404 || response.status === 400) return undefined;
      if (response.status !== 200) throw responseError(info, response);
      return SettingResponse.safeParse(response.body).data?.data;
    },
    async write(path: string, json: Readonly<Record<string, unknown>>, call: Call): Promise<void> {
      // Each write sets the complete desired state, so it is safe to retry.
      const info: RequestInfo = { ...updateInfo(path, `writing ${path}`), isRepeatable: true };
      const response = await send(info, { method: 'POST', json }, call);
      if (response.status === 404) throw notMountedError(info);
      if (response.status !== 200 && response.status !== 204) throw responseError(info, response);
    },
    /** Has no access to values. It takes no lock, because the bot's Leases may not exist yet. */
    kv(mount: VaultMount): Pick<Vault, 'metadata' | 'keys' | 'annotate'> {
      const kv: LockingKv = {
        mount,
        send,
        clock,
        random: connection.random,
        lock: (_path, call, work) => work(call),
      };
      return {
        metadata: (path, call) => getMetadata(kv, path, call),
        keys: (path, call) => getKeyNames(kv, path, call),
        annotate: (path, change, call) => annotate(kv, path, change, call),
      };
    },
    async product(call: Call): Promise<VaultProduct | undefined> {
      const detector = new ProductDetector(connection);
      await detector.detect(address, call.signal);
      return detector.product;
    },
    close: () => transport.close(),
  };
}

function userDeniedError({ activity, capability, path }: RequestInfo): ChatelaineError {
  return errorBeforeChange({
    code: 'vault-denied',
    activity,
    problem: `your token has expired or doesn’t have permission to ${capability} ${path}`,
    next: 'Log in to Vault as an admin and run the command again. Your existing settings will be kept.',
  });
}

function notMountedError({ activity, path }: RequestInfo): ChatelaineError {
  return errorBeforeChange({
    code: 'vault-missing',
    activity,
    problem: 'nothing is mounted at that path',
    next: `Enable ${path.split('/')[1]} first, as shown in manifests/vault/setup.sh.`,
  });
}
