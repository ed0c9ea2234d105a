/** Creates the Vault role of the login checks, as `chatelaine init vault` does. */

import { Namespace } from '../../../../src/core/names/names.ts';
import { checkVaultSettings } from '../../../../src/features/init/vault/required-settings.ts';
import { vaultTargetOf } from '../../../../src/features/init/vault/target.ts';
import { Configuration } from '../../../../src/setup/config/schema/schema.ts';
import type { PodCluster } from '../../servers/pods/pod-cluster.ts';
import { vaultCall } from '../../support.ts';

export async function grantChecks(
  { vault }: PodCluster,
  worker: Readonly<Record<'issuers' | 'checks', readonly object[]>>,
): Promise<void> {
  const configuration = Configuration.parse({
    vault: { address: vault.address, auth: { kubernetes: {} } },
    grants: [],
    worker,
  });
  const call = vaultCall(vault.address, vault.rootToken);
  for (const { path, body } of checkVaultSettings(
    vaultTargetOf(configuration, Namespace.parse('chatelaine')),
  )) {
    const { status } = await call('POST', path, body);
    if (status >= 300) throw new Error(`${path}: ${status}`);
  }
}
