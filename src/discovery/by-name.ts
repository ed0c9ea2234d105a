/** Judges a key by its names alone, which is all that the running bot knows. */

import { findFirstStartApp } from '../products/first-start.ts';
import type { Location } from '../secrets/metadata/locations.ts';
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

export function classOfLocation(location: Location | undefined): KeyClass {
  return location === undefined ? 'unknown' : classes[location];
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
