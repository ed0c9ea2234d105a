/** Suggests a key's location from what it is. */

import type { KeyName, VaultPath } from '../../core/names/names.ts';
import { upperSnakeCase } from '../../core/text.ts';
import type { Ports } from '../../engine/operation.ts';
import { issuedTokenName, passwordName } from '../../products/common-names.ts';
import { identifyKey, type KeyIdentity } from '../../products/identify.ts';
import type { KeyKind } from '../../products/product.ts';
import type { Location } from '../metadata/locations.ts';
import { findSuspectedEncryptionKeys } from './encryption.ts';
import { identifyKeys } from './identity.ts';

const locationsByKind: Readonly<Record<KeyKind, Location>> = {
  data: 'encryption-key',
  issued: 'external',
  'first-start': 'shared',
  login: 'shared',
  file: 'shared',
  served: 'vault-only',
  own: 'vault-only',
  setting: 'not-secret',
};

export function locationFor(identity: KeyIdentity | undefined): Location | undefined {
  return identity && locationsByKind[identity.kind];
}

export function suggestLocation(
  ports: Pick<Ports, 'secretSync' | 'workloads'>,
  path: VaultPath,
  key: KeyName,
): Location | undefined {
  const identity = identifyKeys(ports, path, [key]).get(key);
  const isData = identity?.kind !== 'file' && findSuspectedEncryptionKeys(ports, path, [key]).length > 0;
  return isData ? 'encryption-key' : locationFor(identity);
}

/** Whether a key is named like a setting, or like a credential that a vendor, a database or an app also stores. */
export function namesAnotherSystem(key: KeyName): boolean {
  const name = upperSnakeCase(key);
  if (passwordName.test(name) || issuedTokenName.test(name)) return true;
  const { kind = 'own', product, isGuess } = identifyKey({ names: [key] }) ?? {};
  // A key that is only called `wireguard` or `smtp` is named after its purpose.
  const isVendors = product?.isVendor === true && name.includes('_');
  return ['issued', 'first-start', 'login', 'setting'].includes(kind) && (!isGuess || isVendors);
}
