/** Reads from the repository which Vault settings the bot needs. */

import { dirname } from 'node:path/posix';
import { quoted } from '../../../core/cards/message.ts';
import { ChatelaineError } from '../../../core/errors.ts';
import { Namespace } from '../../../core/names/names.ts';
import { oneLine } from '../../../core/sanitize.ts';
import type { PlainMap } from '../../../repository/yaml.ts';
import { loginChecksIn } from '../../../setup/config/checks.ts';
import { allVaults, mountsOf } from '../../../setup/config/fleet-layout.ts';
import { issuerEntriesIn } from '../../../setup/config/issuers.ts';
import type { Configuration } from '../../../setup/config/schema/schema.ts';
import type { VaultSection } from '../../../setup/config/schema/vault.ts';
import { releaseName } from '../../../setup/release.ts';
import type { Checkout } from '../checkout.ts';
import { resolveVariables } from '../flux/variables.ts';
import type { Prompt } from '../interview/prompt.ts';
import { askLocation } from '../site/choose.ts';
import { findInstallations, findReleases, type Installation } from '../site/installations.ts';
import { refuseHiddenInstallation, refuseUnreadValues } from '../site/unread.ts';
import { readChartSettings } from './chart-values.ts';
import type { VaultSetupTarget } from './settings.ts';

export interface ConfiguredVault extends VaultSetupTarget {
  readonly name: string;
  /** The other Vaults in the bot's configuration. */
  readonly others: readonly { readonly name: string; readonly address: string }[];
}

/**
 * Reads the Vault settings from the bot's configuration in the repository. If the repository has several
 * installations, asks the user to choose one. If it has none, returns the defaults. `name` selects one of several
 * Vaults (default: the main Vault). Throws bad-argument if no Vault has that name.
 */
export async function findVaultTarget(
  prompt: Prompt,
  { files }: Checkout,
  name?: string,
): Promise<ConfiguredVault> {
  const found = findInstallations(files);
  // The default policies would replace those of an installation that can't be read.
  if (found.length === 0) refuseHiddenInstallation(files);
  const [renamed] = found.length === 0 ? findReleases(files) : [];
  if (renamed !== undefined) prompt.say(...describeRenamed(renamed));
  const installation =
    found.length > 1
      ? await askLocation(prompt, found, ({ deployer, path, namespace }) => [
          deployer === 'Flux' ? dirname(path) : path,
          `namespace ${namespace}`,
        ])
      : found[0];
  refuseUnreadValues(files, installation);
  const { configuration, values } = await readVaultSettings(prompt, installation);
  const target = vaultTargetOf(configuration, installation?.namespace ?? Namespace.parse(releaseName), {
    name,
    values,
  });
  return renamed === undefined ? target : { ...target, keepsExisting: true };
}

function describeRenamed({ path, otherName = '' }: Installation): readonly string[] {
  return [
    `▲ ${path} installs the bot as ${oneLine(otherName, 100)}, and init only reads a release named ${releaseName}.`,
    '  The settings below are the defaults. Adapt the role’s ServiceAccount and namespace, and the policy’s mount, to your release.',
    '',
  ];
}

async function readVaultSettings(
  prompt: Prompt,
  installation: Installation | undefined,
): Promise<{ readonly configuration: Configuration; readonly values: PlainMap }> {
  const variables = await resolveVariables(prompt, installation);
  if (!variables.isVaultKnown) {
    throw new ChatelaineError({
      code: 'config-invalid',
      activity: `reading ${installation?.path}`,
      problem: `the Vault settings depend on ${variables.unknown.join(', ')}, which only Flux can fill in`,
      state: 'Nothing was changed in Vault.',
      next: 'Run init vault in a terminal, without --yes, and enter the values. Or replace the variables with their values in that file.',
    });
  }
  return {
    configuration: variables.complete(installation?.configuration ?? installation?.fromOtherValues ?? {}),
    values: variables.fill(installation?.values ?? {}),
  };
}

export function vaultTargetOf(
  configuration: Configuration,
  namespace: Namespace,
  { name, values = {} }: { readonly name?: string | undefined; readonly values?: PlainMap | undefined } = {},
): ConfiguredVault {
  const vaults = allVaults(configuration);
  const vault = selectVault(vaults, name);
  const kubernetes = 'kubernetes' in vault.auth ? vault.auth.kubernetes : { mount: 'kubernetes' };
  return {
    ...readChartSettings(values, vault === vaults[0]),
    namespace,
    mount: vault.mount,
    otherMounts: vault.otherMounts,
    login: kubernetes.mount,
    ...('role' in kubernetes && { role: kubernetes.role }),
    worker: configuration.worker,
    issuerEntries: mountsOf(vault).flatMap((mount) =>
      issuerEntriesIn(configuration, { vault: vault.name, mount }).map((entry) => ({ ...entry, mount })),
    ),
    checkedPaths: mountsOf(vault).flatMap((mount) =>
      loginChecksIn(configuration, { vault: vault.name, mount }).map(({ path }) => ({ mount, path })),
    ),
    address: vault.address,
    vaultNamespace: vault.namespace,
    name: vault.name,
    others: vaults.filter((each) => each !== vault),
  };
}

/** `vaults` starts with the main Vault. */
function selectVault(vaults: readonly VaultSection[], name: string | undefined): VaultSection {
  const vault = vaults.find((each) => name === undefined || each.name === name);
  if (vault !== undefined) return vault;
  const known = vaults.map((each) => each.name);
  throw new ChatelaineError({
    code: 'bad-argument',
    activity: 'choosing the Vault to set up',
    problem: `the bot’s configuration in this repository has no Vault named ${quoted(name ?? '')}`,
    state: 'Nothing was changed in Vault.',
    next: `Use one of: ${known.join(', ')}. To set up a new Vault, add it to \`vaults\` first.`,
  });
}

/**
 * Says which Vault is being set up, if several are configured. `address` is the URL that the user's Vault CLI points
 * at. Throws bad-argument if that is another Vault's URL, because that Vault's policy would be replaced.
 */
export function announceVault({ say }: Prompt, vault: ConfiguredVault, address: string | undefined): void {
  const { name, others, login } = vault;
  if (others.length === 0) return;
  const isInUse = (url: string): boolean => URL.parse(url)?.origin === URL.parse(address ?? '')?.origin;
  const other = isInUse(vault.address) ? undefined : others.find((each) => isInUse(each.address));
  if (other !== undefined) {
    throw new ChatelaineError({
      code: 'bad-argument',
      activity: `setting up the ${name} Vault`,
      problem: `your Vault CLI points at the ${other.name} Vault`,
      state: 'Nothing was changed in Vault.',
      next: `Set BAO_ADDR or VAULT_ADDR to the URL of the ${name} Vault, or add --vault ${other.name}.`,
    });
  }
  say(
    `These settings are for the ${name} Vault. Make sure that your Vault CLI points at it.`,
    `Its auth method at ${login}/ must verify tokens with the API server of the cluster in which the bot runs.`,
    ...others.map((each) => `To set up the ${each.name} Vault, run init vault --vault ${each.name}.`),
    '',
  );
}
