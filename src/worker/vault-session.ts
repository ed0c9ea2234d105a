/** Logs in to Vault for the duration of one action of the worker. */

import { Transport } from '../adapters/clients/http.ts';
import type { Network } from '../adapters/clients/pool.ts';
import type { LockingKv } from '../adapters/clients/vault/annotate.ts';
import { logIn, type VaultAuth } from '../adapters/clients/vault/auth.ts';
import { openClient, sendRequest, type VaultConnection } from '../adapters/clients/vault/request.ts';
import { type Clock, systemClock } from '../core/clock.ts';
import { type ErrorCode, isKnownError } from '../core/errors.ts';
import type { VaultMount } from '../core/names/names.ts';
import type { ReportedFailure } from '../core/ports/worker-job.ts';
import { trimEndSlashes } from '../core/text.ts';
import { WorkerError } from './error.ts';

export interface VaultAccess extends Network {
  readonly address: string;
  readonly namespace?: string | undefined;
  /** The CA certificates (PEM) to trust instead of the default ones. They replace `tls`. */
  readonly ca?: string | undefined;
  /** The worker's ServiceAccount, or a function that returns a user's own token. */
  readonly auth: VaultAuth | (() => string);
  readonly clock?: Clock;
}

export interface LoggedIn {
  readonly connection: VaultConnection;
  readonly headers: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
}

/** The caller closes the transport. */
export function connectTo(access: Omit<VaultAccess, 'auth'>): VaultConnection {
  const { address, namespace, ca, tls, proxy, headers, socketPath, clock = systemClock } = access;
  const transport = new Transport(ca ?? tls, proxy, { headers, socketPath });
  const send = openClient(trimEndSlashes(address), namespace, transport);
  return { send, transport, clock, random: Math.random };
}

/** Lets a session use the bot's KV client. It has no lock, so a patch must not depend on the metadata. */
export function kvOf({ connection, headers, signal }: LoggedIn, mount: VaultMount): LockingKv {
  return {
    ...connection,
    mount,
    send: (info, request) => sendRequest(connection, info, { ...request, headers }, signal),
    // With this, a patch only needs to read the metadata if OpenBao requires `metadata_cas`.
    hasMetadataCas: true,
    lock: (_path, call, work) => work(call),
  };
}

/** Threat: an error may contain a value, so every error becomes a code, and nothing else about it is kept. */
export async function withVaultSession<Result>(
  { auth, ...access }: VaultAccess,
  signal: AbortSignal,
  action: (vault: LoggedIn) => Promise<Result>,
): Promise<Result | ReportedFailure> {
  const connection = connectTo(access);
  try {
    const token = typeof auth === 'function' ? auth() : (await logIn(connection, auth, signal)).token;
    return await action({ connection, headers: { 'x-vault-token': token }, signal });
  } catch (error) {
    if (error instanceof WorkerError) return error.reason;
    return (isKnownError(error) ? failures[error.code] : undefined) ?? 'vault-unexpected';
  } finally {
    await connection.transport.close();
  }
}

const failures: Partial<Record<ErrorCode, ReportedFailure>> = {
  'vault-sealed': 'vault-sealed',
  'vault-unreachable': 'vault-unreachable',
  'deadline-passed': 'vault-unreachable',
  'vault-login': 'vault-login',
  'vault-denied': 'vault-denied',
};
