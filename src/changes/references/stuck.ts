/** Finds the pods that can't start for lack of a Secret or a key that an ExternalSecret should supply. */

import type { Call } from '../../core/async/call.ts';
import { closestMatch } from '../../core/closest-match.ts';
import { formatObjectName, type VaultPath } from '../../core/names/names.ts';
import type { Pod } from '../../core/ports/pods.ts';
import type { KeysAt, SecretSync, SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { Vault } from '../../core/ports/vault.ts';
import type { RequiredSecret, UnreadyWorkload, Workloads } from '../../core/ports/workloads.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import { existingKeys } from '../../keys/selection/existing.ts';
import { compareReference, explainKey } from './compare.ts';
import { missingKeyReason } from './holders.ts';

export interface StuckPorts {
  readonly secretSync: Pick<SecretSync, 'secretContents' | 'externalSecrets' | 'secretOwners'>;
  readonly workloads: Pick<Workloads, 'workloadsUsing' | 'pods'>;
  readonly vault: Pick<Vault, 'versionKeys'>;
  readonly call: Call;
}

export type StuckReason = Extract<Reason, { code: 'key-not-delivered' | 'secret-misnamed' }>;

export interface StuckReference {
  /** The Secret that the workload names. */
  readonly secret: string;
  /** The ExternalSecret that makes it, or one with a similar name. */
  readonly reader: SyncedSecret;
  readonly reason: StuckReason;
  /** From when the pod could have started. The kubelet needs a moment to try again after a sync. */
  readonly since: number;
}

/** Makes no request unless one of the mount's ExternalSecrets may be meant. Throws Vault's and Kubernetes' errors. */
export async function findStuckReferences(
  ports: StuckPorts,
  { requires, ...workload }: UnreadyWorkload,
): Promise<readonly StuckReference[]> {
  const readers = readersIn(ports, workload.namespace);
  const suspects = requires.flatMap((required) => {
    const writers = readers.filter(({ targetSecret }) => targetSecret === required.secret);
    // One that fails may be the one that supplies the key.
    const reader =
      writers.find(({ ready }) => ready.status !== 'True') ??
      writers[0] ??
      findSimilar(ports, readers, required.secret);
    return reader === undefined ? [] : { required, reader };
  });
  if (suspects.length === 0) return [];
  const pods = (await ports.workloads.pods(workload, ports.call)).filter(({ phase }) => phase === 'active');
  const found = suspects.map(async ({ required, reader }) =>
    reader.targetSecret === required.secret
      ? findStuckOnKeys(ports, reader, required, pods)
      : findStuckOnName(ports, reader, required, pods),
  );
  return (await Promise.all(found)).flat();
}

const byNamespace = new WeakMap<readonly SyncedSecret[], ReadonlyMap<string, readonly SyncedSecret[]>>();

function readersIn({ secretSync }: StuckPorts, namespace: string): readonly SyncedSecret[] {
  const all = secretSync.externalSecrets();
  const groups = byNamespace.get(all) ?? Map.groupBy(all, (each): string => each.namespace);
  byNamespace.set(all, groups);
  return groups.get(namespace) ?? [];
}

/** A name that only extends another may be a Secret of its own, such as `shop-tls`, so the other must be unused. */
function findSimilar(
  { secretSync, workloads }: StuckPorts,
  readers: readonly SyncedSecret[],
  wanted: string,
): SyncedSecret | undefined {
  const closest = closestMatch(
    wanted,
    readers.map(({ targetSecret }) => targetSecret),
  );
  const isRelated = (name: string): boolean =>
    `${name}-`.startsWith(`${wanted}-`) || wanted.startsWith(`${name}-`);
  const similar =
    readers.find(({ targetSecret }) => targetSecret === closest) ??
    readers.find(
      ({ namespace, name, targetSecret }) =>
        [name, targetSecret].some(isRelated) &&
        workloads.workloadsUsing(namespace, targetSecret).length === 0,
    );
  const isMade =
    similar && secretSync.secretOwners(similar.namespace).some(({ secret }) => secret === wanted);
  return isMade ? undefined : similar;
}

/** Much else can hold up a volume, so that only counts if no workload uses the similar Secret. */
function findStuckOnName(
  { workloads }: StuckPorts,
  reader: SyncedSecret,
  { secret }: RequiredSecret,
  pods: readonly Pod[],
): readonly StuckReference[] {
  const lacking = pods.filter((pod) => lackedBy(pod, secret).includes(undefined));
  const isGuess =
    lacking.length === 0 && workloads.workloadsUsing(reader.namespace, reader.targetSecret).length === 0;
  const stuck = isGuess ? pods.filter((pod) => isMounting(pod, secret)) : lacking;
  const target = formatObjectName(reader);
  const reason = {
    code: 'secret-misnamed',
    secret,
    target,
    similar: reader.targetSecret,
    ...(isGuess && { isGuess }),
  } as const;
  return stuck.length === 0 ? [] : [{ secret, reader, reason, since: oldestOf(stuck) }];
}

async function findStuckOnKeys(
  ports: StuckPorts,
  reader: SyncedSecret,
  { secret, keys: required }: RequiredSecret,
  pods: readonly Pod[],
): Promise<readonly StuckReference[]> {
  const { secretSync } = ports;
  const named = required.find((key) => pods.some((pod) => lackedBy(pod, secret).includes(key)));
  const waiting = pods.filter((pod) =>
    named === undefined ? isMounting(pod, secret) : lackedBy(pod, secret).includes(named),
  );
  if (waiting.length === 0 || required.length === 0) return [];
  const keysAt = await readKeyNames(ports, reader);
  const contents = secretSync.secretContents(reader, keysAt);
  // The kubelet only names the first key that it misses, and none of a volume.
  const [first, ...rest] = [
    ...new Set([named ?? [], required.filter((key) => compareReference(key, contents) === 'missing')].flat()),
  ];
  if (first === undefined) return [];
  const cause = explainKey(secretSync, reader, first, keysAt);
  const keys = [first, ...rest.filter((key) => explainKey(secretSync, reader, key, keysAt) === cause)];
  const changedAt = Date.parse((cause === 'not-synced' ? reader.refreshTime : reader.ready.since) ?? '');
  const since = Math.max(oldestOf(waiting), changedAt || 0);
  return [{ secret, reader, reason: missingKeyReason({ reader, keys, cause }), since }];
}

export function mayWaitFor(pod: Pod, secret: string): boolean {
  return pod.phase === 'active' && (lackedBy(pod, secret).length > 0 || isMounting(pod, secret));
}

/** The keys that the kubelet reports as missing. Undefined stands for the whole Secret. */
export function lackedBy({ containers }: Pod, secret: string): readonly (string | undefined)[] {
  return containers.flatMap(({ lacks }) => (lacks?.secret === secret ? [lacks.key] : []));
}

/** A volume that can't be mounted keeps every container from being created, and only an Event says why. */
function isMounting({ containers }: Pod, secret: string): boolean {
  return (
    containers.every((each) => (each.runningSince ?? each.lastExit ?? each.startError) === undefined) &&
    containers.some(({ references }) =>
      references.some((each) => each.secret === secret && each.readAt !== 'container-start'),
    )
  );
}

function oldestOf(pods: readonly Pod[]): number {
  return Math.min(...pods.map(({ createdAt }) => createdAt));
}

async function readKeyNames({ vault, call }: StuckPorts, reader: SyncedSecret): Promise<KeysAt> {
  const names = new Map<VaultPath, readonly string[]>();
  for (const path of pathsOf(reader)) {
    if (!reader.reads.some((read) => read.path === path && read.how === 'extract')) continue;
    const tree = await existingKeys(vault, path, call);
    if (tree.size > 0) names.set(path, [...tree.keys()]);
  }
  return (path) => names.get(path);
}
