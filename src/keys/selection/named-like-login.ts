/** Recognises the new keys for which only a person can say where else the value will be stored. */

import type { KeyName } from '../../core/names/names.ts';
import { issuedTokenName, passwordName } from '../../core/products/common-names.ts';
import { identifyKey } from '../../core/products/identify.ts';
import { upperSnakeCase } from '../../core/text.ts';

/** Whether a key is named like a setting, or like a credential that a vendor, a database or an app also stores. */
export function namesAnotherSystem(key: KeyName): boolean {
  const name = upperSnakeCase(key);
  if (passwordName.test(name) || issuedTokenName.test(name)) return true;
  const { kind = 'own', product, isGuess } = identifyKey({ names: [key] }) ?? {};
  // A key that is only called `wireguard` or `smtp` is named after its purpose.
  const isVendors = product?.isVendor === true && name.includes('_');
  return ['issued', 'first-start', 'login', 'setting'].includes(kind) && (!isGuess || isVendors);
}
