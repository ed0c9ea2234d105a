/** Works out by which path a store in another Vault namespace would reach the bot's mount. */

import { trimSlashes } from '../../../core/text.ts';

interface Place {
  readonly namespace?: string | undefined;
}

/**
 * Returns the bot's mount as a store has to write it, or undefined if the store's namespace doesn't contain the mount.
 * Vault puts a request's namespace in front of its path, so `kv` in the namespace `org/team` is `team/kv` for a store
 * in `org`, and is out of reach for a store in `org/other`.
 *
 * If only one side names a namespace and the URLs differ, a proxy may add that namespace for the other side.
 */
export function mountInNamespace(
  store: Place & { readonly server: string; readonly hasOwnUrl: boolean },
  own: Place & { readonly mount: string },
): string | undefined {
  // HCP Vault puts everything under `admin`, so a namespace may be written with or without that.
  const isHcp = URL.parse(store.server)?.hostname.endsWith('.hashicorp.cloud') === true;
  const normalise = ({ namespace = '' }: Place): string =>
    trimSlashes(namespace).replace(isHcp ? /^(?:root$|admin(?:\/|$))/ : /^root$/, '');
  const [theirs, ours] = [normalise(store), normalise(own)];
  if (theirs === ours || (!store.hasOwnUrl && (theirs === '' || ours === ''))) return own.mount;
  const full = trimSlashes(`${ours}/${own.mount}`);
  if (theirs === '') return full;
  return full.startsWith(`${theirs}/`) ? full.slice(theirs.length + 1) : undefined;
}
