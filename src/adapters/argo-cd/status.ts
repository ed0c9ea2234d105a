/** Lists the cluster's Argo CD objects. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { isKnownError } from '../../core/errors.ts';
import { type KubernetesApi, undefinedIfMissing } from '../clients/kubernetes/api.ts';
import { listIfInstalled } from '../clients/kubernetes/list.ts';
import type { Send } from '../clients/kubernetes/request.ts';
import { isInCluster } from './destinations.ts';
import {
  type Application,
  type ArgoObjects,
  readApplication,
  readApplicationSet,
  readTrackedBy,
  type TrackedObject,
} from './objects.ts';

export interface ArgoReader {
  readonly send: Send;
  readonly api: KubernetesApi;
  /** The bot's own namespace, if it runs in this cluster. */
  readonly namespace?: string | undefined;
}

/**
 * Lists all Applications and ApplicationSets. Returns undefined if Argo CD is not installed. Throws
 * kubernetes-denied, kubernetes-unreachable.
 */
export async function readArgoObjects(reader: ArgoReader, call: Call): Promise<ArgoObjects | undefined> {
  const applications = await listApplications(reader, call);
  if (applications === undefined) return undefined;
  const hasOtherDestinations = applications.some(({ destination }) => !isInCluster(destination));
  const [sets = [], own] = await Promise.all([
    listIfInstalled(reader.send, 'ApplicationSet', readApplicationSet, call),
    hasOtherDestinations ? readOwnDeployment(reader, call) : undefined,
  ]);
  return { applications, sets, own };
}

const Served = z.object({ resources: z.array(z.object({ name: z.string() })) });

/**
 * Lists the Applications, or returns undefined if Argo CD is not installed. The API server checks permissions first,
 * so it also denies a request for a kind that doesn't exist. After a denial, this uses API discovery to tell the two
 * cases apart.
 */
async function listApplications(
  { send, api }: ArgoReader,
  call: Call,
): Promise<readonly Application[] | undefined> {
  try {
    return await listIfInstalled(send, 'Application', readApplication, call);
  } catch (error) {
    if (!isKnownError(error, 'kubernetes-denied')) throw error;
    const served = Served.safeParse(await undefinedIfMissing(api.discover('argoproj.io/v1alpha1', call)));
    if (served.data?.resources.some(({ name }) => name === 'applications') === true) throw error;
    return undefined;
  }
}

async function readOwnDeployment(
  { api, namespace }: ArgoReader,
  call: Call,
): Promise<TrackedObject | undefined> {
  if (namespace === undefined) return undefined;
  const where = { kind: 'Deployment', namespace, name: 'chatelaine' } as const;
  const object = await undefinedIfMissing(api.get(where, 'reading the bot’s own Deployment', call));
  return { ...where, trackedBy: readTrackedBy(object) };
}
