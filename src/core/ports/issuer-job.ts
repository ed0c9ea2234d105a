/** The names by which the bot finds an issuer's Jobs and their receipts. */

import type { ResourceName } from '../names/names.ts';

/** The label of an issuer's Jobs and pods. Its value is the issuer's name. */
export const issuerLabel = 'chatelaine.dev/issuer';

/** The name of the CronJob that is the template for an issuer's Jobs, and of its ServiceAccount. */
export function issuerCronJob(issuer: string): ResourceName {
  return `issuer-${issuer}` as ResourceName;
}

/**
 * The custom metadata key in which the worker says that it has stored a new credential. The kubelet takes up to a second
 * longer to report the exit code.
 *
 * Threat: anyone who can write metadata can forge a receipt. So a revocation tests the stored credential itself, and only
 * its exit code counts.
 */
export const receiptKey = 'chatelaine-issuer-receipt';

export function issueReceipt(secretKey: string, version: number): string {
  return `${secretKey}=v${version}`;
}
