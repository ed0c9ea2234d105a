/** Recognises key names that mean the same in every app. The patterns match a name in upper snake case. */

import { upperSnakeCase } from '../text.ts';
import type { KeyKind } from './product.ts';

function ending(names: string): RegExp {
  return new RegExp(`(?:^|_)(?:${names})$`);
}

const dataName = ending(
  'AES_?\\d*_KEY|SEED(?:_PHRASE)?|MNEMONIC|NETWORK_KEY|PICKLE_KEY|(?:RECOVERY|UNSEAL)_KEYS?(?:_\\d)?|(?:TOTP|MFA|2_?FA)_(?:SECRET_)?KEY',
);

const mentionsEncryption = /(?:^|_)(?:ENCRYPT(?:ION)?|ENC)(?:_|$)/;

const encryptsNoStoredData =
  /COOKIE|SESSION|LETS_ENCRYPT|(?:SMTP|IMAP|MAIL|LDAP)_ENCRYPTION$|_(?:ENABLED?|METHOD|TYPE|MODE|ALGORITHM|ID|PATH)$/;

/** Recognises more than `looksLikeEncryptionKey`, which decides what is refused. */
export function isDataName(name: string): boolean {
  return dataName.test(name) || (mentionsEncryption.test(name) && !encryptsNoStoredData.test(name));
}

const privateKey = ending('(?:PRIV(?:ATE)?_?KEY|TLS_(?:CERT_)?KEY)(?:_PEM|_BASE64)?');

const keyThatOthersNeed = /(?:^|_)(?:CA|ROOT|INTERMEDIATE|AGE|GPG|PGP|SOPS|SEALED|BACKUPS?|\w*CRYPT\w*)_/;

/** Such a key only signs or logs in, so a person can replace it. */
export function isReplaceablePrivateKey(name: string): boolean {
  return privateKey.test(name) && !keyThatOthersNeed.test(name);
}

/** Most URLs aren't listed, because they often contain a password or a token. */
const setting = ending(
  `USER|(?:USER|HOST|DB)?NAME|HOST|PORT|ID|KID|REGION|BUCKET|EMAIL|DOMAIN|DATABASE|TIMEZONE|TZ|ENDPOINTS?|SERVERS?|ADDR|FROM|DN|GROUP|
  SLUG|LATITUDE|LONGITUDE|ELEVATION|LOCAL_?PART|ISSUER|CRT|CA_(?:CERT(?:IFICATE)?|BUNDLE)|BUCKET_?NAMES|KNOWN_HOSTS|FINGERPRINT|
  INSTALLATION|POSTGRES(?:QL)?_DB|^(?:NEXT|BETTER_)AUTH_URL|(?:ISSUER|DISCOVERY|PROVIDER|BASE|PUBLIC|EXTERNAL|SITE)_UR[LI]`.replace(
    /\s/g,
    '',
  ),
);

/** `SECRET_ID` is a credential, and `ACCESS_KEY_ID` is replaced together with one. */
const credential = /SECRET|PASS|TOKEN|KEY|SESSION|CREDENTIAL|WEBHOOK|HEARTBEAT|HEALTHCHECK|(?:^|_)PING/;

export function isCredentialName(name: string): boolean {
  return credential.test(name) && !name.endsWith('PUBLIC_KEY');
}

export function isSettingName(name: string): boolean {
  return (setting.test(name) || name.endsWith('PUBLIC_KEY')) && !isCredentialName(name);
}

const certificate = /(?:^|_)CERT(?:IFICATE)?(?:_PEM)?$/;

/** A certificate's file may include its private key, unless the secret has another key for that. */
export function isPublicCertificate(name: string, otherKeys: readonly string[]): boolean {
  if (!certificate.test(name)) return false;
  const stem = name.replace(certificate, '');
  return otherKeys
    .map(upperSnakeCase)
    .some(
      (other) =>
        /^_?(?:CERT_|PRIVATE_)?KEY(?:_PEM)?$/.test(other.slice(stem.length)) && other.startsWith(stem),
    );
}

const jwtSigningKey = ending('JWT_(?:(?:ACCESS|REFRESH|TOKEN)_)?SIGNING_KEY');

/** Such a key is usually a random string, unless it names an algorithm for key pairs, or has a public half. */
export function isLikelyJwtSecret(name: string, otherKeys: readonly string[]): boolean {
  const ofKeyPair =
    /(?:^|_)(?:RSA|EC|ECDSA|ED25519|[REP]S\d{3}|PUB(?:LIC)?|PRIVATE|VERIFY(?:ING)?|VERIFICATION|CERT)(?:_|$)/;
  return (
    jwtSigningKey.test(name) &&
    ![name, ...otherKeys.map(upperSnakeCase)].some((each) => each.includes('JWT') && ofKeyPair.test(each))
  );
}

export const clientSecretName = ending('CLIENT_?SECRET');

/** A password with one of these words is for that server, whichever other server gets it too. */
export const serverWord = /(?:^|_)(?:DB|DATABASE|SQL|PG|LDAP|BIND|MAIL|EMAIL|SSH)(?:_|PASS|$)/;

export function isDatabaseLogin(name: string): boolean {
  return /(?:^|_)(?:DB|DATABASE|SQL|PG|POSTGRES(?:QL)?|MYSQL|MARIADB|MONGO(?:DB)?)(?:_|PASS|$)/.test(name);
}

export const passwordName = /(?:PASSWORD|PASSWD|(?:^|_)PASS|_PWD?)S?$/;

export const tokenName = ending('(?:API|AUTH)?(?:KEY|TOKEN)|PAT|CLIENT_?SECRET');

/** These say what the value is, whichever app's name comes before them. The first match counts. */
export const namesOfOneKind: readonly (readonly [RegExp, KeyKind])[] = [
  [ending('(?:WEBHOOK|HMAC)_(?:SECRET|TOKEN|KEY)|PSK'), 'login'],
  [ending('(?:SESSION|COOKIE|CSRF|NEXTAUTH)_(?:SECRET|(?:SECRET_|ENCRYPTION_|SIGNING_)?KEY)'), 'own'],
];

/** These count unless the name has a vendor's in it. */
export const usualNames: readonly (readonly [RegExp, KeyKind])[] = [
  [
    ending(
      'JWT_?(?:(?:ACCESS|REFRESH|SIGNING|TOKEN)_)?SECRET(?:_KEY)?|CRON_SECRET|(?:DJANGO|FLASK)_SECRET_KEY|^AUTH_SECRET',
    ),
    'own',
  ],
  [
    ending(
      'CLIENT_?SECRET(?:_(?:DIGEST|HASH))?|(?:ACCESS|LICENSE)_KEY(?:_ID)?|(?:AWS|S3|R2|GCS|MINIO|GARAGE|CEPH)_\\w*(?:SECRET|KEY)|(?:API|CONSUMER|ACCESS_KEY)_SECRET|API_HASH|(?:OAUTH2?|REFRESH)_TOKEN',
    ),
    'issued',
  ],
  [
    ending(
      'WEBHOOK(?:_URL)?|(?:HEARTBEAT|PING|HEALTHCHECKS?|PUSH)_(?:URL|ENDPOINT)|ICAL(?:_URL)?|(?:APPRISE|SHOUTRRR)_URLS?',
    ),
    'issued',
  ],
  [
    ending(
      '(?:OIDC|OAUTH2?|OPENID|SSO|SHARED)_(?:SECRET|TOKEN|KEY)|(?:TSIG|RADIUS|TURN)_(?:SECRET|KEY)|DBPASS|BASIC_AUTH|HTPASSWD|PASS(?:WORD)?_HASH|HASHED_PASSWORD',
    ),
    'login',
  ],
  [
    ending(
      '(?:SSH|DEPLOY|SIGNING|RSA|EC|ECDSA|ED25519|JWKS|DKIM|KEYS_\\d+)_KEY|ID_(?:RSA|ED25519)|PEM|CERT(?:IFICATE)?|JWKS|CREDENTIALS|RCLONE|KUBECONFIG|TALOSCONFIG|DOCKERCONFIGJSON|JSON|YA?ML|TOML|CONF(?:IG)?|DSN|CONN(?:ECTION)?_STR(?:ING)?|(?:DATABASE|DB|POSTGRES|REDIS|MONGO(?:DB)?|AMQP)_UR[LI]',
    ),
    'file',
  ],
];

/** An app may take such a token from its own variable, unless the name is one of these. */
export const issuedTokenName = ending('(?:API|BOT|CLAIM|TUNNEL|ACCESS)_TOKEN');
