/** The requests that change a value in the app that stores it. Each row extends the login preset of the same name. */

import type { ChangeStep } from './fields.ts';
import type { LoginType } from './presets.ts';

export interface PresetStep extends ChangeStep {
  /**
   * Set if the response is the object that the change edits. It is read again afterwards, and only these fields, and
   * those below them, may differ.
   */
  readonly changes?: readonly string[];
  /** Set if the request replaces that object. Its body is then the object as it was read, with the fields of `json`. */
  readonly sendsBack?: true;
  /** Set if the response lists secrets. Only one may be active, and `keep` reads from it. This field is false for the others. */
  readonly activeField?: string;
}

export interface ChangePreset {
  /** The step with `$new` sets the value. Those before it only read, and those after it run once the value works. */
  readonly steps?: readonly PresetStep[];
  /** Whether the login also accepts one of the user's tokens as the password. */
  readonly takesTokens?: true;
  /** The user as whom the readiness probe of the app's chart logs in. */
  readonly probeUser?: string;
  /** Whether the issuer needs an admin Secret. Default: the old value authorises its own change. */
  readonly admin?: 'required' | 'optional';
  /** Whether the tests run this row against the real server. */
  readonly isTested?: true;
}

const gitea: ChangePreset = {
  admin: 'optional',
  takesTokens: true,
  steps: [
    { path: '/api/v1/admin/users?limit=1' },
    // The change would turn an LDAP or OIDC account into a local one.
    {
      path: '/api/v1/users/$user',
      accepted: [{ status: 200, json: { login: '$user', source_id: 0 } }],
      // The change has to give a login name, which a local account doesn't use.
      changes: ['login_name', 'last_login'],
    },
    {
      method: 'PATCH',
      path: '/api/v1/admin/users/$user',
      json: { login_name: '$user', source_id: 0, password: '$new' },
    },
  ],
};

const keycloakClients = '/../../admin/realms/$realm/clients';
const pocketId = { 'X-API-Key': '$adminToken' };

const presets = {
  http: { admin: 'optional', isTested: true },
  elasticsearch: {
    probeUser: 'elastic',
    steps: [{ path: '/_security/user/$user/_password', json: { password: '$new' } }],
  },
  forgejo: gitea,
  gitea: { ...gitea, isTested: true },
  grafana: {
    steps: [
      {
        method: 'PUT',
        path: '/api/user/password',
        json: { oldPassword: '$value', newPassword: '$new' },
        auth: 'basic',
      },
    ],
  },
  harbor: {
    steps: [
      { path: '/api/v2.0/users/current', keep: { id: 'user_id' } },
      {
        method: 'PUT',
        path: '/api/v2.0/users/$id/password',
        json: { old_password: '$value', new_password: '$new' },
        auth: 'basic',
      },
    ],
  },
  nextcloud: {
    takesTokens: true,
    steps: [
      {
        method: 'PUT',
        path: '/ocs/v2.php/cloud/users/$user?format=json',
        headers: { 'OCS-APIRequest': 'true' },
        form: { key: 'password', value: '$new' },
      },
    ],
  },
  'paperless-ngx': {
    steps: [
      { path: '/api/profile/', changes: ['password'] },
      { method: 'PATCH', path: '/api/profile/', json: { password: '$new' } },
    ],
  },
  rabbitmq: {
    admin: 'optional',
    isTested: true,
    steps: [
      // The change replaces the user's tags.
      { path: '/api/users/$user', keep: { kept: 'tags' }, changes: ['password_hash', 'hashing_algorithm'] },
      { method: 'PUT', path: '/api/users/$user', json: { password: '$new', tags: '$kept' } },
    ],
  },
  'authentik-oidc': {
    admin: 'required',
    steps: [
      {
        path: '/api/v3/providers/oauth2/?client_id=$user',
        bearer: '$adminToken',
        accepted: [{ status: 200, json: { 'results.length': 1, 'results.0.client_id': '$user' } }],
        keep: { id: 'results.0.pk' },
        changes: ['results.0.client_secret'],
      },
      {
        method: 'PATCH',
        path: '/api/v3/providers/oauth2/$id/',
        bearer: '$adminToken',
        json: { client_secret: '$new' },
      },
    ],
  },
  'keycloak-oidc': {
    admin: 'required',
    steps: [
      {
        path: '/protocol/openid-connect/token',
        auth: 'oauth-basic',
        form: { grant_type: 'client_credentials' },
        keep: { token: 'access_token' },
      },
      {
        path: `${keycloakClients}?clientId=$user`,
        bearer: '$token',
        accepted: [{ status: 200, json: { length: 1, '0.clientId': '$user' } }],
        keep: { id: '0.id' },
      },
      {
        path: `${keycloakClients}/$id`,
        bearer: '$token',
        accepted: [{ status: 200, json: { clientId: '$user' } }],
        // Cluster nodes are listed with the time of their last registration.
        changes: ['secret', 'attributes.client.secret', 'registeredNodes'],
      },
      // Keycloak takes a missing flag as "off", and then deletes the client's authorization settings or service account.
      {
        method: 'PUT',
        path: `${keycloakClients}/$id`,
        bearer: '$token',
        json: { secret: '$new' },
        sendsBack: true,
      },
    ],
  },
  // Releases before 2.14 lack the first request, so those that insist on generating the secret are never asked to.
  'pocket-id-oidc': {
    admin: 'required',
    steps: [
      {
        path: '/api/oidc/clients/$user/secrets',
        headers: pocketId,
        activeField: 'isActive',
        keep: { id: 'id' },
      },
      { path: '/api/oidc/clients/$user/secrets', headers: pocketId, json: { secret: '$new' } },
      { method: 'DELETE', path: '/api/oidc/clients/$user/secrets/$id', headers: pocketId },
    ],
  },
} satisfies Partial<Record<LoginType, ChangePreset>>;

export type AppType = keyof typeof presets;

export const changePresets: Readonly<Record<AppType, ChangePreset>> = presets;

export function isAppType(type: string): type is AppType {
  return Object.hasOwn(presets, type);
}
