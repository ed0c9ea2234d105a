/** Offers to set up Vault at the end of `init`. */

import type { Call } from '../../../core/async/call.ts';
import { isKnownError } from '../../../core/errors.ts';
import { count } from '../../../core/text.ts';
import type { Configuration } from '../../../setup/config/schema/schema.ts';
import type { Prompt } from '../interview/prompt.ts';
import type { KeyLocations } from '../not-secret.ts';
import type { ChosenSite } from '../site/choose.ts';
import { type ConfiguredVault, vaultTargetOf } from './target.ts';
import { type VaultSetupResult, vaultWriteQuestion } from './vault.ts';

/** The Vault that the user's CLI is logged in to. */
export interface VaultLogin {
  readonly address: string;
  /** Runs `init vault`. */
  setUp(target: ConfiguredVault, call: Call): Promise<VaultSetupResult>;
  locations(vaultNamespace: string | undefined): KeyLocations;
}

export type VaultSetupState = VaultSetupResult | 'skipped';

/** A Vault that needs no changes isn't asked about, so the answers file may still forbid writing to it. */
export async function mayWriteToVault(prompt: Prompt, state: VaultSetupState): Promise<boolean> {
  if (state !== 'done' && state !== 'unchecked' && state !== 'snapshots-failed') return false;
  return !prompt.hasAnswer('vaultWrite') || (await prompt.confirm(vaultWriteQuestion));
}

interface VaultOffer {
  readonly prompt: Prompt;
  readonly login: VaultLogin | undefined;
  /** How many keys are recorded as not secret once Vault is set up. */
  readonly notSecret: number;
  readonly call: Call;
}

/** Reports a failure instead of throwing it, because the files are written and the user still needs the next steps. */
export async function offerVaultSetup(
  { prompt, login, notSecret, call }: VaultOffer,
  configuration: Configuration | undefined,
  { site, installation }: ChosenSite,
): Promise<VaultSetupState> {
  if (login === undefined || configuration === undefined) return 'skipped';
  try {
    const isWanted = await prompt.confirm({
      key: 'setUpVault',
      ask: `Set up the bot’s policies and roles in the Vault at ${login.address} now?`,
      hint: `That must be the Vault that the cluster reaches at ${configuration.vault.address}. You will see the changes first.${notSecret === 0 ? '' : ` Once Vault is set up, init records ${count(notSecret, 'key')} there as not secret.`}`,
      default: prompt.isInteractive,
    });
    if (!isWanted) return 'skipped';
    return await login.setUp(
      vaultTargetOf(configuration, site.namespace, { values: installation?.values }),
      call,
    );
  } catch (error) {
    if (!isKnownError(error)) throw error;
    prompt.say('', `✗ Couldn’t finish setting up Vault: ${error.problem}. ${error.next}`);
    return 'unfinished';
  }
}
