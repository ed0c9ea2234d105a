/** The names that the chart gives to an issuer's objects. */

import type { ResourceName } from '../core/names/names.ts';

/** The label of an issuer's Jobs and pods. Its value is the issuer's name. */
export const issuerLabel = 'chatelaine.dev/issuer';

/** The name of the CronJob that is the template for an issuer's Jobs, and of its ServiceAccount. */
export function issuerCronJob(issuer: string): ResourceName {
  return `issuer-${issuer}` as ResourceName;
}
