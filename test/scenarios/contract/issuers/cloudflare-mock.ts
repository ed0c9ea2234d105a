/**
 * A mock of Cloudflare's API for tokens. Its requests and responses were type-checked against `TokenCreateParams`,
 * `TokenUpdateParams`, `Token` and `TokenVerifyResponse` of the npm package cloudflare 7.3.0. It rejects other fields.
 */

import { randomBytes } from 'node:crypto';
import { z } from 'zod';
import { type Received, type Reply, startHttpStandIn } from '../../../../playground/http-stand-in.ts';

const Resources = z.record(z.string(), z.string());
const Networks = z.array(z.string()).optional();

const Create = z.strictObject({
  name: z.string().max(120),
  policies: z.array(
    z.strictObject({
      effect: z.enum(['allow', 'deny']),
      permission_groups: z.array(z.strictObject({ id: z.string() })),
      resources: Resources.or(z.record(z.string(), Resources)),
    }),
  ),
  condition: z
    .strictObject({ request_ip: z.strictObject({ in: Networks, not_in: Networks }).optional() })
    .optional(),
  expires_on: z.iso.datetime({ precision: 0 }).optional(),
  not_before: z.iso.datetime({ precision: 0 }).optional(),
});

const Update = Create.extend({ status: z.enum(['active', 'disabled', 'expired']) });

interface Token {
  readonly id: string;
  readonly secret: string;
  definition: z.infer<typeof Update>;
}

export async function startCloudflareMock(accountId?: string) {
  const [base, limit] =
    accountId === undefined ? ['/user/tokens', 50] : [`/accounts/${accountId}/tokens`, 500];
  const tokens: Token[] = [];
  function add(definition: z.infer<typeof Create>): Token {
    const token: Token = {
      id: randomBytes(16).toString('hex'),
      secret: randomBytes(30).toString('base64url'),
      definition: { ...definition, status: 'active' },
    };
    tokens.push(token);
    return token;
  }
  const admin = add({ name: 'admin', policies: [] });

  function onCollection({ method, body }: Received, query: URLSearchParams): Reply {
    if (method === 'GET') {
      const [page, size] = [
        Number(query.get('page') ?? 1),
        Math.min(Number(query.get('per_page') ?? 20), 50),
      ];
      const listed = tokens
        .map(shown)
        .filter(({ status }) => status !== 'expired' || query.has('include_expired'));
      return success(listed.slice((page - 1) * size, page * size));
    }
    if (tokens.length >= limit) return failure(400, 1001);
    const token = add(Create.parse(JSON.parse(body)));
    return success({ ...shown(token), value: token.secret });
  }

  const server = await startHttpStandIn('cloudflare', (call) => {
    const { pathname, searchParams } = new URL(call.url, 'http://cloudflare');
    const caller = tokens.find(({ secret }) => call.headers['authorization'] === `Bearer ${secret}`);
    if (caller === undefined) return failure(401, 1000);
    if (pathname === `${base}/verify`) return success(verified(caller));
    if (caller !== admin) return failure(403, 9109);
    if (pathname === base) return onCollection(call, searchParams);
    const token = tokens.find(({ id }) => pathname === `${base}/${id}`);
    if (token === undefined) return failure(404, 1003);
    if (call.method === 'PUT') token.definition = Update.parse(JSON.parse(call.body));
    if (call.method !== 'DELETE') return success(shown(token));
    tokens.splice(tokens.indexOf(token), 1);
    return success({ id: token.id });
  });
  return { ...server, admin, tokens, add };
}

function shown({ id, definition }: Token) {
  const policies = definition.policies.map((policy) => ({
    ...policy,
    id: `policy-${id}`,
    permission_groups: policy.permission_groups.map((group) => ({ ...group, name: 'DNS Write' })),
  }));
  return { ...definition, id, policies, issued_on: '2026-01-01T00:00:00Z' };
}

function verified({ id, definition }: Token) {
  return { id, status: definition.status, expires_on: definition.expires_on };
}

function success(result: unknown): Reply {
  return { status: 200, body: { success: true, errors: [], messages: [], result } };
}

function failure(status: number, code: number): Reply {
  return {
    status,
    body: { success: false, errors: [{ code, message: 'Text from Cloudflare' }], messages: [], result: null },
  };
}
