/** Observes which workloads have a pod that is stuck on a Secret, for one mount's alerts. */

import { formatWorkload } from '../../../changes/delivery/state.ts';
import { orphansOf } from '../../../changes/orphans/read.ts';
import type { OrphanedSecret } from '../../../changes/orphans/record.ts';
import { readKeyNames } from '../../../changes/references/key-names.ts';
import {
  awaitedSecrets,
  findStuckReferences,
  hasSecret,
  lackedKeys,
  mayBeStuck,
  readersIn,
  type StuckPorts,
  type StuckReference,
} from '../../../changes/references/stuck.ts';
import { findLastWithKeys } from '../../../changes/way-back/read.ts';
import type { Call } from '../../../core/async/call.ts';
import { attempt, fallBackTo } from '../../../core/async/interruption.ts';
import { locateName, noFocus } from '../../../core/names/locate.ts';
import { formatObjectName, namespaceOf } from '../../../core/names/names.ts';
import type { Cluster } from '../../../core/ports/cluster.ts';
import type { Pod } from '../../../core/ports/pods.ts';
import type { KeysAt, SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { Vault } from '../../../core/ports/vault.ts';
import type { UnreadyWorkload, Workloads } from '../../../core/ports/workloads.ts';
import type { View } from '../../../engine/operation.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import { readFormerKeys, unprotectedKeys } from '../../../keys/selection/removed.ts';
import { wayBackOfApp } from '../../../keys/state/way-back.ts';
import { comesFromGit } from '../../../workflows/new-values/alert.ts';
import type { ReferenceObservation } from './incidents.ts';

type MountPorts = StuckPorts & { readonly cluster: Pick<Cluster, 'health'> };

export type ReferenceSources = MountPorts &
  Pick<View, 'deployer' | 'secretSync'> & {
    readonly workloads: Pick<Workloads, 'unreadyWorkloads' | 'pods'>;
    readonly vault: Pick<Vault, 'versionKeys' | 'metadata'>;
    /** Undefined until they have been read. */
    readonly orphanedSecrets: () => readonly OrphanedSecret[] | undefined;
    /** Every mount, including this one. */
    readonly mounts: readonly MountPorts[];
  };

interface Round {
  readonly at: number;
  readonly graceMs: number;
  readonly call: Call;
  /** The Secrets that have an open alert. */
  readonly alerted: readonly string[];
}

interface Look {
  /** When to list the workload's pods next. */
  readonly dueAt: number;
  readonly revision: UnreadyWorkload['revision'];
  /** Absent until that has succeeded. Only has the references that are due for an alert. */
  readonly stuck?: ReferenceObservation['stuck'];
  /** The Secrets that a pod may be stuck on. */
  readonly suspects: readonly string[];
}

export interface ObservedReferences extends ReferenceObservation {
  /** By unready workload. */
  readonly looks: ReadonlyMap<string, Look>;
}

const maxLooks = 5;

/** A workload can stay unready for months, and each look is a request. */
const longestPauseMs = 5 * 60_000;

/** An operator or a later part of the deployment may still make the Secret. */
const otherMakerMs = 10 * 60_000;

/** Makes no request for a workload that gets ready within the grace period. */
export async function observeReferences(
  sources: ReferenceSources,
  previous: ObservedReferences | undefined,
  round: Round,
): Promise<ObservedReferences | undefined> {
  const { at, graceMs } = round;
  const { ready, unreachable = [] } = sources.cluster.health();
  const orphaned = sources.orphanedSecrets();
  if (!ready || orphaned === undefined) return undefined;
  const all = sources.workloads.unreadyWorkloads().map((workload) => {
    const name = formatWorkload(workload);
    return { name, workload, look: currentLook(previous?.looks.get(name), workload, at + graceMs) };
  });
  const looks = new Map(all.map(({ name, look }) => [name, look]));
  const due = all.filter(({ look }) => look.dueAt <= at).toSorted((a, b) => a.look.dueAt - b.look.dueAt);
  for (const { name, workload } of due.slice(0, maxLooks))
    looks.set(name, await lookAt(sources, workload, round));
  const orphans = findOrphans(sources, orphaned);
  const suspects = new Set([
    ...orphans.map(({ secret }) => secret),
    ...[...looks.values()].flatMap((each) => each.suspects),
  ]);
  return {
    at,
    looks,
    // A missing ExternalSecret comes first, because it also explains a pod that waits for its Secret.
    stuck: [
      ...orphans.filter(({ since }) => at - since >= graceMs),
      ...[...looks.values()].flatMap(({ stuck = [] }) => stuck),
    ],
    mayBeStuck: (secret) =>
      suspects.has(secret) || unreachable.some((each) => each === locateName(noFocus, secret).cluster),
  };
}

/** Their pods may still be running, but the next ones would be stuck. */
function findOrphans(
  sources: ReferenceSources,
  secrets: readonly OrphanedSecret[],
): ReferenceObservation['stuck'] {
  return secrets
    .filter(({ isKept }) => !isKept)
    .flatMap((secret) => orphansOf(sources, secret))
    .map(({ secret, workload, reason }) => ({
      secret: formatObjectName(secret),
      workload: formatWorkload(workload),
      reason,
      since: secret.since,
      isRemoved: undefined,
      isFromGit: false,
    }));
}

/** A new pod template gets a new grace period, in which a pod of the old one may still be stuck. */
function currentLook(known: Look | undefined, workload: UnreadyWorkload, dueAt: number): Look {
  const { revision } = workload;
  if (known && known.revision === revision) return known;
  return { dueAt, revision, suspects: [...new Set([...secretsOf(workload), ...(known?.suspects ?? [])])] };
}

function secretsOf({ namespace, requires }: UnreadyWorkload): readonly string[] {
  return requires.map(({ secret }) => `${namespace}/${secret}`);
}

async function lookAt(sources: ReferenceSources, workload: UnreadyWorkload, round: Round): Promise<Look> {
  const { at, graceMs, call, alerted } = round;
  const { namespace, revision } = workload;
  const named = (secret: string): string => `${namespace}/${secret}`;
  return attempt(call, async () => {
    // A pod still waits if its ExternalSecret is gone.
    const isWatched =
      mayBeStuck(sources, workload) || alerted.some((each) => namespaceOf(each) === namespace);
    const pods = isWatched ? await sources.workloads.pods(workload, call) : [];
    const awaited = awaitedSecrets(workload, pods);
    const writers = readersIn(sources, namespace).filter(
      (each) => awaited.includes(each.targetSecret) && hasSecret(each),
    );
    const keysAt = await keysOf(sources, writers, call);
    const found = findOwn(sources, workload, pods, keysAt);
    const due = found.filter((each) => at - each.since >= delayOf(each, graceMs));
    const stuck = await Promise.all(
      due.map(async ({ secret, reader, reason, since }) => ({
        secret: named(secret),
        workload: formatWorkload(workload),
        reason,
        since,
        isRemoved: undefined,
        ...(reader && (await findRemoval(sources, reader, lackedKeys(reason), round))),
        isFromGit: comesFromGit(sources, reader),
      })),
    );
    const pauseMs = stuck.length < found.length ? graceMs : Math.max(graceMs, longestPauseMs);
    return { dueAt: at + pauseMs, revision, stuck, suspects: awaited.map(named) };
  }).recover(() => ({ dueAt: at + graceMs, revision, suspects: secretsOf(workload) }));
}

/** Only chooses the alert's advice, so the alert doesn't depend on Vault's answer. */
async function findRemoval(
  { vault }: ReferenceSources,
  reader: SyncedSecret,
  keys: readonly string[],
  { call, at }: Round,
): Promise<Pick<ReferenceObservation['stuck'][number], 'isRemoved' | 'wayBack'>> {
  const reads = pathsOf(reader).map(async (path) => {
    const used = { path, metadata: await vault.metadata(path, call) };
    const former = await readFormerKeys({ vault, call }, used);
    const unprotected = former.filter(({ key }) => unprotectedKeys(reader, path, [key]).length > 0);
    const lastWithKeys = findLastWithKeys([reader], unprotected, keys);
    return lastWithKeys === undefined ? [] : wayBackOfApp(used, at, lastWithKeys);
  });
  const [wayBack] = (await Promise.all(reads).catch(fallBackTo([], call))).flat();
  return { isRemoved: wayBack !== undefined, wayBack };
}

/** If several mounts find a pod stuck on a Secret, the first that can name an ExternalSecret reports it, or else the first. */
function findOwn(
  { secretSync, mounts }: ReferenceSources,
  workload: UnreadyWorkload,
  pods: readonly Pod[],
  keysAt: KeysAt,
): readonly StuckReference[] {
  const all = mounts
    .filter(({ cluster }) => cluster.health().ready)
    .flatMap((mount) => {
      const isOwn = mount.secretSync === secretSync;
      const found = findStuckReferences(mount, workload, pods, isOwn ? keysAt : () => undefined);
      return found.map((each) => ({ ...each, isOwn }));
    });
  return [...Map.groupBy(all, ({ secret }) => secret).values()]
    .flatMap((same) => same.find(({ reader }) => reader) ?? same.slice(0, 1))
    .filter(({ isOwn }) => isOwn);
}

function delayOf({ reader, reason }: StuckReference, graceMs: number): number {
  const isExplained = reader !== undefined && reason.code !== 'secret-awaited';
  if (isExplained && hasSecret(reader)) return graceMs;
  // A failing ExternalSecret has its own alert, which only explains the Secret that it makes.
  const hasOwnAlert = reader !== undefined && !hasSecret(reader) && reason.code !== 'secret-misnamed';
  return hasOwnAlert ? Number.POSITIVE_INFINITY : Math.max(graceMs, otherMakerMs);
}

function keysOf({ vault }: ReferenceSources, writers: readonly SyncedSecret[], call: Call): Promise<KeysAt> {
  const reading = readKeyNames(vault, writers, call).then(({ keysAt }) => keysAt);
  // Otherwise the spec names every key, and the alert needn't wait for Vault.
  const isNeeded = writers.some(
    (each) => each.skipsMissing || each.reads.some(({ how }) => how === 'extract'),
  );
  return isNeeded ? reading : reading.catch(fallBackTo(() => undefined, call));
}
