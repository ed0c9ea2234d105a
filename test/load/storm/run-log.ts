/** Records every run of a container in the Deployments of a mock cluster. */

import { z } from 'zod';
import type { KubeObject } from '../../../playground/kubernetes/api/kube-object.ts';
import type { KubernetesStandIn } from '../../../playground/kubernetes/stand-in.ts';
import type { App, Run } from './evidence.ts';

const State = z.object({
  running: z.unknown().optional(),
  terminated: z.object({ reason: z.string().optional() }).optional(),
});

const Pod = z.object({
  metadata: z.object({ namespace: z.string(), labels: z.record(z.string(), z.string()).default({}) }),
  status: z.object({
    containerStatuses: z.array(z.object({ ready: z.boolean(), state: State })).default([]),
  }),
});

type OpenRun = { -readonly [Field in keyof Run]: Run[Field] };

/** The returned list grows. The mock reports a start at once, so the Secret still has the value that was read. */
export function recordRuns(kubernetes: KubernetesStandIn, apps: readonly App[]): readonly Run[] {
  const runs: OpenRun[] = [];
  const open = new Map<string, OpenRun>();
  const begin = ({ metadata }: z.infer<typeof Pod>, uid: string): OpenRun | undefined => {
    const name = metadata.labels['app.kubernetes.io/name'];
    const app = apps.find((each) => each.name === `${metadata.namespace}/${name}`);
    if (app === undefined) return undefined;
    const run = {
      workload: app.name,
      value: kubernetes.secretValue(metadata.namespace, `${name}-secret`, app.key),
      startedAt: Date.now(),
    };
    runs.push(run);
    open.set(uid, run);
    return run;
  };
  const end = (uid: string, hasCrashed: boolean): void => {
    Object.assign(open.get(uid) ?? {}, { endedAt: Date.now(), hasCrashed });
    open.delete(uid);
  };
  const note = (object: KubeObject): void => {
    const { uid } = object.metadata;
    const pod = Pod.parse(object);
    const { containerStatuses } = pod.status;
    // The mock kubelet reports every exit as `terminated` first, and only a rejected value as `Error`.
    if (containerStatuses.some(({ state: { terminated } }) => terminated && terminated.reason !== 'Error'))
      Object.assign(open.get(uid) ?? {}, { wasInterrupted: true });
    const [container] = containerStatuses;
    if (container?.state.running === undefined)
      return end(uid, container?.state.terminated?.reason === 'Error');
    const run = open.get(uid) ?? begin(pod, uid);
    if (run !== undefined && container.ready) run.readyAt ??= Date.now();
  };
  kubernetes.objects('Pod').forEach(note);
  kubernetes.onChange(({ type, object }) => {
    if (object.kind !== 'Pod') return;
    if (type === 'DELETED') end(object.metadata.uid, false);
    else note(object);
  });
  return runs;
}
