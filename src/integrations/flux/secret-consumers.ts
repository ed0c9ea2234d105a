/** Follows the Flux objects that substitute values from Secrets. */

import { z } from 'zod';
import { ownAnnotations } from '../../clients/kubernetes/api.ts';
import { bounded, boundedText, Conditions, listOf } from '../../clients/kubernetes/fields.ts';
import { Namespace, ResourceName } from '../../core/names.ts';
import { parseDuration, shortDuration } from '../../core/time.ts';
import type { ReadyCondition } from '../../ports/secret-sync.ts';
import type { ReconciledKind, RolloutBaseline, RolloutOutcome } from '../../ports/workloads.ts';
import { safeReadyCondition } from './failures.ts';

/*
 * Objects of Flux that fill values of a Secret into what they apply: a Kustomization by spec.postBuild.substituteFrom, a
 * HelmRelease by spec.valuesFrom. No pod shows such a use, and a changed Secret alone has neither look again.
 */

/** What is cached of one. */
export interface FluxConsumer {
  readonly uid: string;
  readonly resourceVersion: string;
  readonly generation: number;
  readonly namespace: Namespace;
  readonly name: ResourceName;
  /** Of its own namespace, with the keys that it takes of each; none if it takes all. */
  readonly secrets: ReadonlyMap<string, readonly string[]>;
  /** The last request to reconcile, whoever made it. */
  readonly mark?: string;
  readonly progress: FluxProgress;
}

/** How far Flux is. */
export interface FluxProgress {
  readonly suspended: boolean;
  /** Whether the last request has been answered: by a reconciliation that began after it. */
  readonly isAnswered: boolean;
  /** The digest of the values that a HelmRelease was last installed with, successfully or not. */
  readonly values?: string;
  /** Unknown while Flux is at work. The message is our own: Flux's can quote a Secret. */
  readonly ready: ReadyCondition;
  /** When it last succeeded, ISO 8601. */
  readonly succeededAt?: string;
  /** How often Flux looks by itself: `1h`. */
  readonly interval?: string;
}

/** More than anybody lists. Threat: an object with tens of thousands of names, cached in every replica. */
const maxSources = 100;

const Source = z.object({
  kind: z.literal('Secret'),
  name: ResourceName,
  valuesKey: z.string().max(253).default('values.yaml'),
});

/** Leaves out ConfigMaps, and what no Secret can be called. */
const Sources = z
  .array(z.unknown())
  .nullish()
  .transform((all) => (all ?? []).flatMap((each) => Source.safeParse(each).data ?? []));

const Digest = z.string().regex(/^[a-z0-9]{1,16}:[0-9a-f]{1,128}$/);

const Manifest = z.object({
  metadata: z.object({
    namespace: Namespace,
    name: ResourceName,
    uid: z.string(),
    resourceVersion: z.string(),
    generation: z.number().default(0),
    annotations: z.record(z.string(), z.string()).nullish(),
  }),
  spec: z.object({
    suspend: z.boolean().nullish(),
    interval: z.string().max(40).catch(''),
    postBuild: z.object({ substituteFrom: Sources }).nullish(),
    valuesFrom: Sources,
  }),
  status: z
    .object({
      conditions: Conditions,
      lastHandledReconcileAt: boundedText().optional(),
      lastAttemptedConfigDigest: Digest.optional().catch(undefined),
      history: listOf(z.object({ lastDeployed: z.iso.datetime().optional() })).catch([]),
    })
    .nullish(),
});

type Manifest = z.infer<typeof Manifest>;

/** Throws a ZodError for anything else. */
export function readFluxConsumer(kind: ReconciledKind, object: unknown): FluxConsumer {
  const manifest = Manifest.parse(object);
  const { annotations, ...identity } = manifest.metadata;
  const mark = bounded(annotations?.[ownAnnotations.reconcile] ?? '') || undefined;
  return {
    ...identity,
    secrets: kind === 'Kustomization' ? substituteFromSecrets(manifest) : valuesFromSecrets(manifest),
    mark,
    progress: progressOf(kind, manifest, mark),
  };
}

function substituteFromSecrets({ spec: { postBuild } }: Manifest): FluxConsumer['secrets'] {
  return new Map(postBuild?.substituteFrom.slice(0, maxSources).map(({ name }) => [name, []]));
}

function valuesFromSecrets({ spec }: Manifest): FluxConsumer['secrets'] {
  const bySecret = Map.groupBy(spec.valuesFrom.slice(0, maxSources), ({ name }) => name);
  return new Map([...bySecret].map(([name, all]) => [name, all.map(({ valuesKey }) => valuesKey)]));
}

const noStatus: NonNullable<Manifest['status']> = { conditions: [], history: [] };

function progressOf(
  kind: ReconciledKind,
  { metadata, spec, status }: Manifest,
  mark: string | undefined,
): FluxProgress {
  const { conditions, lastHandledReconcileAt, lastAttemptedConfigDigest, history } = status ?? noStatus;
  const ready = safeReadyCondition(
    kind === 'Kustomization' ? 'kustomization' : 'helmrelease',
    metadata,
    conditions,
  );
  // After a failure it is said to be at work, too: until the next try.
  const isReconciling =
    ready.status === 'True' &&
    conditions.some((each) => each.type === 'Reconciling' && each.status === 'True');
  // A Kustomization becomes Ready anew each time; a HelmRelease stays Ready until its next upgrade.
  const succeededAt = kind === 'Kustomization' ? ready.since : history[0]?.lastDeployed;
  return {
    suspended: spec.suspend === true,
    isAnswered: mark !== undefined && lastHandledReconcileAt === mark,
    values: lastAttemptedConfigDigest,
    ready: isReconciling ? { ...ready, status: 'Unknown' } : ready,
    succeededAt: ready.status === 'True' ? succeededAt : undefined,
    interval: parseDuration(spec.interval) > 0 ? shortDuration(spec.interval) : undefined,
  };
}

/**
 * The outcome once Flux has taken a Secret's new values; undefined until then. A Kustomization is asked to, and its answer
 * proves it. A HelmRelease can't be asked, since the bot may only read it: that it has other values than before proves it.
 */
export function evaluateReconciliation(
  { workload, values }: Pick<RolloutBaseline, 'workload' | 'values'>,
  progress: FluxProgress,
): RolloutOutcome | undefined {
  const { suspended, isAnswered, ready } = progress;
  // Suspended, it answers with Ready=True, and applies nothing.
  if (suspended) return { state: 'failed', reason: 'it is suspended', message: suspendedMessage };
  const hasNewValues = workload.kind === 'Kustomization' ? isAnswered : progress.values !== values;
  if (!hasNewValues || ready.status === 'Unknown' || ready.reason === waitingReason) return undefined;
  if (ready.status === 'True') return { state: 'ready', replicas: 0 };
  return { state: 'failed', reason: 'Flux could not apply it', message: ready.message.replaceAll('`', '') };
}

export const suspendedMessage = 'Flux applies nothing until somebody resumes it';

const waitingReason = 'DependencyNotReady';

/** What is said if that took too long. */
export function lateReconciliation(progress: FluxProgress | undefined): RolloutOutcome {
  const message =
    progress?.ready.reason === waitingReason
      ? 'Flux waits until what it depends on is ready'
      : `Flux has not reconciled it with the new value yet`;
  return { state: 'late', ready: 0, wanted: 0, message };
}
