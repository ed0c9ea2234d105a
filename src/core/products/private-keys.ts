/** Recognises private keys and other files, which have a format that no random string has. */

import { upperSnakeCase } from '../text.ts';
import type { KeyIdentity } from './identify.ts';

/** A signing key isn't listed, because it is as often a random string. */
const privateKeyName = new RegExp(
  `(?:^|_)(?:${[
    'PRIV(?:ATE)?_?KEY',
    '(?:TLS|SSL|CA|INTERMEDIATE)_(?:CERT_)?KEY',
    '(?:SSH|DEPLOY|RSA|EC|ECDSA|ED25519|DKIM)_KEY',
    '(?:AGE|GPG|PGP)_?(?:SECRET_)?KEY',
    'AGE_IDENTITY',
    'ID_(?:RSA|ECDSA|ED25519)',
    'KEY_PEM',
  ].join('|')})(?:_PEM|_BASE64|_TXT)?$`,
);

/** A row of the table overrules the name, because a few apps call a random string their private key. */
export function looksLikePrivateKey(names: readonly string[], identity: KeyIdentity | undefined): boolean {
  const isRandom = identity?.product !== undefined && (identity.kind === 'own' || identity.kind === 'served');
  return !isRandom && names.some((name) => privateKeyName.test(upperSnakeCase(name)));
}

const fileName =
  /(?:^|_)(?:PEM|CRT|CERT(?:IFICATE)?|CA_BUNDLE|KNOWN_HOSTS|AUTHORIZED_KEYS|JWKS|(?:KUBE|TALOS)?CONFIG|(?:DOCKERCONFIG)?JSON|YA?ML|TOML|XML|INI|CONF)$/;

/** A WireGuard key, an age identity and compact JSON. */
const oneLineFormats = [
  [privateKeyName, /^(?:[A-Za-z\d+/]{43}=|AGE-SECRET-KEY-1[A-Z\d]{58})$/],
  [/(?:JSON|JWKS)$/, /^\{\s*".*\}$/],
] as const;

export function oneLineFormatOf(key: string): RegExp | undefined {
  return oneLineFormats.find(([name]) => name.test(upperSnakeCase(key)))?.[1];
}

/** Whether the value usually has several lines. */
export function looksLikeFile(key: string): boolean {
  const name = upperSnakeCase(key);
  return (
    key.endsWith('.env') || fileName.test(name) || (privateKeyName.test(name) && !name.endsWith('_BASE64'))
  );
}
