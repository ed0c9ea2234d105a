/** Reads what an app really has from the mocks' Secrets, pods and containers. It uses no rule of the bot. */

import type { KubeObject } from '../../../../playground/kubernetes/api/kube-object.ts';
import type { KubernetesStandIn } from '../../../../playground/kubernetes/stand-in.ts';
import { withoutCopies } from '../generate/copies.ts';
import { vaultStore } from '../generate/objects.ts';
import { otherNamespaceOf, pathOf, secretNameOf } from '../generate/secret.ts';
import type { App } from '../generate/variants.ts';
import { workloadNamesOf } from '../generate/workloads.ts';
import type { Mocks } from '../run/world.ts';

/** A Secret, or a key of one, that a workload requires and wouldn't get. */
export interface Lack {
  readonly workload: string;
  readonly secret: string;
  /** Undefined if the whole Secret is missing. */
  readonly key: string | undefined;
  /** With `subPath`, a container starts, but has a directory instead of its file. */
  readonly by: 'variable' | 'volume' | 'subPath';
  /** Whether a container's status names it. */
  readonly isStuck: boolean;
}

export interface Truth {
  readonly externalSecret: 'ready' | 'failing' | 'absent';
  /** The Secrets that the namespace's ExternalSecrets are to make. */
  readonly targets: readonly string[];
  /** Whether one of them names a path in Vault, through the right store. */
  readonly namesPath: boolean;
  /** Whether an ExternalSecret names the app's own path, through the right store. */
  readonly readsPath: boolean;
  /** Leaves out the workloads that start no pods. */
  readonly lacks: readonly Lack[];
  /** The keys of the app's path whose newest value isn't in its Secret. */
  readonly undelivered: readonly string[];
  /** Whether each workload that keeps pods has a ready one. */
  readonly isServing: boolean;
  /** Whether every pod is ready or has completed. */
  readonly isCalm: boolean;
  /** The containers that started with a value that Vault has since replaced or dropped, in pods that still run. */
  readonly stale: readonly StaleContainer[];
}

export interface StaleContainer {
  readonly workload: string;
  readonly isRunning: boolean;
  readonly keys: readonly string[];
  /** Whether the kubelet has since updated the files that had those values. */
  readonly isUpdated: boolean;
  /** Whether it only has them as part of another key's value. */
  readonly isInCopy: boolean;
}

const kinds = ['Deployment', 'StatefulSet', 'DaemonSet', 'CronJob'];

export function workloadsIn(
  kubernetes: KubernetesStandIn,
  namespace: string,
  app: App,
): readonly KubeObject[] {
  return workloadNamesOf(app).flatMap((name) =>
    kinds.flatMap((kind) => kubernetes.object(kind, namespace, name) ?? []),
  );
}

/** `earlier` has the values that the app's path had at the start. */
export function readTruth(
  { kubernetes, vault }: Mocks,
  namespace: string,
  app: App,
  earlier: Readonly<Record<string, unknown>>,
): Truth {
  const workloads = workloadsIn(kubernetes, namespace, app);
  const active = workloads.filter(({ spec }) => spec.replicas !== 0 && spec.suspend !== true);
  const podsOf = ({ metadata: { name } }: KubeObject): readonly KubeObject[] =>
    kubernetes.objects('Pod', namespace).filter(({ metadata }) => metadata.labels?.app === name);
  const source = kubernetes.object('ExternalSecret', namespace, app.name);
  const newest = vault.read(pathOf(namespace, app))?.data ?? {};
  const replaced = Object.entries(earlier).filter(([key, value]) => newest[key] !== value);
  const secret = kubernetes.object('Secret', namespace, secretNameOf(app));
  const content = Object.values(secret?.data ?? {}).map((each) => Buffer.from(each, 'base64').toString());
  return {
    externalSecret: source === undefined ? 'absent' : isReady(source) ? 'ready' : 'failing',
    targets: kubernetes
      .objects('ExternalSecret', namespace)
      .map(({ spec, metadata }) => spec.target?.name ?? metadata.name),
    namesPath: kubernetes.objects('ExternalSecret', namespace).some(namesPath),
    readsPath: [namespace, otherNamespaceOf(namespace)]
      .flatMap((each) => kubernetes.objects('ExternalSecret', each))
      .some((each) => isForVault(each) && JSON.stringify(each.spec).includes(`"${pathOf(namespace, app)}"`)),
    lacks: active.flatMap((each) => lacksOf(kubernetes, each, podsOf(each))),
    undelivered: Object.keys(newest).filter((key) => !content.some((each) => each.includes(newest[key]))),
    isServing: active.every((each) => each.kind === 'CronJob' || podsOf(each).some(isReady)),
    isCalm: workloads.flatMap(podsOf).every((pod) => isReady(pod) || pod.status?.phase === 'Succeeded'),
    stale: workloads.flatMap(({ metadata }) => staleIn(kubernetes, namespace, metadata.name, replaced)),
  };
}

function isForVault({ spec: { secretStoreRef } }: KubeObject): boolean {
  return secretStoreRef.name === vaultStore.name && secretStoreRef.kind === vaultStore.kind;
}

function namesPath(source: KubeObject): boolean {
  const { data = [], dataFrom = [] } = source.spec;
  return isForVault(source) && (data.length > 0 || dataFrom.some(({ extract }) => extract !== undefined));
}

export function isReady({ status }: KubeObject): boolean {
  return status?.conditions?.some((each) => each.type === 'Ready' && each.status === 'True') === true;
}

function staleIn(
  kubernetes: KubernetesStandIn,
  namespace: string,
  workload: string,
  replaced: readonly [string, unknown][],
): readonly StaleContainer[] {
  const containers = kubernetes.containersOf(`${namespace}/${workload}`);
  const textOf = (...all: readonly object[]): string => all.flatMap((each) => Object.values(each)).join('\n');
  const keysIn = (text: string): string[] =>
    replaced.filter(([, value]) => text.includes(String(value))).map(([key]) => key);
  return containers
    .filter(({ pod }) => containers.some((each) => each.pod === pod && each.isRunning))
    .map(({ isRunning, variables, files, filesAtStart }) => ({
      workload,
      isRunning,
      keys: keysIn(textOf(variables, filesAtStart)),
      isUpdated: keysIn(withoutCopies(textOf(variables, files))).length === 0,
      isInCopy: keysIn(withoutCopies(textOf(variables, filesAtStart))).length === 0,
    }))
    .filter(({ keys }) => keys.length > 0);
}

function lacksOf(kubernetes: KubernetesStandIn, workload: KubeObject, pods: readonly KubeObject[]): Lack[] {
  const { namespace, name } = workload.metadata;
  const messages = pods
    .flatMap(({ status }) => [status?.initContainerStatuses ?? [], status?.containerStatuses ?? []].flat())
    .map(({ state }) => state.waiting?.message ?? '');
  const pod = (workload.spec.jobTemplate?.spec ?? workload.spec).template.spec;
  return requirementsOf(pod).flatMap(({ secret, key, by }) => {
    const found = kubernetes.object('Secret', namespace, secret);
    if (found !== undefined && (key === undefined || key in (found.data ?? {}))) return [];
    const isStuck = messages.some((each) => each.includes(found ? `key ${key} in` : `"${secret}"`));
    return { workload: name, secret, key: found && key, by, isStuck };
  });
}

type Requirement = Pick<Lack, 'secret' | 'key' | 'by'>;

function requirementsOf({ initContainers = [], containers, volumes = [] }): readonly Requirement[] {
  const all = [...initContainers, ...containers];
  const variables = all
    .flatMap(({ env = [], envFrom = [] }) => [
      ...envFrom.map(({ secretRef }) => secretRef),
      ...env.map(({ valueFrom }) => valueFrom?.secretKeyRef),
    ])
    .filter((each) => each !== undefined && each.optional !== true)
    .map(({ name, key }) => ({ secret: name, key, by: 'variable' }));
  const mounts = all.flatMap(({ volumeMounts = [] }) => volumeMounts);
  const files = volumes.flatMap(({ name, secret: plain, projected }) => {
    const source = plain ?? projected.sources[0].secret;
    const secret = source.secretName ?? source.name;
    if (source.optional === true) return [];
    return [
      { secret, key: undefined, by: 'volume' },
      ...(source.items ?? []).map(({ key }) => ({ secret, key, by: 'volume' })),
      ...mounts
        .filter((each) => each.name === name && each.subPath !== undefined)
        .map(({ subPath }) => ({ secret, key: subPath, by: 'subPath' })),
    ];
  });
  return [...variables, ...files];
}
