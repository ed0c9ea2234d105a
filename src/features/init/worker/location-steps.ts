/** Warns about the newly checked keys that only seem to be stored nowhere but in Vault. */

import { findProductByLoginType } from '../../../core/products/products.ts';
import type { KeyFinding } from '../discovery/finding.ts';
import { describeWarning } from '../discovery/wording.ts';
import type { WorkerChoice } from './offer.ts';

/** Whether the server takes the value from its variables at every start. */
function isSetByRestart({ check, issuer }: KeyFinding): boolean {
  const product = check?.isServers && findProductByLoginType(check.type);
  return issuer === undefined && product?.keys?.served !== undefined && product.adminPassword === undefined;
}

export function locationSteps({ checked }: WorkerChoice): readonly string[] {
  return checked
    .filter(isSetByRestart)
    .flatMap(({ key, path, warnings }) =>
      warnings
        .filter(({ code }) => code === 'same-login')
        .map((copy) => `Don’t declare ${key} in ${path} as vault-only: ${describeWarning(copy)}`),
    );
}
