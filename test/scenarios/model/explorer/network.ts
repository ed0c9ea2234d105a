/** Answers the worker's HTTP requests, DNS lookups and file reads in memory. Real I/O would race with simulated time. */

import dns from 'node:dns/promises';
import { promises, readFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { handleKv } from '../../../../playground/vault/kv-handlers.ts';
import type { KvStore } from '../../../../playground/vault/kv-store.ts';
import { type Request, Transport } from '../../../../src/adapters/clients/http.ts';
import { loadIssuer } from '../../../../src/worker/issuers/load.ts';
import type { Reply } from './servers.ts';

let answer: (request: Request) => Reply;

export function routeRequestsTo(handler: typeof answer): void {
  answer = handler;
}

export async function simulateNetwork(): Promise<void> {
  // The worker loads these when it first needs them.
  await Promise.all([
    loadIssuer('garage'),
    loadIssuer('grafana'),
    import('../../../../src/worker/logins/run.ts'),
    import('../../../../src/worker/logins/protocols/http.ts'),
  ]);
  Object.assign(promises, {
    readFile: async (...given: Parameters<typeof readFileSync>) => readFileSync(...given),
  });
  Object.assign(dns, { lookup: async () => [{ address: '127.0.0.1', family: 4 }] });
  syncBuiltinESMExports();
  Transport.prototype.close = async () => undefined;
  Transport.prototype.send = async (request) => {
    const { status, body } = answer(request);
    return { status, body, isJson: true, header: () => undefined };
  };
}

const operations = { GET: 'read', POST: 'write', PATCH: 'patch' } as const;

export function answerAsVault(store: KvStore, { method, url, headers, body }: Request): Reply {
  const { pathname, searchParams: query } = new URL(url);
  const [, , mount, kind = '', ...rest] = pathname.split('/');
  if (mount === 'auth')
    return { status: 200, body: { auth: { client_token: 'worker', lease_duration: 60, renewable: false } } };
  const request = {
    operation: operations[method as keyof typeof operations],
    kind,
    secret: rest.join('/'),
    query,
    body: JSON.parse(body ?? '{}'),
    path: pathname.slice('/v1/'.length),
    contentType: headers['content-type'] ?? '',
    token: undefined,
    who: 'worker',
    product: 'openbao',
    visibleUntil: Number.POSITIVE_INFINITY,
  } as const;
  return handleKv(store, request) as Reply;
}
