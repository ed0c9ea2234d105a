/* One app for each kind of key that the bot treats differently. Every key is due for automatic rotation. */
import type { VaultSeed } from '../../../../../../playground/vault/seed.ts';
import { ada } from '../../../support/installation.ts';
import { deploymentOf, envFrom, externalSecretOf } from '../added-apps.ts';

const apps = [
  { name: 'lldap', key: 'LLDAP_KEY_SEED', image: 'lldap/lldap:stable' },
  { name: 'healthchecks', key: 'SECRET_KEY', image: 'healthchecks/healthchecks:v3.10' },
  { name: 'mail', key: 'SMTP_PASSWORD' },
  { name: 'tls', key: 'TLS_PRIVATE_KEY' },
  { name: 'certificate', key: 'tls.key' },
  { name: 'unknown', key: 'WIDGET' },
  { name: 'session', key: 'SESSION_SECRET' },
];

/** In `recorded`, each key's location is `vault-only`. In `unrecorded`, it has none. */
export const keyKinds = ['recorded', 'unrecorded'].flatMap((namespace) =>
  apps.map((app) => ({ ...app, namespace, target: `${namespace}/${app.name}` })),
);

export const keyKindsVaultSeed: VaultSeed = keyKinds.map(({ namespace, target, key }) => ({
  path: target,
  keys: { [key]: 'password' },
  version: 1,
  custom: {
    ...(namespace === 'recorded' && { 'chatelaine-locations': `${key}=vault-only` }),
    'chatelaine-every': `${key}=7d|${ada}`,
    'chatelaine-rotated': `${key}=2020-01-01T00:00:00Z|${ada}`,
  },
}));

export const keyKindsObjects = keyKinds.flatMap(({ name, target, key, image }) => [
  externalSecretOf(target, [key]),
  deploymentOf(target, { ...envFrom(name), ...(image && { image }) }),
]);
