/**
 * Keeps a credential without TLS inside the private network. Threat: a URL names a public host, or a Service such as
 * `sonarr.media` is gone, so that DNS answers with a stranger's domain of that name.
 */

import { lookup } from 'node:dns/promises';
import { BlockList } from 'node:net';
import { bareHost, isServiceHost } from '../adapters/clients/proxy.ts';
import { waitAtMost } from '../core/async/promises.ts';
import type { Clock } from '../core/clock.ts';

interface Server {
  readonly url?: string | undefined;
  /** `s3Url` is a second address, at which Garage's keys are tested. */
  readonly options?: { readonly tls?: string | undefined; readonly s3Url?: string | undefined } | undefined;
}

type Risk = 'tls' | 'unreachable';

/** Loopback, RFC 1918, the shared range that Tailscale uses, and unique local IPv6 addresses. */
const privateRanges = new BlockList();
privateRanges.addSubnet('127.0.0.0', 8);
privateRanges.addSubnet('10.0.0.0', 8);
privateRanges.addSubnet('172.16.0.0', 12);
privateRanges.addSubnet('192.168.0.0', 16);
privateRanges.addSubnet('100.64.0.0', 10);
privateRanges.addAddress('::1', 'ipv6');
privateRanges.addSubnet('fc00::', 7, 'ipv6');

const lookupTimeoutMs = 5_000;

/** Returns why nothing may be sent to the server, or undefined. It doesn't connect, and doesn't validate the URL. */
export async function findPlaintextRisk({ url, options }: Server, clock: Clock): Promise<Risk | undefined> {
  const hosts = [plaintextHostOf(url, options?.tls), plaintextHostOf(options?.s3Url)];
  const risks = await Promise.all(hosts.map((host) => riskOf(host, clock)));
  return risks.find((risk) => risk !== undefined);
}

async function riskOf(hostname: string | undefined, clock: Clock): Promise<Risk | undefined> {
  // A cluster may give its Services public addresses, but no public domain ends like their names.
  if (!hostname || isServiceHost(hostname)) return undefined;
  const found = lookup(bareHost(hostname), { all: true }).catch(() => undefined);
  const addresses = await waitAtMost(clock, lookupTimeoutMs, found);
  if (addresses === undefined) return 'unreachable';
  const isPrivate = addresses.every(({ address, family }) =>
    privateRanges.check(address, family === 6 ? 'ipv6' : 'ipv4'),
  );
  return isPrivate ? undefined : 'tls';
}

function plaintextHostOf(url = '', tls?: string): string | undefined {
  const { protocol, hostname } = URL.parse(url) ?? {};
  return protocol === 'http:' || protocol === 'redis:' || tls === 'disable' ? hostname : undefined;
}
