/** The names for which `rotate` refuses to generate a value, because they usually protect stored data. */

import { upperSnakeCase } from '../text.ts';
import type { RefusedName } from './product.ts';
import { products } from './products.ts';

/** `rotate` refuses these until the key's policy confirms it. For a `data` key in the table, it only asks. */
const refusedNames: readonly RefusedName[] = [
  // Names that say so, as in n8n, Authelia, Longhorn, pgBackRest, WAL-G and rclone. Keys for cookies and sessions are
  // excluded, because they protect no stored data.
  {
    name: /(?:^|_)(?<!(?:COOKIE|SESSION)_)(?:ENC|(?:EN|DE)?CRYPT(?:ION|O)?|CIPHER|AES(?:256)?|LIBSODIUM|LUKS)_?(?:[A-Z]+_)?(?:KEY|SECRET|IV|PASS(?:WORD|PHRASE)?)(?:S|_?\d|_VALUE|_BASE64)?$/,
  },
  {
    name: /(?:^|_)(?:FERNET_KEYS?|KEK|DEK|KMS_(?:SECRET|MASTER)_KEY|SSE_C(?:USTOMER)?_KEY|(?:UN)?SEAL_KEY)$/,
  },
  // A passphrase unlocks a backup or a private key, as in Borg, Duplicati and duplicity.
  { name: /(?:^|_)(?<!(?:WIFI|WPA)_)PASSPHRASE$/ },
  // No random string can stand in for a private key, and whatever it encrypted or signed depends on it.
  { name: /(?:^|_)(?:AGE_?(?:SECRET_)?KEY|AGE_IDENTITY|(?:GPG|PGP)_(?:SECRET_)?KEY|GPG_PW)(?:_TXT)?$/ },
  {
    name: /(?:^|_)(?:PRIV(?:ATE)?_?KEY|(?:CA|TLS|ROOT|INTERMEDIATE)_(?:CERT_)?KEY)(?:_PEM|_BASE64|_PASSWORD)?$/,
  },
  { name: /(?:^|_)STEP(?:_?CA)?_(?:INIT_)?PASSWORD$/ },
  // Node-RED, LibreChat, Plausible and Open WebUI.
  { name: /(?:^|_)(?:CREDENTIALS?_SECRET|CREDS_(?:KEY|IV)|TOTP_VAULT_KEY|WEBUI_SECRET_KEY)$/ },
  // ZITADEL, LiteLLM and Rails. Meilisearch's master key is `data` in the table, so `rotate` asks.
  { name: /(?:^|_)(?<!MEILI(?:SEARCH)?_)MASTER_?KEY$/ },
  // Laravel's encryption key.
  { name: /^APP_KEY$/ },
  // Rails, GitLab and Mastodon.
  { name: /(?:^|_)(?:(?:SECRET|DB|OTP|SETTINGS)_KEY_BASE|OTP_SECRET)$/ },
  // Backup repositories. Velero and VolSync keep theirs in `repository-password` and `RESTIC_PASSWORD`.
  {
    name: /(?:^|_)(?:RESTIC|RUSTIC|BORG|KOPIA|DUPLICACY|BACKREST|PLAKAR)_(?:REPO(?:SITORY)?_)?(?:PASS|PASSWORD|KEY)$/,
  },
  { name: /^(?:BACKUP_REPO(?:SITORY)?|REPOSITORY)_PASSWORD$/ },
  // An rclone crypt remote has `password` and `password2`. Other remotes call their login `pass`.
  { name: /^RCLONE_(?:\w+_)?PASSWORD2?$|^RCLONE_CONFIG_PASS$/ },
  // Salts and peppers, on which stored hashes depend. WordPress salts are excluded, because they only sign cookies.
  {
    name: /(?:^|_)(?<!(?:AUTH|LOGGED_IN|NONCE|COOKIE|SESSION)_)(?:(?:PASSWORD)?SALT|PEPPER)S?(?:_KEY|_\d)?$/,
  },
  // These apps encrypt stored credentials with their general-purpose secret key.
  { name: /^(?:(?:GF|GITEA|FORGEJO)_SECURITY|SUPERSET)_SECRET_KEY$|^PEERTUBE_SECRET$/ },
  ...products.flatMap(({ refused = [] }) => refused),
];

export function looksLikeEncryptionKey(name: string, images: readonly string[]): boolean {
  const normalised = upperSnakeCase(name);
  return refusedNames.some(
    (rule) =>
      rule.name.test(normalised) &&
      (rule.image === undefined || images.some((each) => rule.image?.test(each))),
  );
}
