/** Applies the table of apps and vendors to the keys of a path, as the running bot sees them. */

import type { KeyName, VaultPath } from '../../core/names/names.ts';
import { identifyKey, type KeyIdentity } from '../../core/products/identify.ts';
import { findNamesInUse, type UsagePorts } from './names-in-use.ts';

export function identifyKeys(
  ports: UsagePorts,
  path: VaultPath,
  keys: readonly KeyName[],
): ReadonlyMap<KeyName, KeyIdentity | undefined> {
  return new Map(
    findNamesInUse(ports, path, keys).map(({ key, namesOfValue, variables, otherKeys, workloads }) => [
      key,
      identifyKey({
        names: [...namesOfValue, ...variables],
        path,
        otherKeys,
        images: workloads.flatMap(({ images = [] }) => images),
        apps: workloads.map(({ name }) => name),
      }),
    ]),
  );
}
