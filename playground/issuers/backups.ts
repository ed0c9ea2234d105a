/** The app `storage/backups`, whose S3 key comes from the simulated Garage. */

import type { JsonObject } from '../kubernetes/api/kube-object.ts';
import type { GarageStandIn } from './garage.ts';
import type { SimulatedIssuer } from './install.ts';

/** Creates the app's first key by hand. `entry` and `settings` override the defaults. */
export function backupsIssuer(
  garage: GarageStandIn,
  entry: JsonObject = {},
  settings: JsonObject = {},
): SimulatedIssuer {
  const [path, idKey, secretKey, identity] = [
    'storage/backups',
    'access-key-id',
    'secret-access-key',
    'backups',
  ];
  const { id, secret } = garage.createKey(identity);
  return {
    settings: {
      name: 'garage',
      type: 'garage',
      url: garage.url,
      secretName: 'garage-admin',
      entries: [{ path, idKey, secretKey, identity, initialId: id, ...entry }],
      ...settings,
    },
    admin: { token: garage.adminToken },
    secrets: { [path]: { [idKey]: id, [secretKey]: secret } },
  };
}
