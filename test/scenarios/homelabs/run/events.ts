/** What else happens to an app's first workload, after its action. */

import type { KubeObject } from '../../../../playground/kubernetes/api/kube-object.ts';
import type { AppBehavior } from '../../../../playground/kubernetes/pods/behavior.ts';
import type { KubernetesStandIn } from '../../../../playground/kubernetes/stand-in.ts';
import { plainSecret } from '../generate/objects.ts';
import type { App } from '../generate/variants.ts';
import { workloadsIn } from '../judge/truth.ts';
import { clock } from './time.ts';

/** Starts the event, and returns a function that ends it if it is a delay. */
export function startEvent(kubernetes: KubernetesStandIn, namespace: string, app: App): () => void {
  const id = `${namespace}/${app.name}`;
  const usual = kubernetes.behaviorOf(id);
  const behave = (more: AppBehavior): void => kubernetes.setBehavior(id, { ...usual, ...more });
  const edit = (change: (spec: KubeObject['spec']) => void): void => {
    const workload = structuredClone(workloadsIn(kubernetes, namespace, app)[0]);
    change(workload.spec);
    kubernetes.put(workload);
  };
  const release = (more: object = {}): void =>
    edit(({ template }) => {
      const [main] = template.spec.containers;
      Object.assign(main, { image: main.image.replace(/1$/, '2') }, more);
    });
  const addPod = (): void =>
    edit((spec) => {
      spec.replicas += 1;
    });
  const events: Record<App['event'], () => void> = {
    none: () => undefined,
    'slow pull'() {
      behave({ pullMs: Number.POSITIVE_INFINITY });
      release();
    },
    'slow start'() {
      kubernetes.faults.stuckRollouts.add(id);
      release();
    },
    'added pod': addPod,
    'added pod exits once'() {
      let hasExited = false;
      const stop = kubernetes.onChange(({ object }) => {
        const isOwn = object.kind === 'Pod' && object.metadata.namespace === namespace;
        hasExited ||= isOwn && object.status?.containerStatuses?.[0]?.state.terminated !== undefined;
        if (hasExited) stop();
      });
      // The mock asks this of every pod, but only again when it restarts one or is given a behavior.
      let isArmed = false;
      behave({ crashes: (values) => (isArmed && !hasExited) || usual.crashes?.(values) === true });
      setTimeout(() => {
        isArmed = true;
        addPod();
      }, 5);
    },
    eviction() {
      const pod = kubernetes
        .objects('Pod', namespace)
        .find(({ metadata }) => metadata.labels?.app === app.name);
      if (pod !== undefined) kubernetes.remove('Pod', namespace, pod.metadata.name);
    },
    'good release': release,
    'bad release'() {
      // A mock container can only crash because of a value, so the release brings one.
      kubernetes.put(plainSecret(namespace, `${app.name}-release`, { FLAW: 'yes' }));
      behave({ crashes: (values) => 'FLAW' in values || usual.crashes?.(values) === true });
      edit(({ template }) => {
        const [main] = template.spec.containers;
        main.envFrom = [...(main.envFrom ?? []), { secretRef: { name: `${app.name}-release` } }];
      });
      release();
    },
    'rollout restart': () =>
      edit(({ template: { metadata } }) => {
        const restartedAt = new Date(clock.now()).toISOString();
        metadata.annotations = { ...metadata.annotations, 'kubectl.kubernetes.io/restartedAt': restartedAt };
      }),
  };
  events[app.event]();
  return () => {
    kubernetes.faults.stuckRollouts.delete(id);
    if (app.event === 'slow pull') behave({});
  };
}
