/** Decides which pinned versions keep a write from being verified. */

import type { SecretRead, SyncedSecret, VaultWrite } from '../../ports/secret-sync.ts';

export function describePin({ path, version }: Pick<SecretRead, 'path' | 'version'>, mount: string): string {
  return `it pins ${mount}/${path} to version ${version}`;
}

/** Whether one of the two keys is the other, or is nested inside it. */
export function keysOverlap(one: string, other: string): boolean {
  return one === other || one.startsWith(`${other}.`) || other.startsWith(`${one}.`);
}

/** The reasons why a sync doesn't verify this write. Entries that pin other paths or keys aren't among them. */
export function unprovableFor(
  { reads, unprovable }: SyncedSecret,
  write: VaultWrite | undefined,
  mount: string,
): readonly string[] {
  if (write === undefined) return unprovable;
  const pins = reads.filter(({ version }) => version !== undefined);
  const all = new Set(pins.map((read) => describePin(read, mount)));
  const relevant = pins.filter((read) => readsWrite(read, write)).map((read) => describePin(read, mount));
  return unprovable.filter((reason) => !all.has(reason) || relevant.includes(reason));
}

/** Vault takes version 0 to mean the current version, so such an entry isn't really pinned. */
function readsWrite({ path, property, version }: SecretRead, write: VaultWrite): boolean {
  if (path !== write.path || version === '0') return false;
  return property === undefined || (write.keys?.some((key) => keysOverlap(key, property)) ?? true);
}
