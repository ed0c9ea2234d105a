/** Tests whether the API server can call the webhook of External Secrets, which every forced sync has to pass. */

import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import type { ObjectName } from '../../core/names/names.ts';
import { type KubernetesApi, ownAnnotations } from '../clients/kubernetes/api.ts';
import { isAdmissionError } from '../clients/kubernetes/errors.ts';

/** Returns undefined if the dry run failed for another reason. */
export async function isWebhookCallable(
  api: KubernetesApi,
  { namespace, name }: ObjectName,
  call: Call,
): Promise<boolean | undefined> {
  const body = { metadata: { annotations: { [ownAnnotations.sync]: 'webhook-test' } } };
  return attempt(call, async () => {
    await api.tryPatch(
      { kind: 'ExternalSecret', namespace, name },
      body,
      'testing the External Secrets webhook',
      call,
    );
    return true;
  }).recover((error) => {
    if (!isAdmissionError(error) || !error.candidates?.[0]?.includes('.external-secrets.io'))
      return undefined;
    // A webhook that denies the request has been called.
    return error.code !== 'kubernetes-unreachable';
  });
}
