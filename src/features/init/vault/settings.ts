/** The types for the Vault settings that `chatelaine init vault` reads and writes. */

import type { Call } from '../../../core/async/call.ts';
import type { ShellCommand, VaultProduct } from '../../../core/cards/shell-command.ts';
import type { Namespace } from '../../../core/names/names.ts';
import type { IssuerEntry } from '../../../core/ports/issuers.ts';

/** Accesses Vault with the user's own token. It is used only for settings, never for secrets. */
export interface VaultSettings {
  /**
   * Returns the data at a path, or undefined if there is none. Throws vault-denied, vault-sealed or
   * vault-unreachable.
   */
  read(path: string, call: Call): Promise<Readonly<Record<string, unknown>> | undefined>;
  write(path: string, body: Readonly<Record<string, unknown>>, call: Call): Promise<void>;
  /** Detects whether the server is HashiCorp Vault or OpenBao. Undefined if it can't be identified. */
  product(call: Call): Promise<VaultProduct | undefined>;
}

export interface ChartSettings {
  /** The audience of the tokens that the pods log in with. Default: vault. */
  readonly audience?: string | undefined;
  /** The bot's ServiceAccount. Default: chatelaine. */
  readonly account?: string | undefined;
  /** The snapshot Job's role. Absent if the chart takes no snapshots of this Vault. */
  readonly snapshots?: {
    readonly login: string;
    readonly name: string;
    readonly account: string;
    readonly namespace: string;
  };
  /** The keys of the values that were ignored, such as those with a Flux variable. */
  readonly unreadValues?: readonly string[];
}

export interface VaultSetupTarget extends ChartSettings {
  /** Set if these are the defaults in place of an installation's own settings, so they must not replace a policy or role. */
  readonly keepsExisting?: true;
  readonly mount: string;
  readonly otherMounts?: readonly string[];
  /** The mount path of the Kubernetes auth method. */
  readonly login: string;
  /** The role that the bot logs in with. Default: chatelaine. */
  readonly role?: string;
  readonly namespace: Namespace;
  /** The OpenBao or Vault Enterprise namespace. */
  readonly vaultNamespace?: string | undefined;
  /** Absent if the worker isn't enabled. */
  readonly worker?: { readonly namespace: Namespace; readonly role: string } | undefined;
  /** The issuers' entries in this Vault. */
  readonly issuerEntries?: readonly (IssuerEntry & { readonly mount: string })[];
  /** The paths in this Vault that have a login check. */
  readonly checkedPaths?: readonly { readonly mount: string; readonly path: string }[];
  /** The URL at which the bot reaches Vault. */
  readonly address: string;
}

/** One Vault setting that the bot needs, with both the CLI command and the API request that apply it. */
export interface RequiredSetting {
  readonly what: string;
  readonly command: ShellCommand;
  readonly path: string;
  readonly body: Readonly<Record<string, unknown>>;
  /** Returns one line for each change to the existing setting. Empty if the setting is already correct. */
  readonly differences: (found: Readonly<Record<string, unknown>>) => readonly string[];
  /** Absent if the setting's name shows that it belongs to the bot. */
  readonly ownership?: (found: Readonly<Record<string, unknown>>) => Ownership;
  /** The path of the role that this policy is for. If that role is kept, the policy isn't needed. */
  readonly onlyFor?: string;
  /** The bot works without the snapshot Job's settings, so one that can't be applied is only a warning. */
  readonly isForSnapshots?: true;
}

/** `shared` and `taken` belong to someone else. A shared setting may also work for the bot, and a taken one can't. */
export type Ownership = 'own' | 'shared' | 'taken';
