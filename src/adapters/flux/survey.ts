/** Finds the version of Flux for `init`. */

import type { Call } from '../../core/async/call.ts';
import { fallBackTo } from '../../core/async/interruption.ts';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import { imageVersions, listOperatorImages } from '../clients/kubernetes/operator-images.ts';

/** Returns undefined if the Deployment can't be read, or its image has no version. */
export async function findSourceControllerVersion(
  api: KubernetesApi,
  call: Call,
): Promise<string | undefined> {
  const name = 'source-controller';
  const images = await listOperatorImages(api, name, `app.kubernetes.io/component=${name}`, call).catch(
    fallBackTo([], call),
  );
  return imageVersions(images, name)[0];
}
