/** Finds the version of Flux for `init`. */

import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import { imageVersions, listOperatorImages } from '../clients/kubernetes/operator-images.ts';

/** Returns undefined if the Deployment can't be read, or its image has no version. */
export async function findSourceControllerVersion(
  api: KubernetesApi,
  call: Call,
): Promise<string | undefined> {
  const name = 'source-controller';
  try {
    return imageVersions(
      await listOperatorImages(api, name, `app.kubernetes.io/component=${name}`, call),
      name,
    )[0];
  } catch (error) {
    if (!isRecoverable(error, call)) throw error;
    return undefined;
  }
}
