/** Finds the pods that can't start for lack of a Secret or one of its keys. It does no I/O. */

import { groupByNamespace } from '../../core/names/by-namespace.ts';
import { formatObjectName } from '../../core/names/names.ts';
import type { Pod } from '../../core/ports/pods.ts';
import type { KeysAt, SecretSync, SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { UnreadyWorkload, Workloads } from '../../core/ports/workloads.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import { findSimilarSecret } from '../../core/similar-secret.ts';
import { isFailingSecret } from '../../keys/selection/missing.ts';
import { compareReference, explainKey } from './compare.ts';
import { missingKeyReason } from './holders.ts';

export interface StuckPorts {
  readonly secretSync: Pick<SecretSync, 'secretContents' | 'externalSecrets' | 'secretOwners'>;
  readonly workloads: Pick<Workloads, 'workloadsUsing'>;
}

export type StuckReason = Extract<
  Reason,
  { code: 'key-not-delivered' | 'secret-misnamed' | 'secret-awaited' | 'mount-pending' | 'old-pod-stuck' }
>;

/** Empty if the whole Secret is missing. */
export function lackedKeys(reason: Reason | undefined): readonly string[] {
  if (reason?.code === 'key-not-delivered') return reason.keys;
  const namesKey = reason?.code === 'secret-awaited' || reason?.code === 'old-pod-stuck';
  return namesKey && reason.key !== undefined ? [reason.key] : [];
}

/** Whether a key only seems to be missing. Such a guess doesn't explain why a workload fails or is outdated. */
export function isGuessedGap(reason: Reason | undefined): boolean {
  return reason?.code === 'key-not-delivered' && reason.unused !== undefined;
}

export interface StuckReference {
  /** The Secret that the pod names. */
  readonly secret: string;
  /** The ExternalSecret that makes it, or for `secret-misnamed` an unused one with a similar name. It may be failing. */
  readonly reader: SyncedSecret | undefined;
  readonly reason: StuckReason;
  /** From when the pod could have started. The kubelet needs a moment to try again after a sync. */
  readonly since: number;
}

/** A workload, or a pod on its own, which has no `kind`. */
type Needing = Pick<UnreadyWorkload, 'namespace' | 'requires'> & Partial<Pick<UnreadyWorkload, 'kind'>>;

/** Whether the workload's pods are worth listing, because its namespace has one of the mount's ExternalSecrets. */
export function mayBeStuck(ports: StuckPorts, { namespace }: Needing): boolean {
  return readersIn(ports, namespace).length > 0;
}

/** Leaves out a Secret that only an ExternalSecret of another mount or provider makes. */
export function findStuckReferences(
  ports: StuckPorts,
  workload: Needing,
  pods: readonly Pod[],
  keysAt: KeysAt,
): readonly StuckReference[] {
  if (!mayBeStuck(ports, workload)) return [];
  return awaitedSecrets(workload, pods).flatMap((secret) => {
    const waiting = pods.filter((pod) => mayWaitFor(pod, secret));
    const writers = readersIn(ports, workload.namespace).filter(
      ({ targetSecret }) => targetSecret === secret,
    );
    // One that fails may be the one that supplies the key.
    const reader = writers.find((each) => !hasSecret(each)) ?? writers[0];
    const stuck = { ...workload, pods: waiting };
    return (
      findOldPod(stuck, secret, reader) ??
      (reader && findStuckOnKeys(ports, reader, stuck, keysAt)) ??
      findStuckOnSecret(ports, stuck, secret, reader) ??
      []
    );
  });
}

/** If the pods only wait for something that the template doesn't require, there is nothing to correct in Git or Vault. */
function findOldPod(
  { kind, requires, pods }: WaitingPods,
  secret: string,
  reader: SyncedSecret | undefined,
): StuckReference | undefined {
  const required = requires.find((each) => each.secret === secret);
  const isRequired = (key: string | undefined): boolean =>
    required !== undefined && (key === undefined || required.keys.includes(key));
  const isLeftOver = (pod: Pod): boolean => {
    const keys = lackedBy(pod, secret);
    return keys.length > 0 && !keys.some(isRequired);
  };
  const [first] = pods;
  if (kind === undefined || first === undefined || !pods.every(isLeftOver)) return undefined;
  const [key] = lackedBy(first, secret);
  const reason = { code: 'old-pod-stuck', secret, ...(key && { key }), pod: first.name, kind } as const;
  return { secret, reader, reason, since: startableSince(pods) };
}

/** External Secrets also reports Ready if it has deleted the Secret, or has none to merge into. */
export function hasSecret(reader: SyncedSecret): boolean {
  return (
    reader.ready.status === 'True' && !isFailingSecret(reader) && reader.ready.reason !== 'SecretMissing'
  );
}

export function readersIn({ secretSync }: StuckPorts, namespace: string): readonly SyncedSecret[] {
  return groupByNamespace(secretSync.externalSecrets()).get(namespace as SyncedSecret['namespace']) ?? [];
}

/** The Secrets that a pod may be waiting for. The pod of a Job or a StatefulSet can outlast the template that named one. */
export function awaitedSecrets({ requires }: Needing, pods: readonly Pod[]): readonly string[] {
  const lacked = pods.flatMap(({ containers }) => containers.flatMap(({ lacks }) => lacks ?? []));
  return [...new Set([...requires, ...lacked].map(({ secret }) => secret))].filter((secret) =>
    pods.some((pod) => mayWaitFor(pod, secret)),
  );
}

/** A workload, with those of its pods that may be waiting for one Secret. */
export type WaitingPods = Needing & { readonly pods: readonly Pod[] };

/** Only a container's status counts here, because much else can hold up a volume. */
function findStuckOnSecret(
  ports: StuckPorts,
  { namespace, pods }: WaitingPods,
  secret: string,
  writer: SyncedSecret | undefined,
): StuckReference | undefined {
  const stuck = pods.filter((pod) => lackedBy(pod, secret).length > 0);
  if (stuck.length === 0) return undefined;
  const since = startableSince(stuck, writer?.ready.since);
  if (writer !== undefined) {
    const target = formatObjectName(writer);
    return { secret, reader: writer, reason: { code: 'secret-awaited', secret, target }, since };
  }
  if (ports.secretSync.secretOwners(namespace).some((each) => each.secret === secret)) return undefined;
  const [key] = stuck.flatMap((pod) => lackedBy(pod, secret));
  const reader = key === undefined ? findUnusedNamesake(ports, { namespace, pods }, secret) : undefined;
  const reason: StuckReason = reader
    ? { code: 'secret-misnamed', secret, target: formatObjectName(reader), similar: reader.targetSecret }
    : { code: 'secret-awaited', secret, ...(key && { key }) };
  return { secret, reader, reason, since };
}

/**
 * The ExternalSecret that a workload may have meant: its name or its Secret's is similar, and nothing uses that Secret.
 * A CronJob often shares its app's Secret, so it doesn't count if the missing Secret is named after the ExternalSecret.
 */
export function findUnusedNamesake(
  ports: StuckPorts,
  { namespace, pods }: Pick<WaitingPods, 'namespace' | 'pods'>,
  secret: string,
): SyncedSecret | undefined {
  const taken = pods.flatMap(({ containers }) => containers.flatMap(({ references }) => references));
  const unused = readersIn(ports, namespace).filter(({ name, targetSecret }) => {
    const mayBeShared =
      `${secret}-`.startsWith(`${name}-`) && !taken.some((each) => each.secret === targetSecret);
    return ports.workloads
      .workloadsUsing(namespace, targetSecret)
      .every(({ kind }) => mayBeShared && kind === 'CronJob');
  });
  return findSimilarSecret(secret, unused, ({ name, targetSecret }) => [targetSecret, name]);
}

function findStuckOnKeys(
  { secretSync }: StuckPorts,
  reader: SyncedSecret,
  { requires, pods }: WaitingPods,
  keysAt: KeysAt,
): StuckReference | undefined {
  const secret = reader.targetSecret;
  const named = pods.flatMap((pod) => lackedBy(pod, secret)).find((key) => key !== undefined);
  const waiting = pods.filter((pod) => named === undefined || lackedBy(pod, secret).includes(named));
  const required = requires.find((each) => each.secret === secret)?.keys ?? [];
  const contents = secretSync.secretContents(reader, keysAt);
  // The kubelet only names the first key that it misses, and none of a volume.
  const [first, ...rest] = [
    ...new Set([named ?? [], required.filter((key) => compareReference(key, contents) === 'missing')].flat()),
  ];
  if (first === undefined) return undefined;
  const cause = explainKey(secretSync, reader, first, keysAt);
  const keys = [first, ...rest.filter((key) => explainKey(secretSync, reader, key, keysAt) === cause)];
  const since = startableSince(waiting, cause === 'not-synced' ? reader.refreshTime : reader.ready.since);
  return { secret, reader, reason: missingKeyReason({ reader, keys, cause }), since };
}

function mayWaitFor(pod: Pod, secret: string): boolean {
  return pod.phase === 'active' && (lackedBy(pod, secret).length > 0 || isMounting(pod, secret));
}

/** The keys that the kubelet reports as missing. Undefined stands for the whole Secret. */
export function lackedBy({ containers }: Pod, secret: string): readonly (string | undefined)[] {
  return containers.flatMap(({ lacks }) => (lacks?.secret === secret ? [lacks.key] : []));
}

/** A volume that can't be mounted keeps every container from being created. A slow image pull looks the same. */
function isMounting({ containers }: Pod, secret: string): boolean {
  return (
    containers.every((each) => (each.runningSince ?? each.lastExit ?? each.startError) === undefined) &&
    containers.some(({ references }) =>
      references.some((each) => each.secret === secret && each.readAt !== 'container-start'),
    )
  );
}

export function startableSince(pods: readonly Pod[], syncedAt = ''): number {
  return Math.max(Math.min(...pods.map(({ createdAt }) => createdAt)), Date.parse(syncedAt) || 0);
}
