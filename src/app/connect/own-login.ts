/** Restores a version with the Vault login of the person at the terminal. */

import { readFileSync } from 'node:fs';
import type { OwnLoginRestore } from '../../changes/operations/restore/write.ts';
import { VaultMount } from '../../core/names/names.ts';
import { isSameVault } from '../../core/names/vault-address.ts';
import { addressesOf, allVaults } from '../../setup/config/fleet-layout.ts';
import type { Configuration } from '../../setup/config/schema/schema.ts';
import type { VaultAccess } from '../../worker/vault-session.ts';
import { type Environment, readOwnAddress, readOwnToken } from './vault-cli.ts';

/** Runs the worker's code in this process. The token is read only if the user asks for that with `--own-login`. */
export function restoreWithOwnLogin(configuration: Configuration, env: Environment): OwnLoginRestore {
  return async (view, request, call) => {
    const vaults = allVaults(configuration);
    const section = vaults.find(({ name }) => name === view.vault) ?? configuration.vault;
    const own = readOwnAddress(env);
    // Threat: the user is logged in to another Vault, and this one would learn that token.
    const isForThisVault =
      own === undefined ? vaults.length === 1 : addressesOf(section).some((each) => isSameVault(each, own));
    if (!isForThisVault) return { state: 'not-written', reason: 'invalid-request' };
    const token = readOwnToken(env);
    if (token === undefined || !/^[\x21-\x7e]+$/.test(token))
      return { state: 'not-written', reason: 'vault-login' };
    const { address, namespace, caFile } = section;
    const ca = caFile === undefined ? undefined : readFileSync(caFile, 'utf8');
    return restoreWithAccess({ address, namespace, ca, auth: () => token })(view, request, call);
  };
}

export function restoreWithAccess(access: VaultAccess): OwnLoginRestore {
  return async (view, { path, version, current }, { signal }) => {
    const { restoreVersion } = await import('../../worker.ts');
    const restore = { mount: VaultMount.parse(view.mount), path, version, current };
    const result = await restoreVersion(access, restore, signal);
    if (result === 'restored') return { state: 'restored', version: current + 1 };
    return { state: result === 'write-unanswered' ? 'unconfirmed' : 'not-written', reason: result };
  };
}
