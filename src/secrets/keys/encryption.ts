/** Recognises keys that probably protect stored data, by their names and by the images of their workloads. */

import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { Ports } from '../../engine/operation.ts';
import { looksLikeEncryptionKey } from '../../products/refused-names.ts';
import { identifyKeys } from './identity.ts';
import { findNamesInUse } from './names-in-use.ts';

/** Returns the keys that `rotate` refuses until a person confirms them. A few are a vendor's, and protect nothing. */
export function findRefusedKeys(
  ports: Pick<Ports, 'secretSync' | 'workloads'>,
  path: VaultPath,
  keys: readonly KeyName[],
): readonly KeyName[] {
  return findNamesInUse(ports, path, keys).flatMap(({ key, names, workloads }) => {
    const images = workloads.flatMap((workload) => workload.images ?? []);
    const inPods = workloads.flatMap((workload) => workload.encryptionKeys ?? []);
    return names.some((each) => inPods.includes(each) || looksLikeEncryptionKey(each, images)) ? key : [];
  });
}

/** Returns the keys that look like encryption keys, judging by their names in Vault, in Secrets and in pods. */
export function findSuspectedEncryptionKeys(
  ports: Pick<Ports, 'secretSync' | 'workloads'>,
  path: VaultPath,
  keys: readonly KeyName[],
): readonly KeyName[] {
  const refused = findRefusedKeys(ports, path, keys);
  return [...identifyKeys(ports, path, keys)].flatMap(([key, identity]) => {
    const isVendors = identity?.kind === 'issued' && identity.product?.isVendor && !identity.isGuess;
    return identity?.kind === 'data' || (refused.includes(key) && !isVendors) ? key : [];
  });
}
