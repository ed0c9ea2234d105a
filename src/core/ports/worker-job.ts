/**
 * The protocol between the bot and the worker's Job: parameters go in as pod annotations, and the result comes back as
 * an exit code. The bot reads no free text from the Job, so a value can't reach it that way.
 */

import type { ResourceName } from '../names/names.ts';
import type { WorkerFailure } from './worker.ts';

/** The name of the CronJob that is the template for restores, and of its ServiceAccount. */
export const restoreCronJob = 'restore' as ResourceName;

/** The chart passes each of these annotations to the worker as an environment variable, such as RESTORE_PATH. */
export const parameterPrefix = 'restore.chatelaine.dev/';

/** Success is 0. The chart's podFailurePolicy lists these codes, so that Kubernetes doesn't retry after them. */
export const workerExitCodes = {
  conflict: 20,
  'version-unavailable': 21,
  'vault-sealed': 22,
  'vault-unreachable': 23,
  'vault-login': 24,
  'vault-denied': 25,
  'vault-unexpected': 26,
  'invalid-request': 27,
  'write-unanswered': 28,
  'issuer-unreachable': 29,
  'issuer-denied': 30,
  'issuer-rate-limited': 31,
  'issuer-unexpected': 32,
  'key-limit': 33,
  'stored-invalid': 34,
  'wrong-identity': 35,
  'new-invalid': 36,
  'lifetime-required': 37,
  'confirmation-required': 38,
  'credential-deleted': 39,
  'apply-unconfirmed': 40,
  'invalid-settings': 41,
  'still-in-use': 42,
  'issuer-tls': 43,
  'admin-missing': 44,
  'change-reverted': 45,
  'accepts-anything': 46,
  'admin-required': 47,
  'delete-by-hand': 50,
  'shared-credential': 51,
  'other-accounts': 52,
  'kept-disabled': 53,
  'expiry-kept': 54,
  'connection-limit': 55,
  'change-refused': 56,
  'not-mariadb': 57,
  'stored-token': 58,
  'several-secrets': 59,
  'old-secret-kept': 60,
  'settings-changed': 61,
  'login-not-allowed': 62,
} as const satisfies Partial<Record<WorkerFailure, number>>;

export type ReportedFailure = keyof typeof workerExitCodes;

export function failureOfExitCode(code: number | undefined): ReportedFailure | undefined {
  return (Object.keys(workerExitCodes) as ReportedFailure[]).find((each) => workerExitCodes[each] === code);
}
