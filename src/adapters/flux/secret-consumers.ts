/** Follows the Flux objects that substitute values from Secrets. */

import { z } from 'zod';
import { Namespace, type ObjectName, type PlainObjectName, ResourceName } from '../../core/names/names.ts';
import type { ReadyCondition } from '../../core/ports/secret-sync.ts';
import type {
  ReconciledKind,
  RolloutBaseline,
  RolloutOutcome,
  SecretReference,
} from '../../core/ports/workloads.ts';
import { parseDuration, shortDuration } from '../../core/time.ts';
import { ownAnnotations } from '../clients/kubernetes/api.ts';
import { boundedText, Conditions, listOf, truncateText } from '../clients/kubernetes/fields.ts';
import { safeReadyCondition } from './explain-failure.ts';

/*
 * A Kustomization substitutes values through spec.postBuild.substituteFrom, and a HelmRelease through
 * spec.valuesFrom. No pod spec shows such a use, and changing the Secret doesn't by itself make either of them
 * reconcile.
 */

type FluxReference = SecretReference & { readonly secret: string };

/** The cached part of a Kustomization or HelmRelease. */
export interface FluxConsumer extends PlainObjectName {
  readonly uid: string;
  readonly resourceVersion: string;
  readonly generation: number;
  /** Its references to the Secrets in its namespace. */
  readonly references: readonly FluxReference[];
  /** The Secrets that a Kustomization applies, and probably fills by substitution. */
  readonly substitutedSecrets: readonly ObjectName[];
  /** The name of a HelmRelease's chart, or of the object that supplies it. */
  readonly chart: string;
  /** Set if a URL or a reference names the chart. It is empty until the release's status has the name. */
  readonly likelyChart?: string | undefined;
  /** The Secret keys that each set one Helm value. */
  readonly helmValues: readonly {
    readonly secret: string;
    readonly key: string;
    readonly targetPath: string;
  }[];
  /** The value of the annotation that requests a reconcile, no matter who set it. */
  readonly mark?: string;
  readonly progress: FluxProgress;
}

/** The state of Flux's work on an object. */
export interface FluxProgress {
  readonly suspended: boolean;
  /** Whether Flux has handled the last request, with a reconcile that started after it. */
  readonly isHandled: boolean;
  /** The digest of the values that a HelmRelease was last installed with, successfully or not. */
  readonly values?: string;
  /**
   * The Ready condition, with the status Unknown while Flux is reconciling. The message is in the bot's own words,
   * because Flux's message can quote a Secret.
   */
  readonly ready: ReadyCondition;
  /** When the last successful reconcile happened, ISO 8601. */
  readonly succeededAt?: string;
  /** How often Flux reconciles automatically, such as `1h`. */
  readonly interval?: string;
}

/**
 * More sources than any realistic object has. Threat: an object with tens of thousands of names, cached in every bot
 * pod.
 */
const maxSources = 100;

const Source = z.object({
  kind: z.literal('Secret'),
  name: ResourceName,
  valuesKey: z.string().max(253).default('values.yaml'),
  targetPath: z.string().max(250).optional().catch(undefined),
  literal: z.boolean().catch(false),
});

/** Skips ConfigMaps, and names that aren't valid for a Secret. Cutting a long list would hide a use, so it is rejected. */
const Sources = z
  .array(z.unknown())
  .nullish()
  .transform((all) => (all ?? []).flatMap((each) => Source.safeParse(each).data ?? []))
  .refine(({ length }) => length <= maxSources);

const Chart = z
  .object({
    spec: z.object({
      chart: z.object({ spec: z.object({ chart: boundedText() }) }).nullish(),
      chartRef: z.object({ name: boundedText() }).nullish(),
    }),
  })
  .transform(({ spec }) => spec.chart?.spec.chart ?? spec.chartRef?.name);

const ChartSource = z
  .object({
    spec: z.object({
      chart: z
        .object({ spec: z.object({ url: z.string().max(2048) }) })
        .optional()
        .catch(undefined),
      chartRef: z.object({}).nullish(),
    }),
    status: z
      .object({ history: listOf(z.object({ chartName: boundedText() })) })
      .optional()
      .catch(undefined),
  })
  .transform(({ spec: { chart, chartRef }, status }) => {
    const inUrl = chart?.spec.url
      .split('/')
      .findLast(Boolean)
      ?.replace(/[:@].*/, '');
    return chart || chartRef ? (status?.history[0]?.chartName ?? truncateText(inUrl ?? '')) : undefined;
  });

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

/** Throws a ZodError if the object can't be parsed. */
export function readFluxConsumer(kind: ReconciledKind, object: unknown): FluxConsumer {
  const manifest = Manifest.parse(object);
  const { annotations, ...identity } = manifest.metadata;
  const mark = truncateText(annotations?.[ownAnnotations.reconcile] ?? '') || undefined;
  return {
    ...identity,
    references: kind === 'Kustomization' ? substituteFromSecrets(manifest) : valuesFromSecrets(manifest),
    substitutedSecrets: manifest.spec.postBuild?.substituteFrom.length ? plaintextSecretsOf(object) : [],
    chart: Chart.safeParse(object).data ?? '',
    likelyChart: ChartSource.safeParse(object).data,
    helmValues: manifest.spec.valuesFrom.flatMap(({ name, valuesKey, targetPath }) =>
      targetPath ? { secret: name, key: valuesKey, targetPath } : [],
    ),
    mark,
    progress: progressOf(kind, manifest, mark),
  };
}

const Inventory = z.object({
  spec: z.object({ decryption: z.unknown().optional() }),
  status: z.object({ inventory: z.object({ entries: listOf(z.object({ id: z.string() })) }) }),
});

const SecretName = z.object({ namespace: Namespace, name: ResourceName });

/**
 * Lists the Secrets that a Kustomization applies without decryption. With decryption, they are nearly always SOPS files
 * that have their own values.
 */
function plaintextSecretsOf(object: unknown): readonly ObjectName[] {
  const parsed = Inventory.safeParse(object).data;
  if (parsed === undefined || parsed.spec.decryption != null) return [];
  return parsed.status.inventory.entries
    .filter(({ id }) => id.endsWith('__Secret'))
    .slice(0, maxSources)
    .flatMap(({ id }) => {
      const [namespace, name] = id.split('_');
      return SecretName.safeParse({ namespace, name }).data ?? [];
    });
}

function substituteFromSecrets({ spec: { postBuild } }: Manifest): readonly FluxReference[] {
  const names = new Set(postBuild?.substituteFrom.map(({ name }) => name));
  return [...names].map((secret) => ({ secret, use: 'substituteFrom' }));
}

function valuesFromSecrets({ spec }: Manifest): readonly FluxReference[] {
  return spec.valuesFrom.map(({ name, valuesKey, targetPath, literal }) => ({
    secret: name,
    use: 'valuesFrom',
    keys: [valuesKey],
    ...(targetPath && !literal && { isParsed: true }),
  }));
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
  // Use the Reconciling condition only while Ready is True. Flux also sets it between a failure and its retry, where
  // it would hide the failure.
  const isReconciling =
    ready.status === 'True' &&
    conditions.some((each) => each.type === 'Reconciling' && each.status === 'True');
  // A Kustomization's Ready condition gets a new timestamp on every reconcile. A HelmRelease stays Ready until its
  // next upgrade.
  const succeededAt = kind === 'Kustomization' ? ready.since : history[0]?.lastDeployed;
  return {
    suspended: spec.suspend === true,
    isHandled: mark !== undefined && lastHandledReconcileAt === mark,
    values: lastAttemptedConfigDigest,
    ready: isReconciling ? { ...ready, status: 'Unknown' } : ready,
    succeededAt: ready.status === 'True' ? succeededAt : undefined,
    interval: parseDuration(spec.interval) > 0 ? shortDuration(spec.interval) : undefined,
  };
}

/**
 * Returns the outcome once Flux has applied a Secret's new values, and undefined until then. A Kustomization is
 * verified by its response to the bot's reconcile request. The bot has read-only access to HelmReleases, so a
 * HelmRelease is verified by a change in its values digest.
 */
export function evaluateReconciliation(
  { workload, values }: Pick<RolloutBaseline, 'workload' | 'values'>,
  progress: FluxProgress,
): RolloutOutcome | undefined {
  const { suspended, isHandled, ready } = progress;
  // A suspended object acknowledges the request with Ready=True, but applies nothing.
  if (suspended) return { state: 'failed', reason: { code: 'suspended' } };
  const hasNewValues = workload.kind === 'Kustomization' ? isHandled : progress.values !== values;
  if (!hasNewValues || ready.status === 'Unknown' || ready.reason === waitingReason) return undefined;
  if (ready.status === 'True') return { state: 'ready', replicas: 0 };
  return failedReconciliation(ready);
}

function failedReconciliation({ message }: ReadyCondition): RolloutOutcome {
  return { state: 'failed', reason: { code: 'reconcile-failed', message: message.replaceAll('`', '') } };
}

const waitingReason = 'DependencyNotReady';

/** Why a HelmRelease isn't Ready after Helm has failed, with or without a remediation. */
const failedReleaseReasons: readonly string[] = [
  'InstallFailed',
  'UpgradeFailed',
  'TestFailed',
  'RollbackSucceeded',
  'RollbackFailed',
  'UninstallSucceeded',
  'UninstallFailed',
];

/** The outcome if Flux didn't finish in time. */
export function lateReconciliation(progress: FluxProgress | undefined): RolloutOutcome {
  const waiting = progress?.ready.reason === waitingReason ? 'dependencies-not-ready' : 'not-reconciled-yet';
  const code = hasValuesError(progress) ? 'values-error' : waiting;
  // helm-controller doesn't try the same values again once its retries are used up, so more waiting wouldn't help.
  if (progress !== undefined && failedReleaseReasons.includes(progress.ready.reason))
    return failedReconciliation(progress.ready);
  return { state: 'late', ready: 0, wanted: 0, progress: { code } };
}

/**
 * Whether helm-controller can't build the release's values. It then keeps the digest of the earlier ones, so nothing
 * shows whether the error is about the new value. That is why it doesn't end a wait.
 */
export function hasValuesError(progress: FluxProgress | undefined): boolean {
  return progress?.ready.reason === 'ValuesError';
}

/** Says why Flux failed after it had begun to apply the object, so that its workloads may have either value. */
export function applyFailureOf({ ready }: FluxProgress): string | undefined {
  const hasFailed = [...failedReleaseReasons, 'HealthCheckFailed'].includes(ready.reason);
  return hasFailed ? ready.message.replaceAll('`', '') : undefined;
}
