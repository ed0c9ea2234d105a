/** The port for issuers: systems such as Garage or PostgreSQL, at which the worker replaces a credential. */

import type { Call } from '../async/call.ts';
import type { KeyName, VaultPath } from '../names/names.ts';
import type { PermittedCall } from '../permit.ts';
import type { AppType } from '../presets/changes.ts';
import type { LoginChecks } from './login-checks.ts';
import type { Worker, WorkerFailure } from './worker.ts';

export interface WorkerWithIssuers extends Worker {
  /** Absent if no issuer has an entry in the mount. */
  readonly issuers?: Issuers | undefined;
  /** Absent if no key in the mount has a login check. */
  readonly logins?: LoginChecks | undefined;
  readonly ambiguousPaths?: readonly AmbiguousPath[] | undefined;

  /**
   * Runs the test that a task's CronJob runs every hour, which changes nothing, and waits for its end. An equal `id`
   * finds the same Job. Throws like `startRestore`.
   */
  selfTest?(task: WorkerTaskName, id: string, call: Call): Promise<'succeeded' | WorkerFailure>;
}

/** Each task has a CronJob of its own. */
export type WorkerTaskName =
  { readonly kind: 'restore' | 'logins' } | { readonly kind: 'issuer'; readonly issuer: string };

/** A key that an item of the configuration may have been meant for, but doesn't apply to. */
export interface AmbiguousPath {
  readonly list: 'checks' | 'issuers';
  /** Where the configuration has the item, such as `worker.checks[0]`. */
  readonly entry: string;
  /** The item's `path`. */
  readonly written: string;
  /** The mount and the path that the item applies to. */
  readonly readAs: string;
  readonly mount: string;
  readonly path: VaultPath;
  readonly key: KeyName;
}

/** The issuers' entries in one KV mount. */
export interface Issuers {
  readonly entries: readonly IssuerEntry[];

  /** Creates the Job. Counts as a write, is safe to repeat, and throws like `Worker.startRestore`. */
  start(request: IssuerRequest, call: PermittedCall): Promise<void>;

  /** Waits until the request's Job has ended, like `Worker.awaitRestore`. An `issue` is done once it has written. */
  awaitOutcome(request: IssuerRequest, call: Call): Promise<IssuerOutcome>;
}

/** One credential that an issuer manages. It comes from the configuration, never from Vault. */
export interface IssuerEntry {
  /** The issuer's name in the configuration. */
  readonly issuer: string;
  /**
   * `issue`: the issuer makes a second credential. `apply`: the bot generates a password that replaces the only one.
   * `replace`: the worker generates that password, so there is no way back.
   */
  readonly method: 'issue' | 'apply' | 'replace';
  /** The preset whose requests change the value in an app. Absent if the issuer has its own. */
  readonly preset?: AppType | undefined;
  readonly path: VaultPath;
  readonly secretKey: KeyName;
  /** The key with the credential's ID, which changes together with the secret. */
  readonly idKey?: KeyName | undefined;
  /** Whose credential it is at the issuer: the name of a key, a token, a user or a login. */
  readonly identity: string;
  /** How long a new credential is valid. Absent if it doesn't expire. */
  readonly lifetimeMs?: number | undefined;
  /** How long a disabled credential is kept. Absent if the issuer can't disable, or is configured to delete at once. */
  readonly deleteAfterMs?: number | undefined;
  /** Its issuer's settings as text, so that an edit can be noticed. */
  readonly details?: string | undefined;
}

/** Whether the login has only one password, so that its clients are locked out until they have the new one. */
export function hasOnePassword({ method }: Pick<IssuerEntry, 'method'>): boolean {
  return method !== 'issue';
}

/** The reasons with which `replace` can end although the app has the new value. */
const changeCaveats = ['old-secret-kept', 'settings-changed'] as const satisfies readonly WorkerFailure[];

export type ChangeCaveat = (typeof changeCaveats)[number];

export function isChangeCaveat(reason: WorkerFailure | undefined): reason is ChangeCaveat {
  return changeCaveats.some((each) => each === reason);
}

export type IssuerAction =
  /** Changes nothing. Tests the admin credential, and that the entry can be rotated. */
  | { readonly action: 'check' }
  /** Creates a credential, tests it, and writes it as version `current + 1`. Never deletes another credential. */
  | { readonly action: 'issue' }
  /**
   * Sets the stored value as the login's password, and logs in with it. Never writes to Vault. `version` is the replaced
   * version. A success can end with `other-accounts` or `expiry-kept`.
   */
  | { readonly action: 'apply'; readonly version?: number }
  /**
   * Generates a value, writes it to Vault, sets it in the app, and logs in with it. After an interruption, it may write
   * several versions. After `change-reverted`, the newest version has the previous value again. If the app refuses the
   * newest value, the worker logs in with the one in `version`, or by default in the version before.
   */
  | { readonly action: 'replace'; readonly version?: number | undefined }
  /** Enables the credential in `version` if it is disabled, and tests it. */
  | { readonly action: 'enable'; readonly version: number }
  /**
   * `disable` and `delete` revoke every credential that the worker issued for the entry, except the stored one, which
   * has to work. `prune` deletes only those that no app can be using: the disabled ones, and those that were never
   * stored. With a `version`, it keeps the disabled credentials of later versions.
   *
   * `version` holds the credential that was replaced. If the worker didn't issue that one, it is included only if a
   * person has confirmed that or the configuration has its ID. Otherwise the rest are revoked, and the action fails
   * with `confirmation-required`. Success therefore means that the credential in `version` no longer works.
   */
  | {
      readonly action: 'disable' | 'delete' | 'prune';
      readonly version?: number | undefined;
      readonly isConfirmed: boolean;
    };

export type IssuerRequest = IssuerAction & {
  /** Any text that identifies the attempt and stays the same when it is resumed. */
  readonly id: string;
  readonly entry: Pick<IssuerEntry, 'issuer' | 'path' | 'secretKey'>;
  /** The action stops with `conflict` unless this is still the newest version of the path. */
  readonly current: number;
};

export type IssuerOutcome =
  | { readonly state: 'done' }
  /** After `issue` Vault is unchanged, and after `apply` the password is. Other actions may be partly done. */
  | { readonly state: 'failed'; readonly reason: WorkerFailure }
  /** The action may or may not have taken effect. */
  | { readonly state: 'unconfirmed'; readonly reason: WorkerFailure }
  /** The Job hasn't ended, and may still act. */
  | { readonly state: 'running' };
