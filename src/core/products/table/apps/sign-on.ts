/** The table's rows for sign-on and password managers. */

import type { LoginType } from '../../../presets/presets.ts';
import { adminLogin, type Product, type ServerKind } from '../../product.ts';
import { signing } from './rows.ts';

function provider(type: LoginType, port: number): ServerKind {
  return { type, port, oidc: type, reachedBy: 'public-url' };
}

export const signOn: readonly Product[] = [
  {
    name: 'Authentik',
    image: /(?:^|\/)goauthentik\/server$|(?:^|\/)authentik$/,
    keys: {
      own: 'SECRET_KEY',
      'first-start': 'BOOTSTRAP_PASSWORD BOOTSTRAP_TOKEN',
      sources: [
        'goauthentik/authentik:authentik/root/middleware.py',
        'goauthentik/authentik:lifecycle/system_migrations/install_id.py',
      ],
    },
    tokens: { page: 'Directory → Tokens and App passwords' },
    server: provider('authentik-oidc', 9000),
  },
  {
    name: 'Authelia',
    image: /(?:^|\/)authelia$/,
    keys: {
      own: 'OIDC_HMAC_SECRET HMAC_SECRET IDENTITY_PROVIDERS_OIDC_HMAC_SECRET',
      sources: ['authelia/authelia:internal/oidc/config.go'],
    },
    refused: [{ name: /(?:^|_)STORAGE_KEY$/, image: /authelia/ }],
    server: provider('authelia-oidc', 9091),
  },
  {
    name: 'Keycloak',
    image: /(?:^|\/)keycloak$/,
    adminPassword: /^(?:KEYCLOAK|KC_BOOTSTRAP)_ADMIN_PASSWORD$/,
    server: {
      type: 'keycloak',
      port: 8080,
      basePath: /^(?:KC_|KEYCLOAK_)?HTTP_RELATIVE_PATH$/,
      oidc: 'keycloak-oidc',
      logins: [
        adminLogin(
          /^(?:KEYCLOAK|KC_BOOTSTRAP)_ADMIN_PASSWORD$/,
          undefined,
          /^(?:KEYCLOAK_ADMIN(?:_USER)?|KC_BOOTSTRAP_ADMIN_USERNAME)$/,
        ),
      ],
    },
  },
  {
    name: 'Pocket ID',
    image: /(?:^|\/)pocket-id$/,
    keys: { served: 'STATIC_API_KEY', sources: ['pocket-id/pocket-id:backend/internal/apikey/service.go'] },
    tokens: { page: 'Settings → API Keys' },
    server: provider('pocket-id-oidc', 1411),
  },
  { name: 'Dex', image: /(?:^|\/)dex$/, server: provider('dex-oidc', 5556) },
  { name: 'Zitadel', image: /(?:^|\/)zitadel$/, server: provider('zitadel-oidc', 8080) },
  {
    name: 'LLDAP',
    keys: {
      data: 'KEY_SEED SERVER_KEY_SEED SERVER_KEY',
      'first-start': 'LDAP_USER_PASS',
      own: 'JWT_SECRET',
      sources: ['lldap/lldap:server/src/tcp_server.rs'],
    },
  },
  // The key and these files are those of version 3.
  {
    ...signing('Tinyauth', 'steveiliop56/tinyauth:cmd/root.go'),
    formats: [
      {
        names: 'SECRET',
        kind: 'password',
        length: 32,
        source: 'steveiliop56/tinyauth:internal/types/config.go',
      },
    ],
  },
  {
    name: 'Pomerium',
    keys: { data: 'SHARED_SECRET' },
    // Its ingress controller is another program, with keys of the same names.
    formats: [
      {
        names: 'SHARED_SECRET COOKIE_SECRET',
        kind: 'base64',
        length: 44,
        needsImage: true,
        source: 'pomerium/pomerium:pkg/cryptutil/encrypt.go',
      },
    ],
  },
  {
    // Once the admin page has been saved, `config.json` overrides the variable.
    name: 'Vaultwarden',
    keys: {
      'first-start': 'ADMIN_TOKEN',
      issued: 'PUSH_INSTALLATION_KEY',
      sources: ['dani-garcia/vaultwarden:src/config.rs'],
    },
    restartsFirstFor: 'ADMIN_TOKEN',
  },
  {
    name: 'Vault',
    aliases: 'OPENBAO BAO',
    keys: { data: 'RECOVERY_KEY RECOVERY_KEYS', issued: 'ROOT_TOKEN SECRET_ID' },
    tokens: { page: 'its CLI, with “token create” and “token revoke”' },
  },
  { name: 'Step CA', refused: [{ name: /^(?:REPO_)?PASSWORD$/, image: /step-ca/ }] },
];
