/** Checks whether a Deployment has an available pod. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { fallBackTo } from '../../core/async/interruption.ts';
import { formatObjectName, type ObjectName } from '../../core/names/names.ts';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';

const Available = z.object({ status: z.object({ availableReplicas: z.int().min(1) }) });

export async function isRunning(api: KubernetesApi, deployment: ObjectName, call: Call): Promise<boolean> {
  const activity = `checking whether ${formatObjectName(deployment)} is running`;
  const where = { kind: 'Deployment', ...deployment } as const;
  const found = await api.get(where, activity, call).catch(fallBackTo(undefined, call));
  return Available.safeParse(found).success;
}
