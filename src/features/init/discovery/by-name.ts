/** Judges a key by its names alone, which is all that the running bot knows. */

import { findFirstStartApp } from '../../../core/products/first-start.ts';
import type { KeyAnswer } from '../../../keys/answer/answer.ts';
import type { Location, StoredLocation } from '../../../keys/metadata/locations.ts';
import type { KeyClass } from './finding.ts';
import { typeInName } from './logins/client.ts';
import { isOidcName } from './logins/oidc.ts';
import { isS3Name } from './logins/s3.ts';
import { findVendor } from './logins/vendor.ts';
import { toWords } from './neighbours.ts';

const classes: Readonly<Record<Location, KeyClass>> = {
  'vault-only': 'restart',
  shared: 'manual',
  external: 'manual',
  'encryption-key': 'never',
  'not-secret': 'not-secret',
};

const classesByAnswer: Readonly<Partial<Record<KeyAnswer['how'], KeyClass>>> = {
  generate: 'restart',
  'change-at-server': 'restart',
  enter: 'manual',
  keep: 'never',
  setting: 'not-secret',
};

/** While a key's answer is open, its class follows the recorded location, or else the suggested one. */
export function classOfAnswer({ how, reason, suggestion }: KeyAnswer, recorded?: StoredLocation): KeyClass {
  if (reason.kind === 'issuer') return 'issuer';
  const location = recorded ?? suggestion;
  if (reason.kind === 'key-pair') return 'manual';
  return (
    classesByAnswer[how] ??
    (location === undefined || location === 'unreadable' ? 'unknown' : classes[location])
  );
}

/** Returns the name that suggests a login type. */
export function findLoginName(names: readonly string[], images: readonly string[]): string | undefined {
  return names.find((name) => {
    const words = toWords(name);
    return (
      (typeInName(words) ?? findVendor([words]) ?? findFirstStartApp([name], images)) !== undefined ||
      isS3Name(words) ||
      isOidcName(words)
    );
  });
}
