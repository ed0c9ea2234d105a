/** The types of login checks: protocols, and presets for products. Any response that a row doesn't list is unknown. */

import type { HttpRequestFields, HttpTest } from './fields.ts';

export type LoginProtocol = 'http' | 'postgresql' | 'mariadb' | 'redis' | 's3';

/** A lock during which the server answers the right value as it does a wrong one. Any client can cause it. */
export interface Lockout {
  /** The number of refused logins that starts it. Absent if only logins closer together than `pauseMs` do. */
  readonly attempts?: number;
  /** How long it lasts, and how long a refused login counts towards it. */
  readonly durationMs: number;
  /** Whether an accepted login resets the count. */
  readonly resetsOnSuccess?: true;
}

export interface LoginPreset extends HttpTest {
  /** What the value is, for the reference. */
  readonly title: string;
  /** Default: `http`. */
  readonly protocol?: LoginProtocol;
  /** Default: `required`. */
  readonly user?: 'optional' | 'none';
  /** A vendor's URL. A vendor has a token before Vault does. */
  readonly url?: string;
  /** How long the worker waits after a refused login, because the server would refuse or punish the next one. */
  readonly pauseMs?: number;
  readonly lockout?: Lockout;
  /** Marks the errors that say that this kind of login isn't allowed, whatever the value. */
  readonly notAllowed?: { readonly field: string; readonly pattern: RegExp };
  /** Kinds of token that are answered with 401 unless the request's path has this start. */
  readonly tokenKinds?: readonly { readonly prefix: string; readonly path: string }[];
  /** Matches the vendor's credentials that aren't tokens. They are refused even while they are valid. */
  readonly otherCredentials?: RegExp;
  /** The preset's limitations, for the reference page. */
  readonly note?: string;
  /** Whether the tests run this row against the real server. */
  readonly isTested?: true;
}

function get(title: string, path: string, rest: Partial<LoginPreset> = {}): LoginPreset {
  return { title, request: { path }, ...rest };
}

function errors(status: number, ...codes: readonly string[]) {
  return codes.map((error) => ({ status, json: { error } }));
}

/** Gitea takes a token as the password of any user, so the name is compared. */
const gitea = get('Gitea password', '/api/v1/user', {
  accepted: [{ status: 200, json: { login: '$user' } }],
  notAllowed: { field: 'message', pattern: /^basic authorization is not allowed/i },
  note: 'With TOTP or a prohibited login, the right password is refused.',
});

const sonarr: LoginPreset = {
  title: 'Sonarr API key',
  user: 'none',
  request: { path: '/api/v3/system/status', headers: { 'X-Api-Key': '$value' } },
};

const madeUpCode = {
  grant_type: 'authorization_code',
  code: 'chatelaine-login-check',
  redirect_uri: 'https://chatelaine.invalid/',
};

const clientFields = { client_id: '$user', client_secret: '$value' };

/** A server checks the client before the made-up code, so its error shows whether the secret is right (RFC 6749, 5.2). */
function oidc(title: string, request: HttpRequestFields, rest: Partial<LoginPreset> = {}): LoginPreset {
  return {
    title,
    request: { form: { ...madeUpCode, ...clientFields }, ...request },
    accepted: errors(400, 'invalid_grant'),
    refused: [...errors(401, 'invalid_client'), ...errors(400, 'invalid_client')],
    // These are the hints of Authelia and the Fosite library for another client authentication method.
    notAllowed: {
      field: 'error_description',
      pattern: /does not allow this method|supports client authentication method/,
    },
    ...rest,
  };
}

const oauthBasic = { auth: 'oauth-basic', form: madeUpCode } as const;

const redis: LoginPreset = {
  title: 'Redis password',
  protocol: 'redis',
  user: 'optional',
  note: 'A server that demands a client certificate is reported as having an untrusted one.',
  isTested: true,
};

const presets = {
  http: { title: 'Any HTTP login. `url` is the address to request.', user: 'optional', isTested: true },
  oidc: oidc('OIDC client secret. `url` is the token endpoint.', oauthBasic, { isTested: true }),
  postgresql: { title: 'PostgreSQL password', protocol: 'postgresql', isTested: true },
  mariadb: { title: 'MariaDB password', protocol: 'mariadb', isTested: true },
  redis,
  valkey: { ...redis, title: 'Valkey password' },
  s3: {
    title: 'S3 key. If the key can’t list buckets, end `url` with a bucket.',
    protocol: 's3',
    user: 'optional',
    isTested: true,
  },
  argocd: {
    title: 'Argo CD password',
    request: { path: '/api/v1/session', json: { username: '$user', password: '$value' } },
    refused: [{ status: 401, json: { message: 'Invalid username or password' } }],
    notAllowed: { field: 'message', pattern: /is disabled|does not have login capability/ },
    lockout: { attempts: 5, durationMs: 300_000, resetsOnSuccess: true },
    note: 'Use HTTPS. By default, `caCertificates` needs `tls.crt` of `argocd-secret`, which lasts a year.',
    isTested: true,
  },
  elasticsearch: get('Elasticsearch password', '/_security/_authenticate', {
    accepted: [{ status: 200, json: { username: '$user' } }],
    note: 'Its chart serves HTTPS, so the check needs `caCertificates`.',
  }),
  forgejo: { ...gitea, title: 'Forgejo password' },
  gitea: { ...gitea, isTested: true },
  grafana: get('Grafana password', '/api/user', {
    accepted: [{ status: 200, json: { login: '$user' } }],
    lockout: { attempts: 5, durationMs: 300_000 },
  }),
  harbor: get('Harbor password', '/api/v2.0/users/current', {
    accepted: [{ status: 200, json: { username: '$user' } }],
    pauseMs: 2000,
    lockout: { durationMs: 2000 },
    note: 'An OIDC user’s CLI secret is refused, and a robot account can’t be tested.',
  }),
  keycloak: {
    title: 'Keycloak password in the realm `master`',
    request: {
      path: '/realms/master/protocol/openid-connect/token',
      form: { grant_type: 'password', client_id: 'admin-cli', username: '$user', password: '$value' },
    },
    accepted: [{ status: 200, json: { token_type: 'Bearer' } }],
    // A disabled or unfinished account has another description.
    refused: [400, 401].map((status) => ({
      status,
      json: { error_description: 'Invalid user credentials' },
    })),
    pauseMs: 1500,
    // These are the defaults of its brute force detection, which is optional.
    lockout: { attempts: 30, durationMs: 60_000, resetsOnSuccess: true },
    note: 'With a second factor, the right password is refused.',
  },
  nextcloud: {
    title: 'Nextcloud password',
    request: { path: '/ocs/v2.php/cloud/user?format=json', headers: { 'OCS-APIRequest': 'true' } },
    accepted: [{ status: 200, json: { 'ocs.data.id': '$user' } }],
    note: 'Use the public URL, which is a trusted domain. With a second factor, the right password is refused.',
  },
  opensearch: get('OpenSearch password', '/_plugins/_security/authinfo', {
    accepted: [{ status: 200, json: { user_name: '$user' } }],
  }),
  'paperless-ngx': get('Paperless-ngx password', '/api/profile/', {
    notAllowed: { field: 'detail', pattern: /^MFA required/ },
  }),
  rabbitmq: get('RabbitMQ password. `url` is the management API.', '/api/whoami', {
    // RabbitMQ looks for a management tag only after it has accepted the password.
    accepted: [
      { status: 200, json: { name: '$user' } },
      { status: 401, json: { reason: 'Not management user' } },
    ],
    refused: ['Not_Authorized', 'Login failed'].map((reason) => ({ status: 401, json: { reason } })),
    isTested: true,
  }),
  radarr: { ...sonarr, title: 'Radarr API key' },
  sonarr,
  cloudflare: get('Cloudflare API token', '/user/tokens/verify', {
    url: 'https://api.cloudflare.com/client/v4',
    user: 'none',
    accepted: [{ status: 200, json: { 'result.status': 'active' } }],
    refused: [
      { status: 401 },
      // The value doesn't have the form of a token.
      { status: 400, json: { 'errors.0.code': 6003 } },
      ...['disabled', 'expired'].map((state) => ({ status: 200, json: { 'result.status': state } })),
    ],
    tokenKinds: [
      { prefix: 'cfut_', path: '/user/' },
      { prefix: 'cfat_', path: '/accounts/' },
    ],
    // The Global API Key.
    otherCredentials: /^(?:cfk_|[\da-f]{37}$)/,
    note: 'For an account’s token, add `request: { path: /accounts/ID/tokens/verify }`. Without that, a valid one is refused unless it starts with `cfat_`.',
  }),
  github: get('GitHub personal access token', '/user', { url: 'https://api.github.com', user: 'none' }),
  slack: {
    title: 'Slack token',
    url: 'https://slack.com',
    user: 'none',
    request: { method: 'POST', path: '/api/auth.test' },
    accepted: [{ status: 200, json: { ok: true } }],
    refused: errors(200, 'invalid_auth', 'token_revoked', 'token_expired', 'account_inactive'),
    note: 'A valid token is refused if the worker’s address isn’t in the app’s allowlist.',
  },
  'authelia-oidc': oidc(
    'Authelia client secret, with `client_secret_basic`',
    {
      ...oauthBasic,
      path: '/api/oidc/token',
    },
    {
      note: 'Use the public HTTPS URL. Every test counts towards its limit of 30 failures a minute for an address.',
    },
  ),
  // With a code, Authentik answers `invalid_client` to a redirect URI that it doesn't know.
  'authentik-oidc': oidc('Authentik client secret', {
    path: '/application/o/token/',
    form: { grant_type: 'authorization_code', ...clientFields },
  }),
  'dex-oidc': oidc('Dex client secret. `url` is the provider’s base URL.', { path: '/token' }),
  // With a code, Gitea gives the same error to any secret.
  'gitea-oidc': oidc(
    'Gitea OAuth2 client secret',
    {
      path: '/login/oauth/access_token',
      form: { grant_type: 'refresh_token', refresh_token: madeUpCode.code, ...clientFields },
    },
    { accepted: errors(400, 'unauthorized_client'), isTested: true },
  ),
  'keycloak-oidc': oidc(
    'Keycloak client secret. `url` ends with `/realms/NAME`.',
    { path: '/protocol/openid-connect/token' },
    { refused: errors(401, 'unauthorized_client') },
  ),
  'pocket-id-oidc': oidc(
    'Pocket ID client secret',
    { path: '/api/oidc/token' },
    { accepted: errors(400, 'invalid_grant', 'Invalid authorization code'), refused: [{ status: 401 }] },
  ),
  'zitadel-oidc': oidc(
    'Zitadel client secret',
    // Without the dot, Zitadel would decrypt the code, and answer 404.
    { ...oauthBasic, path: '/oauth/v2/token', form: { ...madeUpCode, code: 'chatelaine.login-check' } },
    {
      note: 'Use the public URL, because the host name selects the instance.',
      accepted: [
        ...errors(400, 'invalid_grant'),
        { status: 400, json: { error_description: 'Errors.User.Code.Invalid' } },
      ],
    },
  ),
} satisfies Record<string, LoginPreset>;

export type LoginType = keyof typeof presets;

export const loginPresets: Readonly<Record<LoginType, LoginPreset>> = presets;

export const loginTypes = Object.keys(presets) as LoginType[];

/** Returns undefined if the type has no known lockout, or is unknown to this release. */
export function lockoutOf(type: string): Lockout | undefined {
  return Object.hasOwn(presets, type) ? loginPresets[type as LoginType].lockout : undefined;
}

export const loginSchemes: Readonly<Record<LoginProtocol, readonly string[]>> = {
  http: ['https', 'http'],
  s3: ['https', 'http'],
  postgresql: ['postgresql', 'postgres'],
  mariadb: ['mariadb', 'mysql'],
  redis: ['rediss', 'redis'],
};

/** Applies the user's fields to a preset, and fills in the defaults. */
export function httpTestOf(
  preset: HttpTest,
  own: HttpTest,
): { [Key in keyof HttpTest]-?: NonNullable<HttpTest[Key]> } {
  return {
    request: { ...preset.request, ...own.request },
    accepted: own.accepted ?? preset.accepted ?? [{ status: 200 }],
    refused: own.refused ?? preset.refused ?? [{ status: 401 }],
  };
}
