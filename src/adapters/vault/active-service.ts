/** Finds the Service that leads only to the active Vault node. The charts' plain Service also routes to sealed pods. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { fallBackTo } from '../../core/async/interruption.ts';
import { Namespace } from '../../core/names/names.ts';
import type { Send } from '../clients/kubernetes/request.ts';
import { pathOf } from '../clients/kubernetes/resources.ts';

/** The Service selects no pod unless Vault is configured with `service_registration`. */
const WithReadyPod = z.object({
  subsets: z.array(z.object({ addresses: z.array(z.unknown()).min(1) })).min(1),
});

/**
 * Returns the URL of `NAME-active` for that of the Service `NAME`, if it leads to a pod. An HTTPS URL is never
 * replaced, because Vault's certificate may not be valid for the other name.
 */
export async function findActiveService(
  send: Send,
  address: string,
  call: Call,
): Promise<string | undefined> {
  const [, service, place, port = ''] =
    /^http:\/\/([a-z0-9-]+)\.([a-z0-9-]+)(?:\.svc(?:\.cluster\.local)?)?(:\d+)?$/.exec(address) ?? [];
  const namespace = Namespace.safeParse(place).data;
  if (namespace === undefined) return undefined;
  const where = { kind: 'Namespace', name: namespace } as const;
  const path = `${pathOf(where)}/endpoints/${service}-active`;
  const activity = 'looking for the active Vault Service';
  const request = { method: 'GET', verb: 'get', where, path, activity } as const;
  const found = await send(request, call).catch(fallBackTo(undefined, call));
  return WithReadyPod.safeParse(found).success
    ? `http://${service}-active.${namespace}.svc${port}`
    : undefined;
}
