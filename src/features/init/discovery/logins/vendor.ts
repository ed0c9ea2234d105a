/** Recognises a vendor's token by its names. */

import type { LoginType } from '../../../../core/presets/presets.ts';
import { products } from '../../../../core/products/products.ts';

const tokens = products.flatMap(({ loginToken }) => loginToken ?? []);

/** `names` are in upper snake case. */
export function findVendor(names: readonly string[]): LoginType | undefined {
  if (names.some((each) => /TUNNEL|WEBHOOK|RUNNER_TOKEN|VERIFICATION|ENCODED|BASE64/.test(each)))
    return undefined;
  return tokens.find(({ name }) => names.some((each) => name.test(each)))?.type;
}
