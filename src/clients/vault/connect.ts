/** Builds the `Vault` port from the configuration. */

import { readFileSync } from 'node:fs';
import { z } from 'zod';
import { type Call, type Clock, systemClock } from '../../core/call.ts';
import { ChatelaineError } from '../../core/errors.ts';
import type { Log } from '../../core/log.ts';
import type { VaultMount } from '../../core/names.ts';
import { trimEndSlashes, trimSlashes } from '../../core/text.ts';
import type { Inspector } from '../../ports/inspector.ts';
import type { Vault } from '../../ports/vault.ts';
import { Transport } from '../http.ts';
import { createVaultInspector, type VaultInspection } from './inspect.ts';
import {
  getAccessEnd,
  getAccessTerms,
  getAccessTicket,
  getMetadata,
  getProperties,
  getVersionKeys,
  type Kv,
  listAccessLogins,
  listNames,
  readDynamicRole,
  readStaticRole,
} from './read.ts';
import { fetchReplicas, type ReplicaAddress, readRaft } from './replicas.ts';
import {
  type ApiRequest,
  type Attempt,
  answerFault,
  apiPath,
  openClient,
  sendRequest,
  type Wire,
} from './request.ts';
import { createBotClient, Session, type VaultAuth } from './session.ts';
import { annotate, createSecret, deleteVersions, patchSecret, rotateStaticRole } from './write.ts';

export interface VaultOptions {
  /** The URL of the Service for the active node: `http://vault.security.svc:8200`. */
  readonly address: string;
  readonly namespace?: string;
  readonly mount: VaultMount;
  readonly auth: VaultAuth;
  /** The URL of each Vault node, needed because the Service hides sealed nodes. Default: `address` as the only node. */
  readonly replicas?: readonly ReplicaAddress[];
  /** PEM file of the CA that signed the server's certificate. */
  readonly caFile?: string;
  readonly log: Log;
  readonly clock?: Clock;
  /** Returns a number from 0 to 1. Adds jitter to renewals and retries. */
  readonly random?: () => number;
}

export interface VaultAdapter {
  readonly vault: Vault;
  /** Creates the doctor checks. */
  inspector(reads: VaultInspection['reads']): Inspector;
  /** Logs in and keeps the token renewed in the background. If this isn't called, the first request logs in. */
  start(): void;
  /** Stops renewing, revokes the token and closes all connections. */
  close(): Promise<void>;
}

/**
 * Creates the adapter for one KV v2 mount, without sending any request. Throws config-invalid if the CA file can't be
 * read.
 */
export function connectVault(options: VaultOptions): VaultAdapter {
  const { mount, auth, log, clock = systemClock, random = Math.random } = options;
  const address = trimEndSlashes(options.address);
  const transport = new Transport(options.caFile === undefined ? undefined : readCa(options.caFile));
  const wire: Wire = { ask: openClient(address, options.namespace, transport), transport, clock, random };
  const session = new Session(wire, auth, log);
  const kv: Kv = { mount, ask: createBotClient(wire, session, log), clock };
  const configured = options.replicas ?? [];
  const replicas = configured.length > 0 ? configured : [{ name: new URL(address).hostname, address }];
  const vault: Vault = {
    mount,
    identity: `${trimSlashes(options.namespace ?? '')}|${mount}`,
    metadata: (path, call) => getMetadata(kv, path, call),
    properties: (path, call) => getProperties(kv, path, call),
    versionKeys: (path, version, call) => getVersionKeys(kv, path, version, call),
    list: (prefix, call) => listNames(kv, prefix, call),
    create: (path, values, call) => createSecret(kv, path, values, call),
    patch: (path, values, cas, call) => patchSecret(kv, path, { values, cas }, call),
    annotate: (path, entries, call) => annotate(kv, path, entries, call),
    deleteVersions: (path, versions, call) => deleteVersions(kv, path, versions, call),
    staticRole: (role, call) => readStaticRole(kv.ask, role, call),
    dynamicRole: (role, call) => readDynamicRole(kv.ask, role, call),
    rotateRole: (role, call) => rotateStaticRole(kv.ask, role, call),
    accessTerms: (role, person, call) => getAccessTerms(kv.ask, { ...role, person }, call),
    accessTicket: (role, person, ticket, call) => getAccessTicket(kv.ask, { ...role, person, ticket }, call),
    accessLogins: (role, call) => listAccessLogins(kv.ask, role, call),
    accessEnd: (role, login, call) => getAccessEnd(kv.ask, { ...role, login }, call),
    replicas: ({ signal }) => fetchReplicas(replicas, { transport, clock }, signal),
    raft: (call) => readRaft(kv, call),
    session: () => session.describe(),
  };
  return {
    vault,
    inspector: (reads) => createVaultInspector({ wire, mount, auth, replicas, reads }),
    start: () => session.start(),
    async close() {
      await session.close();
      await transport.close();
    },
  };
}

function readCa(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    throw new ChatelaineError({
      code: 'config-invalid',
      doing: 'connecting to Vault',
      wrong: `${file} can not be read`,
      state: 'Nothing was started.',
      next: 'Look at vault.caFile in the configuration.',
    });
  }
}

export interface SettingsOptions {
  readonly address: string;
  readonly namespace?: string | undefined;
  /** Returns the user's own token. It is read for every request. */
  readonly token: () => string;
  readonly clock?: Clock;
}

const Found = z.object({ data: z.record(z.string(), z.unknown()) });

/**
 * Opens a client for policies, roles and other settings, using the user's own token. The caller chooses the paths,
 * and must not use it for secrets.
 */
export function openSettings({ address, namespace, token, clock = systemClock }: SettingsOptions) {
  const transport = new Transport();
  const wire = {
    ask: openClient(trimEndSlashes(address), namespace, transport),
    transport,
    clock,
    random: Math.random,
  };
  const ask = async (attempt: Attempt, request: Pick<ApiRequest, 'method' | 'json'>, call: Call) => {
    const headers = { 'x-vault-token': token() };
    const answer = await sendRequest(
      wire,
      attempt,
      { ...request, path: apiPath(attempt.path), headers },
      call.signal,
    );
    if (answer.status === 403) throw deniedToPerson(attempt);
    return answer;
  };
  return {
    async read(path: string, call: Call): Promise<Readonly<Record<string, unknown>> | undefined> {
      const attempt: Attempt = { doing: `reading ${path}`, path, capability: 'read', writes: false };
      const answer = await ask(attempt, { method: 'GET' }, call);
      // Vault returns 400 for an audit header that isn't configured.
      if (answer.status === 404 || answer.status === 400) return undefined;
      if (answer.status !== 200) throw answerFault(attempt, answer);
      return Found.safeParse(answer.body).data?.data;
    },
    async write(path: string, json: Readonly<Record<string, unknown>>, call: Call): Promise<void> {
      // Each write sets the complete desired state, so it is safe to retry.
      const attempt: Attempt = {
        doing: `writing ${path}`,
        path,
        capability: 'update',
        writes: true,
        isRepeatable: true,
      };
      const answer = await ask(attempt, { method: 'POST', json }, call);
      if (answer.status === 404) throw notEnabled(attempt);
      if (answer.status !== 200 && answer.status !== 204) throw answerFault(attempt, answer);
    },
    close: () => transport.close(),
  };
}

function deniedToPerson({ doing, capability, path }: Attempt): ChatelaineError {
  return new ChatelaineError({
    code: 'vault-denied',
    doing,
    wrong: `your token may not ${capability} ${path}, or has ended`,
    state: 'Nothing changed.',
    next: 'Log in to Vault as somebody who may, and run it again: what is there already is left as it is.',
  });
}

function notEnabled({ doing, path }: Attempt): ChatelaineError {
  return new ChatelaineError({
    code: 'vault-missing',
    doing,
    wrong: 'nothing is mounted there',
    state: 'Nothing changed.',
    next: `Enable it first: manifests/vault/setup.sh does, for a Vault that has no login for ${path.split('/')[1]} yet.`,
  });
}
