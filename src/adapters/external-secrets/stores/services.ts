/** Finds Vault's Services that route to pods that aren't ready, as those of the Vault and OpenBao charts do by default. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import { attempt } from '../../../core/async/interruption.ts';
import { serviceOf } from '../../../core/names/vault-address.ts';
import type { KubernetesApi } from '../../clients/kubernetes/api.ts';
import { listInNamespace } from '../../clients/kubernetes/list.ts';

const Service = z.object({
  metadata: z.object({ name: z.string() }),
  spec: z.object({ publishNotReadyAddresses: z.boolean().optional() }),
});

/** Threat: anyone who can create stores makes the bot list the Services of many namespaces. */
const maxUrls = 10;

/** Returns those of the URLs that name such a Service, or undefined if the Services can't be listed. */
export async function findUnreadyRoutes(
  api: KubernetesApi,
  urls: readonly string[],
  call: Call,
): Promise<readonly string[] | undefined> {
  const found: string[] = [];
  return attempt(call, async () => {
    for (const url of [...new Set(urls)].slice(0, maxUrls))
      if (await routesToUnreadyPods(api, url, call)) found.push(url);
    return found;
  }).recover(() => undefined);
}

async function routesToUnreadyPods(api: KubernetesApi, url: string, call: Call): Promise<boolean> {
  const wanted = serviceOf(url);
  if (wanted === undefined) return false;
  const services = await listInNamespace(api, { kind: 'Service', namespace: wanted.namespace }, call);
  return services.some((each) => {
    const { metadata, spec } = Service.safeParse(each).data ?? {};
    return metadata?.name === wanted.name && spec?.publishNotReadyAddresses === true;
  });
}
