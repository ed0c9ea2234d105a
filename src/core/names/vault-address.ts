/** Tells where Vault URLs lead. */

import { trimEndSlashes } from '../text.ts';
import { Namespace } from './names.ts';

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

/** The Vault and OpenBao charts name the Service of the active node `…-active`. */
export function isActiveService(url: string): boolean {
  return /\bactive\b/.test(parseAddress(url)?.host ?? '');
}

/** The Service that a URL names, if its host has the form of one. */
export function serviceOf(url: string): { readonly name: string; readonly namespace: Namespace } | undefined {
  const [name = '', place, ...rest] = parseAddress(url)?.host.split('.') ?? [];
  const namespace = Namespace.safeParse(place).data;
  return namespace === undefined || rest.length > 0 ? undefined : { name, namespace };
}

/**
 * Returns the URL of the same Service or pod, in a form that a certificate with these DNS names covers and that resolves
 * from any namespace. A URL that is already covered is returned as it is. No part of the result comes from the certificate.
 */
export function addressCoveredBy(url: string, dnsNames: readonly string[]): string | undefined {
  const host = URL.parse(url)?.hostname ?? '';
  const short = /^((?:[^.]+\.){1,2}?[^.]+)(?:\.svc(?:\..+)?)?$/.exec(host)?.[1];
  const forms = short === undefined ? [host] : [host, `${short}.svc`, `${short}.svc.cluster.local`, short];
  const names = new Set(dnsNames.map((name) => name.toLowerCase()));
  // A wildcard stands for one label, and Node only accepts it in front of two more.
  const covered = forms.find((form) => names.has(form) || names.has(form.replace(/^[^.]+(?=\..+\.)/, '*')));
  if (covered === host) return url;
  return covered !== undefined && url.includes(`//${host}`)
    ? url.replace(`//${host}`, `//${covered}`)
    : undefined;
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
