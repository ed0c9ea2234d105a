/** Recognises what the keys of a path are, by their names and by the images of their workloads. */

import type { KeyName, VaultPath } from '../../core/names/names.ts';
import { identifyKey, type KeyIdentity } from '../../core/products/identify.ts';
import { looksLikePrivateKey } from '../../core/products/private-keys.ts';
import { looksLikeEncryptionKey } from '../../core/products/refused-names.ts';
import { findNamesInUse, firstStartAppOf, type KeyInUse, type UsagePorts } from './names-in-use.ts';

export interface RecognisedKey {
  /** The names under which the value is stored: in Vault, in Secrets and in pods. */
  readonly names: readonly string[];
  readonly derivedNames: readonly string[];
  readonly images: readonly string[];
  readonly identity: KeyIdentity | undefined;
  /** Whether `rotate` refuses it until a person confirms it. A few such keys are a vendor's, and protect nothing. */
  readonly hasRefusedName: boolean;
  readonly isPrivateKey: boolean;
  readonly isHash: boolean;
  /** Whether it is an admin password that only a login can verify. */
  readonly isAdminPassword: boolean;
}

export function recogniseKeys(
  ports: UsagePorts,
  path: VaultPath,
  keys: readonly KeyName[],
): ReadonlyMap<KeyName, RecognisedKey> {
  return new Map(findNamesInUse(ports, path, keys).map((use) => [use.key, recogniseKey(use, path)]));
}

/** `path` says where the key is stored, which may name its app. */
export function recogniseKey(use: KeyInUse, path: string): RecognisedKey {
  const { names, namesOfValue, enclosingNames, variables, otherKeys, workloads } = use;
  const images = workloads.flatMap((workload) => workload.images ?? []);
  const inPods = workloads.flatMap((workload) => workload.encryptionKeys ?? []);
  const own = [...namesOfValue, ...variables];
  const apps = workloads.map(({ name }) => name);
  const identity = identifyKey({ names: own, enclosingNames, path, otherKeys, images, apps });
  return {
    names: own,
    identity,
    hasRefusedName: names.some((each) => inPods.includes(each) || looksLikeEncryptionKey(each, images)),
    isPrivateKey: looksLikePrivateKey(own, identity),
    isHash: use.isHash,
    derivedNames: use.derivedNames,
    images,
    isAdminPassword: firstStartAppOf(use) !== undefined,
  };
}

export function mayProtectData({ identity, hasRefusedName = false }: Partial<RecognisedKey>): boolean {
  const isVendors = identity?.kind === 'issued' && identity.product?.isVendor && !identity.isGuess;
  return identity?.kind === 'data' || (hasRefusedName && !isVendors);
}
