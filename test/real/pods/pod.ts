/** Looks at real pods, and at the processes in them. */

import { once } from 'node:events';
import { connect } from 'node:net';
import { request } from 'undici';
import type { PodCluster } from '../servers/pods/pod-cluster.ts';
import { until } from '../servers/until.ts';

interface ContainerState {
  readonly running?: { readonly startedAt: string };
  readonly waiting?: { readonly reason: string };
  readonly terminated?: { readonly exitCode: number; readonly message?: string };
}

interface ContainerStatus {
  readonly name: string;
  readonly containerID?: string;
  readonly restartCount: number;
  readonly state: ContainerState;
  readonly lastState: ContainerState;
}

export interface Pod {
  readonly metadata: {
    readonly name: string;
    readonly uid: string;
    readonly namespace: string;
    readonly deletionTimestamp?: string;
  };
  readonly spec: { readonly containers: readonly { readonly image: string }[] };
  readonly status: {
    readonly podIP?: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
    readonly containerStatuses?: readonly ContainerStatus[];
    readonly initContainerStatuses?: readonly ContainerStatus[];
  };
}

/** The port on which an app serves its value, and the port on which it waits for `signal`. */
export const ports = { value: 8080, signal: 8081 } as const;

/** Lists the pods of a namespace or of one of its apps, including those that are terminating. */
export async function listPods(
  { adminApi }: PodCluster,
  namespace: string,
  app?: string,
): Promise<readonly Pod[]> {
  const query = app === undefined ? '' : `?labelSelector=app%3D${app}`;
  return (await adminApi.need('GET', `/api/v1/namespaces/${namespace}/pods${query}`)).items;
}

export function isReady({ status }: Pod): boolean {
  return status.conditions?.some((each) => each.type === 'Ready' && each.status === 'True') ?? false;
}

export function containersOf({ status }: Pod): readonly ContainerStatus[] {
  return [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])];
}

export function hasCrashed(pod: Pod): boolean {
  return containersOf(pod).some(
    ({ state, lastState }) => (state.terminated ?? lastState.terminated)?.exitCode === 1,
  );
}

export function isWaiting(pod: Pod, reason: string): boolean {
  return containersOf(pod).some(({ state }) => state.waiting?.reason === reason);
}

/** Asks the process in a pod which value it has. Returns undefined if nothing answers. */
export async function valueIn({ status: { podIP } }: Pod): Promise<string | undefined> {
  if (podIP === undefined) return undefined;
  const answer = await request(`http://${podIP}:${ports.value}/`).catch(() => undefined);
  return answer?.body.text();
}

/** Ends the `await_signal` of the pod's script. */
export async function signal({ metadata, status: { podIP = '' } }: Pod): Promise<void> {
  const knock = async (): Promise<boolean> => {
    const socket = connect(ports.signal, podIP).on('error', () => undefined);
    await once(socket, 'connect');
    socket.end();
    return true;
  };
  await until(knock, { what: `${metadata.name} to take a signal` });
}
