import { expect, test } from 'vitest';
import { looksLikeEncryptionKey } from '../../../../src/core/products/refused-names.ts';

test.each([
  'N8N_ENCRYPTION_KEY',
  'encryptionKey',
  'storage.encryption_key',
  'AUTHELIA_STORAGE_ENCRYPTION_KEY',
  'ACTIVE_RECORD_ENCRYPTION_PRIMARY_KEY',
  'APP_KEY',
  'SECRET_KEY_BASE',
  'db_key_base',
  'RAILS_MASTER_KEY',
  'RESTIC_PASSWORD',
  'borg-passphrase',
  'AIRFLOW__CORE__FERNET_KEY',
  'LITELLM_SALT_KEY',
  'password-pepper',
  'salt',
  'AGE_KEY',
  'age.agekey',
  'NODE_RED_CREDENTIAL_SECRET',
  'credentialSecret',
  'RCLONE_CONFIG_OFFSITE_PASSWORD2',
  'crypt_password',
  'ca.key',
  'root-ca-private-key',
  'ZITADEL_MASTERKEY',
  'CRYPTO_KEY_VALUE',
  'PGBACKREST_REPO1_CIPHER_PASS',
  'WALG_LIBSODIUM_KEY',
  'DUPLICACY_PASSWORD',
  'PASSPHRASE',
  'repository-password',
  'MINIO_KMS_SECRET_KEY',
  'CREDS_IV',
  'TOTP_VAULT_KEY',
  'GITEA__security__SECRET_KEY',
])('%s looks like an encryption key', (name) => {
  expect(looksLikeEncryptionKey(name, [])).toBe(true);
});

test.each([
  'api-key',
  'SONARR_API_KEY',
  'session-secret',
  'COOKIE_ENCRYPTION_KEY',
  'JWT_SECRET',
  'DD_APP_KEY',
  'MEILI_MASTER_KEY',
  'NONCE_SALT',
  'SALT_API_PASSWORD',
  'basalt',
  'LICENCE_KEY',
  'STORAGE_KEY',
  'PAGE_KEY',
  'RCLONE_CONFIG_NAS_PASS',
  'RESTIC_REST_PASSWORD',
  'wifi-passphrase',
  'client-secret',
  'AWS_SECRET_ACCESS_KEY',
])('%s does not look like an encryption key', (name) => {
  expect(looksLikeEncryptionKey(name, ['n8nio/n8n', 'restic/restic'])).toBe(false);
});

test.each([
  ['password', 'restic/restic'],
  ['secret-key', 'docker.io/gitea/gitea'],
  ['security.secret_key', 'grafana/grafana'],
  ['storage-key', 'ghcr.io/authelia/authelia'],
])('%s looks like an encryption key only with the image %s', (name, image) => {
  expect(looksLikeEncryptionKey(name, [image])).toBe(true);
  expect(looksLikeEncryptionKey(name, ['jellyfin/jellyfin'])).toBe(false);
});
