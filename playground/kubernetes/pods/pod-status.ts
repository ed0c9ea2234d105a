/** Builds a pod's status from its containers. */

import { type JsonObject, objectsAt, textAt } from '../api/kube-object.ts';
import { Container } from './container.ts';

/** Returns the containers of a pod's spec in the order in which they start. */
export function containersOf(spec: unknown): readonly Container[] {
  const first = objectsAt(spec, 'initContainers');
  const reason = first.length > 0 ? 'PodInitializing' : 'ContainerCreating';
  return [
    ...first.map(
      (each) => new Container(each, each['restartPolicy'] === 'Always' ? 'sidecar' : 'init', reason),
    ),
    ...objectsAt(spec, 'containers').map((each) => new Container(each, 'app', reason)),
  ];
}

/** The status of a pod that has a node. `previous` supplies the times of the conditions that haven't changed. */
export function podStatus(containers: readonly Container[], now: string, previous?: JsonObject): JsonObject {
  const first = containers.filter(({ role }) => role !== 'app');
  const apps = containers.filter(({ role }) => role === 'app');
  const condition = (type: string, holds: boolean, reason: string): JsonObject => {
    const status = holds ? 'True' : 'False';
    const same = objectsAt(previous, 'conditions').find(
      (each) => each['type'] === type && each['status'] === status,
    );
    return {
      type,
      status,
      ...(!holds && { reason }),
      lastTransitionTime: same?.['lastTransitionTime'] ?? now,
    };
  };
  const isReady = containers.every((each) => each.isReady);
  const unfinished = apps.every(({ hasStarted }) => hasStarted) ? 'Running' : 'Pending';
  return {
    phase: apps.every(({ isDone }) => isDone) && apps.length > 0 ? 'Succeeded' : unfinished,
    startTime: textAt(previous, 'startTime') ?? now,
    conditions: [
      condition(
        'Initialized',
        first.every(({ letsNextStart }) => letsNextStart),
        'ContainersNotInitialized',
      ),
      condition('Ready', isReady, 'ContainersNotReady'),
      condition('ContainersReady', isReady, 'ContainersNotReady'),
      condition('PodScheduled', true, ''),
    ],
    ...(first.length > 0 && { initContainerStatuses: first.map(({ status }) => status) }),
    containerStatuses: apps.map(({ status }) => status),
  };
}

/** The status of a pod that fits on no node. It has no container statuses. */
export function unschedulableStatus(since: string): JsonObject {
  const condition = {
    type: 'PodScheduled',
    status: 'False',
    reason: 'Unschedulable',
    lastTransitionTime: since,
  };
  return { phase: 'Pending', conditions: [condition] };
}

export function isPodReady(pod: unknown): boolean {
  return objectsAt(pod, 'status', 'conditions').some(
    ({ type, status }) => type === 'Ready' && status === 'True',
  );
}
