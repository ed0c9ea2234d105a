/** Finds out whether a bot manages a cluster. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { Namespace, type ObjectName, ResourceName } from '../../core/names/names.ts';
import { listAll } from '../clients/kubernetes/list.ts';
import type { Send } from '../clients/kubernetes/request.ts';

export interface InstalledBot {
  readonly account: ObjectName;
  /** Absent in a remote cluster, where the chart installs no pods. */
  readonly deployment: ObjectName | undefined;
}

const Labelled = z.object({
  metadata: z.object({
    namespace: Namespace,
    name: ResourceName,
    labels: z.record(z.string(), z.string()).nullish(),
  }),
});

/** Also goes by the default names, because Kustomize can replace the chart's label. */
function readIfFromChart(object: unknown): ObjectName | undefined {
  const metadata = Labelled.safeParse(object).data?.metadata;
  if (metadata === undefined) return undefined;
  const { namespace, name, labels } = metadata;
  const isOurs = labels?.['app.kubernetes.io/name'] === 'chatelaine' || /^chatelaine(?:-remote)?$/.test(name);
  return isOurs ? { namespace, name } : undefined;
}

/** The chart creates a ServiceAccount in every cluster of a bot. Throws if they can't be listed. */
export async function findInstalledBot(send: Send, call: Call): Promise<InstalledBot | undefined> {
  const [account] = (await listAll(send, 'ServiceAccount', readIfFromChart, call)).items;
  if (account === undefined) return undefined;
  const [deployment] = (await listAll(send, 'Deployment', readIfFromChart, call)).items;
  return { account, deployment };
}
