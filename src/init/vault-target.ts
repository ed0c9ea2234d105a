/** Reads from the repository which Vault settings the bot needs. */

import { dirname } from 'node:path/posix';
import { Namespace } from '../core/names.ts';
import type { Checkout } from './checkout.ts';
import { askLocation } from './choose-site.ts';
import { completeConfiguration } from './configuration.ts';
import { findInstallations } from './installations.ts';
import type { Prompt } from './prompt.ts';
import { releaseName } from './release.ts';
import type { VaultSetupTarget } from './vault-settings.ts';

/**
 * Reads the Vault settings from the bot's configuration in the repository. If the repository has several
 * installations, asks the user to choose one. If it has none, returns the defaults.
 */
export async function findVaultTarget(
  prompt: Prompt,
  { files }: Checkout,
): Promise<VaultSetupTarget & { readonly vaultNamespace: string | undefined }> {
  const found = findInstallations(files);
  const installation =
    found.length > 1
      ? await askLocation(prompt, found, ({ deployer, path, namespace }) => [
          deployer === 'Flux' ? dirname(path) : path,
          `namespace ${namespace}`,
        ])
      : found[0];
  const { vault } = completeConfiguration(installation?.configuration ?? {});
  return {
    namespace: installation?.namespace ?? Namespace.parse(releaseName),
    mount: vault.mount,
    otherMounts: vault.otherMounts,
    login: 'kubernetes' in vault.auth ? vault.auth.kubernetes.mount : 'kubernetes',
    address: vault.address,
    vaultNamespace: vault.namespace,
  };
}
