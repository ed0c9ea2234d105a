/** Selects the configured proxy for each kind of connection. */

import { openPool } from '../../adapters/clients/pool.ts';
import type { OutboundProxy } from '../../adapters/clients/proxy.ts';
import { createLightFetch } from '../../interfaces/slack/api/light-fetch.ts';
import type { SlackOptions } from '../../interfaces/slack/connect.ts';
import type { LoadedConfiguration } from '../../setup/config/load.ts';
import type { ProxySection } from '../../setup/config/schema/proxy.ts';

export function proxyFor(
  { configuration: { proxy }, secret }: LoadedConfiguration,
  use: ProxySection['for'][number],
): OutboundProxy | undefined {
  if (proxy?.for.includes(use) !== true) return undefined;
  return { url: proxy.url, credentials: proxy.credentials && secret(proxy.credentials) };
}

/** The options that send Slack's Web API and Socket Mode through a proxy. Empty without one. */
export function slackProxyOptions(
  proxy: OutboundProxy | undefined,
): Pick<SlackOptions, 'fetch' | 'socketPool'> {
  if (proxy === undefined) return {};
  const pool = openPool({ proxy });
  return { fetch: createLightFetch(pool), socketPool: pool };
}
