/** Mocks of the apps whose presets run on no real server. Each has one account, `me`, and follows the product's source. */

import { onTestFinished } from 'vitest';
import { type Received, type Reply, startHttpStandIn } from '../../../playground/http-stand-in.ts';

interface Request extends Received {
  /** The method and the URL. */
  readonly line: string;
  readonly fields: Readonly<Record<string, string | undefined>>;
  /** Whether Basic authentication has the account's password. */
  readonly isMe: boolean;
}

/** The account's valid secrets. */
type Secrets = string[];

type MockApp = (request: Request, secrets: Secrets) => Reply;

const ok = (body: object = {}): Reply => ({ status: 200, body });
const error = (status: number, code: string): Reply => ({ status, body: { error: code } });
const missing: Reply = { status: 404 };

function set(secrets: Secrets, value: string | undefined): Reply {
  if (!/^(?=.*[a-z])(?=.*[A-Z])(?=.*\d)(?=.*[^\w]).{12,32}$/.test(value ?? '')) return { status: 400 };
  secrets.splice(0, secrets.length, value ?? '');
  return ok();
}

/** `change` is the request that sets the password, then its fields for the new and the old one. */
function withBasic(test: string, me: object, ...change: readonly string[]): MockApp {
  const [changeLine, field = '', oldField] = change;
  return ({ line, isMe, fields }, secrets) => {
    if (!isMe) return { status: 401 };
    if (line === `GET ${test}`) return ok(me);
    if (line !== changeLine) return missing;
    return oldField === undefined || fields[oldField] === secrets[0]
      ? set(secrets, fields[field])
      : { status: 401 };
  };
}

function tokenEndpoint({ fields }: Request, secrets: Secrets, wrong: Reply): Reply {
  return fields['client_id'] === 'me' && secrets.includes(fields['client_secret'] ?? '')
    ? error(400, 'invalid_grant')
    : wrong;
}

const hasToken = ({ headers }: Request, token: string | undefined): boolean =>
  headers['authorization'] === `Bearer ${token}`;

const nextcloud = withBasic(
  '/ocs/v2.php/cloud/user?format=json',
  { ocs: { data: { id: 'me' } } },
  'PUT /ocs/v2.php/cloud/users/me?format=json',
  'value',
);

export const mockAdmin = { username: 'rotator', password: 'admin-secret', token: 'admin-token' };

export const mockApps = {
  grafana: withBasic('/api/user', { login: 'me' }, 'PUT /api/user/password', 'newPassword', 'oldPassword'),
  harbor: withBasic(
    '/api/v2.0/users/current',
    { username: 'me', user_id: 7 },
    'PUT /api/v2.0/users/7/password',
    'new_password',
    'old_password',
  ),
  elasticsearch: withBasic(
    '/_security/_authenticate',
    { username: 'me' },
    'POST /_security/user/me/_password',
    'password',
  ),
  'paperless-ngx': withBasic('/api/profile/', {}, 'PATCH /api/profile/', 'password'),
  nextcloud: (request, secrets) =>
    request.headers['ocs-apirequest'] === 'true' ? nextcloud(request, secrets) : { status: 412 },
  'keycloak-oidc': (request, secrets) => {
    const { line, fields, headers } = request;
    if (line === 'POST /realms/home/protocol/openid-connect/token') {
      const isAdmin = headers['authorization'] === `Basic ${btoa('rotator:admin-secret')}`;
      return isAdmin && fields['grant_type'] === 'client_credentials'
        ? ok({ access_token: 'jwt' })
        : tokenEndpoint(request, secrets, error(401, 'unauthorized_client'));
    }
    if (!hasToken(request, 'jwt')) return { status: 401 };
    if (line === 'GET /admin/realms/home/clients?clientId=me') return ok([{ id: 'uuid', clientId: 'me' }]);
    return line === 'PUT /admin/realms/home/clients/uuid' ? set(secrets, fields['secret']) : missing;
  },
  'authentik-oidc': (request, secrets) => {
    const { line, fields } = request;
    if (line === 'POST /application/o/token/')
      return tokenEndpoint(request, 'code' in fields ? [] : secrets, error(400, 'invalid_client'));
    if (!hasToken(request, mockAdmin.token)) return { status: 403 };
    if (line === 'GET /api/v3/providers/oauth2/?client_id=me')
      return ok({ results: [{ pk: 3, client_id: 'me' }] });
    return line === 'PATCH /api/v3/providers/oauth2/3/' ? set(secrets, fields['client_secret']) : missing;
  },
  'pocket-id-oidc': (request, secrets) => {
    const { line, fields, headers } = request;
    if (line === 'POST /api/oidc/token') return tokenEndpoint(request, secrets, error(401, 'invalid_client'));
    if (headers['x-api-key'] !== mockAdmin.token) return { status: 401 };
    if (line === 'GET /api/oidc/clients/me/secrets') return ok(secrets.map((_, at) => ({ id: `s${at}` })));
    if (line === 'POST /api/oidc/clients/me/secrets') secrets.push(fields['secret'] ?? '');
    else if (line === 'DELETE /api/oidc/clients/me/secrets/s0') secrets.shift();
    else return missing;
    return { status: 204 };
  },
  argocd: ({ line, fields }, secrets) =>
    line === 'POST /api/v1/session' && fields['username'] === 'me' && fields['password'] === secrets[0]
      ? ok({ token: 'jwt' })
      : { status: 401 },
  keycloak: ({ line, fields }, secrets) =>
    line === 'POST /realms/master/protocol/openid-connect/token' &&
    fields['username'] === 'me' &&
    fields['password'] === secrets[0]
      ? ok({ token_type: 'Bearer' })
      : { status: 400, body: { error: 'invalid_grant', error_description: 'Invalid user credentials' } },
  opensearch: withBasic('/_plugins/_security/authinfo', { user_name: 'me' }),
  sonarr: ({ line, headers }, secrets) =>
    line === 'GET /api/v3/system/status' && headers['x-api-key'] === secrets[0] ? ok() : { status: 401 },
  github: (request, secrets) => {
    if (request.headers['user-agent'] === undefined) return { status: 403 };
    return request.line === 'GET /user' && hasToken(request, secrets[0]) ? ok() : { status: 401 };
  },
  cloudflare: (request, secrets) =>
    request.line === 'GET /user/tokens/verify'
      ? ok({ result: { status: hasToken(request, secrets[0]) ? 'active' : 'disabled' } })
      : missing,
  slack: (request, secrets) =>
    ok(
      request.line === 'POST /api/auth.test' && hasToken(request, secrets[0])
        ? { ok: true }
        : { ok: false, error: 'token_revoked' },
    ),
  'dex-oidc': (request, secrets) =>
    request.line === 'POST /token' ? tokenEndpoint(request, secrets, error(401, 'invalid_client')) : missing,
} satisfies Record<string, MockApp>;

export type MockType = keyof typeof mockApps;

/** `statuses` has the status of each response, and `bodies` everything that was sent to the app. */
export async function startMockApp(type: MockType, first: string) {
  const secrets = [first];
  const [statuses, bodies]: [number[], string[]] = [[], []];
  const server = await startHttpStandIn(type, (received) => {
    const { method, url, headers, body } = received;
    const isJson = headers['content-type'] === 'application/json';
    const fields = isJson ? JSON.parse(body) : Object.fromEntries(new URLSearchParams(body));
    const isMe = headers['authorization'] === `Basic ${btoa(`me:${secrets[0]}`)}`;
    const reply: Reply = mockApps[type]({ ...received, line: `${method} ${url}`, fields, isMe }, secrets);
    if ('status' in reply) statuses.push(reply.status);
    bodies.push(body);
    return reply;
  });
  onTestFinished(() => server.close());
  return { url: server.url, secrets, statuses, bodies };
}
