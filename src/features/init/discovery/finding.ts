/** What the discovery finds out about one key. */

import type { KeyName, VaultPath } from '../../../core/names/names.ts';
import type { IssuerType } from '../../../core/ports/issuer-types.ts';
import type { LoginType } from '../../../core/presets/presets.ts';
import type { keyClasses } from '../../../core/result/classification.ts';

export type KeyClass = (typeof keyClasses)[number];

export interface KeyFinding {
  readonly mount: string;
  readonly path: VaultPath;
  readonly key: KeyName;
  readonly class: KeyClass;
  /** The ExternalSecrets that read it, as `NAMESPACE/NAME`. */
  readonly readers: readonly string[];
  readonly evidence: readonly FoundEvidence[];
  readonly check?: EntryProposal<LoginType> | undefined;
  /** A key with an issuer also has a check. */
  readonly issuer?: EntryProposal<IssuerType> | undefined;
  readonly warnings: readonly Warning[];
}

/** An entry, as far as the cluster shows it. It is complete if nothing is `missing`. */
export interface EntryProposal<Type extends string = LoginType | IssuerType> {
  readonly type: Type;
  /** Absent for a vendor. A database's name is in `database` instead. */
  readonly url?: string | undefined;
  readonly database?: string | undefined;
  readonly user?: string | undefined;
  readonly idKey?: KeyName | undefined;
  readonly tls?: TlsMode | undefined;
  readonly region?: string | undefined;
  /** For Garage's issuer, which tests each new key there. */
  readonly s3Url?: string | undefined;
  /** Set for an issuer that needs an admin Secret. */
  readonly needsAdmin?: boolean | undefined;
  /** Set for an S3 key that the server takes from its own variables. */
  readonly isServers?: true | undefined;
  /** The users that are known to be privileged at this server, or at any database of the cluster if it is unknown. */
  readonly privilegedUsers?: ReadonlySet<string> | undefined;
  /** Likewise, the users whose passwords an operator sets, with its name. */
  readonly managedUsers?: ReadonlyMap<string, string> | undefined;
  /** The operator that runs this server. */
  readonly operator?: { readonly name: string } | undefined;
  readonly missing: readonly OpenField[];
  /** Why a person has to confirm it. Empty if nobody has to. */
  readonly confirm: readonly ConfirmReason[];
}

export const tlsModes = ['verify-full', 'require', 'disable'] as const;

export type TlsMode = (typeof tlsModes)[number];

export interface OpenField {
  /** Equal for proposals that one answer completes, such as a key's check and its issuer. */
  readonly id: string;
  /** `path` is open if an ExternalSecret extracts several paths, and Vault wasn't asked which of them has the key. */
  readonly field: 'type' | 'url' | 'user' | 'database' | 'tls' | 'region' | 'path';
  /** A guess, which only a person may accept. */
  readonly suggestion?: string | undefined;
  /** The addresses that were found, if there are too many for a `suggestion`. */
  readonly candidates?: readonly string[] | undefined;
  /** The key in Vault that has the answer. */
  readonly storedIn?: { readonly mount: string; readonly path: string; readonly key: string } | undefined;
  /** The only valid answers. */
  readonly choices?: readonly string[] | undefined;
}

/**
 * vendor: the value would leave the cluster. issuer: the worker would change a login. privileged-user: a client names
 * an admin, whom failed tests could lock out. unproven-reader: nothing proves that the team may read the key.
 * shared-key: another namespace reads the key too, and doesn't show that it means the same server. guessed-server: none
 * of the key's workloads names the suggested server.
 */
export type ConfirmReason =
  'vendor' | 'issuer' | 'privileged-user' | 'unproven-reader' | 'shared-key' | 'guessed-server';

/** Workloads and Services are named `NAMESPACE/NAME`. */
export type FoundEvidence =
  | { readonly code: 'name'; readonly name: string }
  | { readonly code: 'variable'; readonly workload: string; readonly name: string }
  | { readonly code: 'workload'; readonly workload: string }
  | { readonly code: 'no-workload' }
  | { readonly code: 'peers' }
  | { readonly code: 'image'; readonly workload: string; readonly image: string }
  | { readonly code: 'service'; readonly service: string }
  | { readonly code: 'setting'; readonly field: OpenField['field']; readonly name: string }
  | { readonly code: 'id-of'; readonly key: string }
  | { readonly code: 'classified'; readonly location: string }
  | { readonly code: 'configured'; readonly entry: 'check' | 'issuer' };

/** The first two say why there is no issuer. */
export type Warning =
  | { readonly code: 'privileged-login' }
  | { readonly code: 'managed'; readonly by: string }
  | { readonly code: 'same-login'; readonly path: string; readonly key: string }
  | { readonly code: 'written-by-tool'; readonly tool: string; readonly file: string };
