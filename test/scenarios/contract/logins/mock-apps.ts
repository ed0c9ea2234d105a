/** Mocks of the apps whose presets run on no real server. Each has one account, `me`, and follows the product's source. */

import { onTestFinished } from 'vitest';
import { type Received, type Reply, startHttpStandIn } from '../../../../playground/http-stand-in.ts';

interface Request extends Received {
  /** The method and the URL. */
  readonly line: string;
  readonly fields: Readonly<Record<string, string | undefined>>;
  /** Whether Basic authentication has the account's password. */
  readonly isMe: boolean;
}

/** The account's valid secrets. */
type Secrets = string[];

/** The rest of the account. A test may change it. */
interface Account {
  /** Whether it needs a second factor, or is a client with another authentication method. */
  isRestricted: boolean;
  /** An access token, which some apps take in place of the password. */
  token?: string;
  /** The fields of its object, apart from the value. */
  settings: Record<string, unknown>;
  /** The IDs of its expired secrets. */
  expired: string[];
  /** The number of refused logins within the last five minutes. */
  failures: number;
}

type MockApp = (request: Request, secrets: Secrets, account: Account) => Reply;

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

const paperless = withBasic('/api/profile/', {}, 'PATCH /api/profile/', 'password');
const grafana = withBasic(
  '/api/user',
  { login: 'me' },
  'PUT /api/user/password',
  'newPassword',
  'oldPassword',
);

/** Whether the account's token is sent as a bearer token, or as its password. */
const isByToken = (request: Request, { token }: Account): boolean =>
  token !== undefined && (hasToken(request, token) || hasBasic(request, token));

const hasBasic = ({ headers }: Request, password: string | undefined): boolean =>
  headers['authorization'] === `Basic ${btoa(`me:${password}`)}`;

const described = (status: number, code: string, description: string): Reply => ({
  status,
  body: { error: code, error_description: description },
});

/** A flag that the request leaves out counts as off, which deletes what belongs to it. */
function updateKeycloakClient({ fields }: Request, secrets: Secrets, account: Account): Reply {
  const { secret, ...sent } = fields;
  const flags = { serviceAccountsEnabled: false, authorizationServicesEnabled: false };
  const attributes = { 'client.secret.creation.time': '2' };
  account.settings = { ...account.settings, ...flags, ...sent, attributes };
  return set(secrets, secret);
}

function pocketIdSecrets({ line, fields }: Request, secrets: Secrets, { expired }: Account): Reply {
  const idOf = (secret: string): string => Buffer.from(secret).toString('hex');
  const path = '/api/oidc/clients/me/secrets';
  if (line === `GET ${path}`)
    return ok([
      ...expired.map((id) => ({ id, isActive: false })),
      ...secrets.map((each) => ({ id: idOf(each), isActive: true })),
    ]);
  const at = secrets.findIndex((each) => line === `DELETE ${path}/${idOf(each)}`);
  if (line === `POST ${path}`) secrets.push(fields['secret'] ?? '');
  else if (at >= 0) secrets.splice(at, 1);
  else return missing;
  return { status: 204 };
}

export const mockAdmin = { username: 'rotator', password: 'admin-secret', token: 'admin-token' };

export const mockApps = {
  grafana: (request, secrets, account) => {
    if (account.failures >= 5) return { status: 401 };
    if (!request.isMe) account.failures += 1;
    return grafana(request, secrets, account);
  },
  forgejo: (request, secrets, account) => {
    const { line, isMe, fields } = request;
    if (isMe && account.isRestricted)
      return {
        status: 401,
        body: { message: 'Basic authorization is not allowed while having security keys enrolled' },
      };
    if (!isMe && !isByToken(request, account)) return { status: 401 };
    if (line === 'PATCH /api/v1/admin/users/me') return set(secrets, fields['password']);
    return ok(line.includes('/admin/') ? [] : { login: 'me', source_id: 0 });
  },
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
  'paperless-ngx': (request, secrets, account) =>
    request.isMe && account.isRestricted
      ? { status: 401, body: { detail: 'MFA required' } }
      : paperless(request, secrets, account),
  nextcloud: (request, secrets, account) =>
    request.headers['ocs-apirequest'] === 'true'
      ? nextcloud({ ...request, isMe: request.isMe || isByToken(request, account) }, secrets, account)
      : { status: 412 },
  'keycloak-oidc': (request, secrets, account) => {
    const { line, fields, headers } = request;
    if (line === 'POST /realms/home/protocol/openid-connect/token') {
      const isAdmin = headers['authorization'] === `Basic ${btoa('rotator:admin-secret')}`;
      return isAdmin && fields['grant_type'] === 'client_credentials'
        ? ok({ access_token: 'jwt' })
        : tokenEndpoint(request, secrets, error(401, 'unauthorized_client'));
    }
    if (!hasToken(request, 'jwt')) return { status: 401 };
    if (line === 'GET /admin/realms/home/clients?clientId=me') return ok([{ id: 'uuid', clientId: 'me' }]);
    if (line === 'GET /admin/realms/home/clients/uuid')
      return ok({ ...account.settings, id: 'uuid', clientId: 'me', secret: secrets[0] });
    return line === 'PUT /admin/realms/home/clients/uuid'
      ? updateKeycloakClient(request, secrets, account)
      : missing;
  },
  'authentik-oidc': (request, secrets) => {
    const { line, fields } = request;
    if (line === 'POST /application/o/token/')
      return tokenEndpoint(request, 'code' in fields ? [] : secrets, error(400, 'invalid_client'));
    if (!hasToken(request, mockAdmin.token)) return { status: 403 };
    if (line === 'GET /api/v3/providers/oauth2/?client_id=me')
      return ok({ results: [{ pk: 3, client_id: 'me', client_secret: secrets[0] }] });
    return line === 'PATCH /api/v3/providers/oauth2/3/' ? set(secrets, fields['client_secret']) : missing;
  },
  'pocket-id-oidc': (request, secrets, account) => {
    const { line, headers } = request;
    if (line === 'POST /api/oidc/token') return tokenEndpoint(request, secrets, error(401, 'invalid_client'));
    if (headers['x-api-key'] !== mockAdmin.token) return { status: 401 };
    return pocketIdSecrets(request, secrets, account);
  },
  // It looks at the client's method before its secret.
  'authelia-oidc': (request, secrets, { isRestricted }) => {
    if (request.line !== 'POST /api/oidc/token') return missing;
    if (isRestricted)
      return described(
        401,
        'invalid_client',
        'The OAuth 2.0 client registration does not allow this method.',
      );
    return hasBasic(request, encodeURIComponent(secrets[0] ?? ''))
      ? error(400, 'invalid_grant')
      : error(401, 'invalid_client');
  },
  // It decrypts any code that is base64 for one AES block, and then finds no such request.
  'zitadel-oidc': (request, secrets) => {
    if (request.line !== 'POST /oauth/v2/token') return missing;
    if (!hasBasic(request, encodeURIComponent(secrets[0] ?? ''))) return error(400, 'invalid_client');
    return /^[\w-]{22}$/.test(request.fields['code'] ?? '')
      ? described(404, 'invalid_request', 'Errors.AuthRequest.NotFound')
      : described(400, 'invalid_request', 'Errors.User.Code.Invalid');
  },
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
  cloudflare: (request, secrets) => {
    const token = request.headers['authorization']?.replace('Bearer ', '') ?? '';
    if (/^[\da-f]{37}$|"$/.test(token)) return { status: 400, body: { errors: [{ code: 6003 }] } };
    const owner = token.startsWith('cfat_') ? 'accounts/home' : 'user';
    if (request.line !== `GET /${owner}/tokens/verify`) return { status: 401 };
    return ok({ result: { status: token === secrets[0] ? 'active' : 'disabled' } });
  },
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
  const settings = { serviceAccountsEnabled: false, authorizationServicesEnabled: false, attributes: {} };
  const account: Account = { isRestricted: false, settings, expired: [], failures: 0 };
  const [statuses, bodies]: [number[], string[]] = [[], []];
  const server = await startHttpStandIn(type, (received) => {
    const { method, url, headers, body } = received;
    const isJson = headers['content-type'] === 'application/json';
    const fields = isJson ? JSON.parse(body) : Object.fromEntries(new URLSearchParams(body));
    const isMe = headers['authorization'] === `Basic ${btoa(`me:${secrets[0]}`)}`;
    const reply: Reply = mockApps[type](
      { ...received, line: `${method} ${url}`, fields, isMe },
      secrets,
      account,
    );
    if ('status' in reply) statuses.push(reply.status);
    bodies.push(body);
    return reply;
  });
  onTestFinished(() => server.close());
  return { url: server.url, secrets, account, statuses, bodies };
}
