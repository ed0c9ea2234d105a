/** Tests the doctor's warning about vulnerable Vault and OpenBao releases. */

import { expect, it } from 'vitest';
import { checkRelease } from '../../../../../../src/adapters/clients/vault/doctor/release.ts';

it.for([
  ['openbao', '2.4.4', 'warning'],
  ['openbao', '2.6.1', 'warning'],
  ['openbao', '2.6.2', 'warning'],
  ['openbao', '2.6.4', 'ok'],
  ['openbao', '2.7.0', 'warning'],
  ['openbao', '2.7.1', 'ok'],
  ['openbao', '2.10.0', 'ok'],
  ['hashicorp', '1.21.4', 'warning'],
  ['hashicorp', '1.20.10+ent', 'ok'],
  ['hashicorp', '2.0.1', 'ok'],
  ['hashicorp', '', 'unknown'],
  [undefined, '2.0.1', 'unknown'],
] as const)('%s %s: %s', ([product, version, state]) => {
  const node = {
    name: 'vault-0',
    address: 'http://vault-0:8200',
    state: 'active',
    product,
    version,
  } as const;
  expect(checkRelease([node])).toMatchObject([{ state }]);
});
