/** Declares what `chatelaine init` needs from its caller. */

import type { Call } from '../../core/async/call.ts';
import type { PlainObjectName } from '../../core/names/names.ts';
import type { Encrypter } from '../../core/ports/encrypter.ts';
import type {
  ClusterSurvey,
  SecretCreator,
  VaultBarrier,
  VaultClient,
  VaultPod,
  VaultStore,
} from '../../core/ports/survey.ts';
import type { SecretValue } from '../../core/secret-value.ts';
import type { PackagedFiles } from '../../interfaces/terminal/packaged-files.ts';
import type { Checkout } from './checkout.ts';
import type { Discovered } from './discovery/discover.ts';
import type { KnownChart } from './interview/interview.ts';
import type { Prompt } from './interview/prompt.ts';
import type { CredentialChecks } from './interview/questions.ts';
import type { AuthoritySources } from './vault/authority.ts';
import type { VaultLogin } from './vault/offer.ts';

/** The external systems that `chatelaine init` uses. Only `secrets` and `vault` can change anything. */
export interface InitPorts {
  /** Throws if the cluster can't be reached at all. */
  survey(call: Call): Promise<ClusterSurvey>;
  vaultPods(address: string, call: Call): Promise<readonly VaultPod[]>;
  /** Returns the URL of the Service for the active node, if it can replace this one. */
  activeService(address: string, call: Call): Promise<string | undefined>;
  /** Those of the URLs whose Service routes to pods that aren't ready. Undefined if Services can't be listed. */
  unreadyRoutes(urls: readonly string[], call: Call): Promise<readonly string[] | undefined>;
  /** Undefined if no NetworkPolicy keeps these clients from the Vault at that URL. */
  vaultBarrier(
    address: string,
    clients: readonly VaultClient[],
    call: Call,
  ): Promise<VaultBarrier | undefined>;
  /** Finds the checks and issuers for the keys that these stores read. */
  discover(
    stores: readonly VaultStore[],
    vaultNamespace: string | undefined,
    call: Call,
  ): Promise<Discovered>;
  /** The DNS names of the verified certificate at the user's own Vault URL. Empty if there is none. */
  certificateNames(call: Call): Promise<readonly string[]>;
  readonly authority: AuthoritySources;
  /** Absent unless the user is logged in to Vault. */
  readonly vault: VaultLogin | undefined;
  /** Whether a Deployment has a running pod. False if that can't be determined. */
  isRunning(deployment: PlainObjectName, call: Call): Promise<boolean>;
  readonly secrets: SecretCreator;
  readonly checks: CredentialChecks;
  readonly encrypter: Encrypter;
  /** Generates a key like `openssl rand -hex 32`. */
  signingKey(): SecretValue;
}

export interface InitOptions {
  readonly checkout: Checkout;
  readonly prompt: Prompt;
  readonly ports: InitPorts;
  readonly chart: KnownChart;
  /** The command that the user types to run `init` again. */
  readonly command: string;
  readonly packagedFiles: PackagedFiles | undefined;
  readonly call: Call;
}
