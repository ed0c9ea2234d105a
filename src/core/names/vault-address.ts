/** Decides whether two URLs lead to the same Vault. */

import { trimEndSlashes } from '../text.ts';

/**
 * Compares two URLs, ignoring the host's letter case, the scheme's default port and a trailing slash. The forms of a
 * Service name are equal: `vault.security`, `vault.security.svc` and `vault.security.svc.cluster.local`. So are the
 * Services that the Vault and OpenBao charts create for one cluster: `vault`, `vault-active` and `vault-standby`.
 */
export function isSameVault(one: string, other: string): boolean {
  const [a, b] = [parseAddress(one), parseAddress(other)];
  if (a === undefined || b === undefined || a.rest !== b.rest) return false;
  // Outside Kubernetes, `vault-standby.example.com` may be a separate Vault, such as a disaster recovery site.
  return a.isService || b.isService ? withoutRole(a.host) === withoutRole(b.host) : a.host === b.host;
}

interface Address {
  /** The host name, without `.svc` and the cluster domain. */
  readonly host: string;
  readonly isService: boolean;
  /** The scheme, port and path. */
  readonly rest: string;
}

function parseAddress(text: string): Address | undefined {
  if (!URL.canParse(text)) return undefined;
  const { protocol, hostname, port, pathname } = new URL(text);
  const name = hostname.replace(/\.$/, '');
  const service = /^([^.]+\.[^.]+)\.svc(?:\.cluster\.local)?$/.exec(name)?.[1];
  return {
    host: service ?? name,
    isService: service !== undefined,
    rest: `${protocol}${port}${trimEndSlashes(pathname)}`,
  };
}

function withoutRole(host: string): string {
  return host.replace(/^([^.]+)-(?:active|standby)\./, '$1.');
}
