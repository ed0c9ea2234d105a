/** The interface that each issuer's module implements. Every method throws a WorkerError if it can't tell or can't act. */

import type { Transport } from '../../adapters/clients/http.ts';
import type { Clock } from '../../core/clock.ts';
import type { ChangeCaveat } from '../../core/ports/issuers.ts';
import type { SecretValue } from '../../core/secret-value.ts';
import type { LoginTarget } from '../logins/target.ts';
import type { EntrySettings, IssuerSettings } from './settings.ts';

export interface IssuerModule {
  /** Creates the issuer for one entry. Throws invalid-settings. */
  readonly openIssuer: (context: IssuerContext) => KeyIssuer | PasswordIssuer | AppIssuer;
}

/** An app that stores a login's only password, and may grant that login admin rights. */
export interface AppIssuer {
  /** Where to test a password. */
  readonly target: LoginTarget;
  /** Tests the admin credential, if there is one. Changes nothing. */
  checkAdmin(): Promise<void>;
  /** Looks up what the change needs. Changes nothing. Throws stored-token if `old` isn't the password. */
  prepare(old: SecretValue): Promise<PreparedChange>;
}

export interface PreparedChange {
  /** Sends the change once. `answered` doesn't prove that it took effect. */
  set(value: SecretValue): Promise<'answered' | 'rejected' | 'unknown'>;
  /** Removes the old value, at an app that adds the new one to it, and looks for side effects. Never throws. */
  finish(value: SecretValue): Promise<ChangeCaveat | undefined>;
}

export interface IssuerContext {
  readonly settings: IssuerSettings;
  readonly entry: EntrySettings;
  /** Trusts the issuer's `caCertificates`. */
  readonly transport: Transport;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** The custom metadata of the entry's path. Threat: the bot can write it. */
  readonly metadata: {
    read(): Promise<Readonly<Record<string, string>>>;
    patch(changes: Readonly<Record<string, string | null>>): Promise<void>;
  };
}

/** Threat: one that was read from Vault may have been made up by the bot. */
export interface IssuerCredential {
  /** Absent if the entry has no `idKey`. Only has letters, digits and `_.@+=-`, and doesn't start with punctuation. */
  readonly id?: string | undefined;
  readonly secret: SecretValue;
}

export interface NewCredential extends IssuerCredential {
  readonly id: string;
}

export interface ListedKey {
  readonly id: string;
  /** The name that `create` was given. A hand-made key belongs to the entry if this is the entry's identity. */
  readonly name: string;
  /** `unusable`: the key has expired, or is known to have been disabled by someone else. It is never enabled again. */
  readonly state: 'active' | 'disabled' | 'unusable';
  readonly hasExpiry?: boolean;
  /** The worker is known to have disabled this key for this entry, so it may also delete it. */
  readonly isRetired?: boolean;
  /** The issuer needs this key to exist, so it is disabled where another would be deleted. */
  readonly isPermanent?: boolean;
}

/** An issuer at which an identity can have several credentials at once. */
export interface KeyIssuer {
  /** Whether `identify` also works for a disabled key. */
  readonly identifiesDisabledKeys?: true;
  /** Whether permissions belong to the identity, so that a new key copies nothing from its model. */
  readonly sharesPermissions?: true;
  /** Set if a new key can be rejected after it has worked once. This is how long to wait before the apps get it. */
  readonly propagationMs?: number;
  /** Lists at least all of the entry's keys. */
  list(): Promise<readonly ListedKey[]>;
  /**
   * Returns the key's ID if the secret is right, even for a key that doesn't work at the moment, where the issuer can
   * tell. Throws wrong-identity for the admin credential.
   */
  identify(credential: IssuerCredential): Promise<string | undefined>;
  /** Whether an app could use the credential now. */
  works(credential: IssuerCredential): Promise<boolean>;
  /** Creates a key with the permissions of `modelId` and the entry's lifetime. Must not be retried blindly. */
  create(name: string, modelId: string): Promise<NewCredential>;
  disable(id: string): Promise<void>;
  enable(id: string): Promise<void>;
  /** Succeeds if the key is already gone. */
  delete(id: string): Promise<void>;
}

/** An issuer at which a login has one password. */
export interface PasswordIssuer {
  /** Throws unless the admin may set the login's password. Changes nothing. */
  checkAdmin(): Promise<void>;
  /** Throws apply-unconfirmed if the password may have changed. After any other error, it hasn't. */
  setPassword(password: SecretValue): Promise<void>;
  canLogIn(password: SecretValue): Promise<boolean>;
  /** Whether the user has further accounts with passwords of their own. Only for servers that have such accounts. */
  hasOtherAccounts?(): Promise<boolean>;
  /** Whether the login has an expiry date that a new password doesn't move. */
  hasExpiry?(): Promise<boolean>;
}
