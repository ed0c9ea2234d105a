/** The port for the worker: a Job that the bot can only start, for actions that need to read a value. */

import { z } from 'zod';
import type { Call } from '../async/call.ts';
import type { VaultPath } from '../names/names.ts';
import type { PermittedCall } from '../permit.ts';

/** The worker for one KV mount. Views have none unless the worker is enabled. */
export interface Worker {
  /**
   * Creates the Job. This counts as a write. Safe to repeat: an equal request finds the same Job, and check-and-set
   * keeps a second Job from writing. Throws policy-not-enforced, kubernetes-missing (the worker isn't installed),
   * kubernetes-denied and kubernetes-unreachable. Only after the last one may the Job exist.
   */
  startRestore(request: RestoreRequest, call: PermittedCall): Promise<void>;

  /**
   * Waits until the request's Job has ended, which takes at most `workerDeadlineMs`. A Job that can't start is
   * reported only then, because it could still start and write until its deadline. Returns `running` if the call
   * times out first. Safe to repeat.
   */
  awaitRestore(request: RestoreRequest, call: Call): Promise<RestoreOutcome>;
}

/** How long to wait for a Job: its `activeDeadlineSeconds` in the chart, plus the time to stop its pod. */
export const workerDeadlineMs = 150_000;

/** Writes the data of `version` as version `current + 1`, if the newest version is still `current`. */
export interface RestoreRequest {
  /** Any text that identifies the attempt and stays the same when it is resumed, such as the operation's ID. */
  readonly id: string;
  readonly path: VaultPath;
  readonly version: number;
  /** May be a deleted version. */
  readonly current: number;
}

const failureWords = {
  // Reported by the worker.
  conflict: 'someone else wrote a newer version first',
  'version-unavailable': 'the earlier version has been deleted or destroyed',
  'vault-sealed': 'Vault is sealed',
  'vault-unreachable': 'the worker couldn’t reach Vault',
  'vault-login': 'Vault rejected the worker’s login',
  'vault-denied': 'the worker’s Vault policy doesn’t cover this path',
  'vault-unexpected': 'Vault sent the worker an unexpected response',
  'invalid-request': 'the worker isn’t configured for this Vault and mount',
  'write-unanswered': 'Vault didn’t confirm the worker’s write',
  'issuer-unreachable': 'the worker couldn’t reach the issuer',
  'issuer-denied':
    'the issuer rejected the admin credential, which may be wrong, expired or missing a permission',
  'issuer-rate-limited': 'the issuer is rate-limiting the worker',
  'issuer-unexpected': 'the issuer sent the worker an unexpected response',
  'key-limit': 'the issuer allows no more credentials for this identity',
  'stored-invalid': 'the credential in Vault doesn’t work',
  'wrong-identity': 'the credential doesn’t belong to the configured identity',
  'new-invalid': 'the new credential didn’t work',
  'lifetime-required': 'the current credential expires, but its entry has no `lifetime`',
  'confirmation-required':
    'the worker didn’t issue the old credential, so a person has to confirm its revocation',
  'credential-deleted': 'the credential has been deleted at the issuer',
  'apply-unconfirmed': 'the password may have changed, but the worker couldn’t log in with it',
  'invalid-settings': 'the issuer’s URL, options or entry are invalid',
  'still-in-use': 'the old credential may still be in use',
  'shared-credential': 'another entry still has the old credential, and has to be rotated first',
  'other-accounts': 'the password was set, but the user has accounts for other hosts',
  'delete-by-hand':
    'the old credential no longer works, but the worker can’t verify its owner, so a person has to delete it at the issuer',
  'issuer-tls':
    'the server doesn’t offer TLS with a trusted certificate, or has a public address and its settings don’t use TLS (see `url`, `options.tls` and `caCertificates`)',
  'admin-missing': 'the issuer’s admin Secret doesn’t exist, or is missing a key',
  'kept-disabled': 'the old key stays disabled, because Garage doesn’t start without its default key',
  'expiry-kept': 'the new password expires on the role’s `VALID UNTIL` date, which a rotation doesn’t change',
  'connection-limit': 'the database user has reached its connection limit',
  'change-refused': 'the database refused the new password',
  'not-mariadb': 'the server isn’t MariaDB, and MySQL isn’t supported',
  'change-reverted': 'the app didn’t take the new password',
  'accepts-anything': 'the app accepts a made-up value too, so the worker can’t tell whether a change works',
  'admin-required': 'the app doesn’t let this user change its own password',
  'stored-token':
    'the value in Vault is an access token, and the change would overwrite the account’s password',
  'several-secrets': 'the client has more than one active secret, and the worker can’t tell which to replace',
  'old-secret-kept':
    'the worker couldn’t delete the old secret, so a person has to delete the older of the client’s two secrets in the app',
  'settings-changed':
    'other settings of this user or client differ after the change, or couldn’t be read again',
  'login-not-allowed':
    'the app doesn’t allow this kind of login, for example because the account needs a second factor',
  // Reported by Kubernetes.
  unschedulable: 'the worker’s pod couldn’t be scheduled',
  'image-pull': 'the worker’s image couldn’t be pulled',
  'timed-out': 'the worker’s Job didn’t finish before its deadline',
  killed: 'the worker’s pod was stopped before it finished',
  'job-deleted': 'the worker’s Job was deleted',
} as const;

export const WorkerFailure = z.enum(Object.keys(failureWords) as (keyof typeof failureWords)[]);

export type WorkerFailure = z.infer<typeof WorkerFailure>;

export type RestoreOutcome =
  /** `version` is the new version, which has the old data. */
  | { readonly state: 'restored'; readonly version: number }
  /** The worker wrote nothing, and won't. */
  | { readonly state: 'not-written'; readonly reason: WorkerFailure }
  /**
   * The worker stopped without a result, and may have written version `current + 1`: that version exists, or Vault
   * can't be asked. The bot can't tell who wrote it.
   */
  | { readonly state: 'unconfirmed'; readonly reason: WorkerFailure }
  /** The Job hasn't ended, and may still write. */
  | { readonly state: 'running' };

/** A clause that can follow "because" or a colon. */
export function describeWorkerFailure(reason: WorkerFailure): string {
  return failureWords[reason];
}
