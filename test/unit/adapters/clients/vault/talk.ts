import { connectVault } from '../../../../../src/adapters/clients/vault/connect.ts';
import { isKnownError } from '../../../../../src/core/errors.ts';
import { silentLog } from '../../../../../src/core/log.ts';
import { call, jellyfin, mount, values } from './names.ts';

/**
 * A separate process that connects to the Vault at a URL, makes one write and one conflicting
 * write, and exits.
 */
const [address = '', tokenFile = ''] = process.argv.slice(2);
const adapter = connectVault({
  address,
  mount,
  auth: { kind: 'kubernetes', mount: 'kubernetes', role: 'chatelaine', tokenFile },
  log: silentLog,
});
adapter.start();
const { version } = await adapter.vault.patch(jellyfin, values(), 7, call());
const conflict: unknown = await adapter.vault
  .patch(jellyfin, values(), 7, call())
  .catch((error: unknown) => error);
await adapter.close();
console.log(`v${version} ${isKnownError(conflict) ? conflict.code : 'no fault'}`);
