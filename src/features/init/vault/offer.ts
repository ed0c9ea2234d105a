/** Offers to set up Vault at the end of `init`. */

import type { Call } from '../../../core/async/call.ts';
import { isKnownError } from '../../../core/errors.ts';
import { count } from '../../../core/text.ts';
import type { Configuration } from '../../../setup/config/schema/schema.ts';
import { type Prompt, skipsOptional } from '../interview/prompt.ts';
import type { KeyLocations } from '../not-secret.ts';
import type { ChosenSite } from '../site/choose.ts';
import { type ConfiguredVault, vaultTargetOf } from './target.ts';
import { type VaultSetupOptions, type VaultSetupResult, vaultWriteQuestion } from './vault.ts';

type Confirm = VaultSetupOptions['confirm'];

/** The Vault that the user's CLI is logged in to. */
export interface VaultLogin {
  readonly address: string;
  /** Runs `init vault`. */
  setUp(target: ConfiguredVault, call: Call, confirm?: Confirm): Promise<VaultSetupResult>;
  locations(vaultNamespace: string | undefined): KeyLocations;
}

export type VaultSetupState = VaultSetupResult | 'skipped';

function isSetUp(state: VaultSetupState): boolean {
  return state === 'done' || state === 'unchecked' || state === 'snapshots-failed';
}

/** A Vault that needs no changes isn't asked about, so the answers file may still forbid writing to it. */
export async function mayWriteToVault(prompt: Prompt, state: VaultSetupState): Promise<boolean> {
  return isSetUp(state) && (!prompt.hasAnswer('vaultWrite') || (await prompt.confirm(vaultWriteQuestion)));
}

/** A person sees the changes, and is then asked once. A pipe or an answers file may answer two questions. */
export function asksAboutVaultOnce(prompt: Prompt): boolean {
  return skipsOptional(prompt, 'setUpVault') && !prompt.hasAnswer('vaultWrite');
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
  offer: VaultOffer,
  configuration: Configuration | undefined,
  { site, installation }: ChosenSite,
): Promise<VaultSetupState> {
  const { prompt, login, notSecret, call } = offer;
  if (login === undefined || configuration === undefined) return 'skipped';
  const warning = `That must be the Vault that the cluster reaches at ${configuration.vault.address}.`;
  const setUp = (confirm?: Confirm): Promise<VaultSetupResult> =>
    login.setUp(
      vaultTargetOf(configuration, site.namespace, { values: installation?.values }),
      call,
      confirm,
    );
  try {
    if (asksAboutVaultOnce(prompt)) return await askAfterChanges(offer, login.address, warning, setUp);
    const isWanted = await prompt.confirm({
      key: 'setUpVault',
      ask: `Set up the bot’s policies and roles in the Vault at ${login.address} now?`,
      hint: `${warning} You will see the changes first.${describeRecording(notSecret)}`,
      default: prompt.isInteractive,
    });
    return isWanted ? await setUp() : 'skipped';
  } catch (error) {
    if (!isKnownError(error)) throw error;
    prompt.say('', `✗ Couldn’t finish setting up Vault: ${error.problem}. ${error.next}`);
    return 'unfinished';
  }
}

async function askAfterChanges(
  { prompt, notSecret }: VaultOffer,
  address: string,
  warning: string,
  setUp: (confirm: Confirm) => Promise<VaultSetupResult>,
): Promise<VaultSetupState> {
  let isAgreed: boolean | undefined;
  prompt.say('', `Checking the bot’s policies and roles in the Vault at ${address}.`);
  const state = await setUp(async () => {
    const ask = `Apply the changes to the Vault at ${address} now, using your token?`;
    const hint = `${warning} ${vaultWriteQuestion.hint}${describeRecording(notSecret)}`;
    isAgreed = await prompt.confirm({ ...vaultWriteQuestion, ask, hint });
    return isAgreed;
  });
  // A Vault that needs no changes may still be the wrong one for the keys.
  const ask = `Record ${count(notSecret, 'key')} as not secret in the Vault at ${address}?`;
  if (notSecret > 0 && isSetUp(state))
    isAgreed ??= await prompt.confirm({ key: 'vaultWrite', ask, hint: warning, default: true });
  return isAgreed === false && state !== 'snapshots-declined' ? 'skipped' : state;
}

function describeRecording(keys: number): string {
  return keys === 0 ? '' : ` Once Vault is set up, init records ${count(keys, 'key')} there as not secret.`;
}
