/** Parses a workload into the summary that is cached. */

import { z } from 'zod';
import { Namespace, type ObjectName, ResourceName } from '../../core/names/names.ts';
import {
  isReconciled,
  type ReconciledKind,
  type RequiredSecret,
  type SubPath,
  type WorkloadKind,
  type WorkloadName,
} from '../../core/ports/workloads.ts';
import { allServerVariables } from '../../core/products/database-variables.ts';
import { identifyKey, type KeyIdentity } from '../../core/products/identify.ts';
import { looksLikeEncryptionKey } from '../../core/products/refused-names.ts';
import type { CreationRefusal } from '../../core/reasons/pods.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import { oneLine } from '../../core/sanitize.ts';
import { restartAnnotation } from '../clients/kubernetes/api.ts';
import { boundedText, intern, listOf, StringMap, truncateText } from '../clients/kubernetes/fields.ts';
import { parseManifest } from '../clients/kubernetes/parse-manifest.ts';
import { type FluxConsumer, type FluxProgress, readFluxConsumer } from '../flux/secret-consumers.ts';
import { resetsRestartAnnotation } from './applied-template.ts';
import { type ArgoRollout, argoRevision, readArgoRollout } from './argo-rollouts/rollout.ts';
import { creationRefusalOf } from './creation-refusal.ts';
import { type Environment, environmentsOf } from './overrides.ts';
import { isInitialPasswordValue, type OwnPassword, ownPasswordsOf } from './own-passwords.ts';
import {
  floatingImageOf,
  type NamedReference,
  PodSpec,
  requiredSecretsOf,
  secretReferencesOf,
  subPathsOf,
} from './pod-spec.ts';
import { type ProgramFacts, programFactsOf } from './programs.ts';
import { isPausedByReloader, type ReloaderSettings, reloaderSettings } from './reloader.ts';
import { type SecretKey, type SecretVariable, secretVariablesOf } from './variables.ts';
import { type AgentReads, agentReadsOf } from './vault-agent.ts';
import { isVaultServer } from './vault-server.ts';

/** The cached part of a workload. */
export interface WorkloadSummary extends ProgramFacts {
  readonly workload: WorkloadName;
  readonly uid: string;
  readonly resourceVersion: string;
  readonly createdAt?: number | undefined;
  readonly references: readonly NamedReference[];
  /** Absent for a Flux object. */
  readonly requires?: readonly RequiredSecret[] | undefined;
  readonly subPaths?: readonly SubPath[] | undefined;
  readonly isSuspended?: true;
  /** A label selector that matches at least all of its pods. */
  readonly selector?: string | undefined;
  /** The ServiceAccount whose image pull Secrets its pods get. Absent if the pods name their own. */
  readonly imagePullAccount?: string;
  readonly reloader?: ReloaderSettings;
  /** Why neither Reloader nor the bot restarts the workload. */
  readonly notRestartedReason?: Reason;
  readonly replicas: number;
  readonly mark?: string;
  readonly setsPassword?: true;
  readonly isRestartReset?: true;
  readonly controller?: string;
  /** Set if a Flagger Canary owns the workload. */
  readonly isFlaggerPrimary?: true;
  /** Present if the Vault Agent Injector reads secrets for its pods. */
  readonly agent?: AgentReads;
  readonly images?: readonly string[];
  readonly floatingImage?: string;
  /** The Secret keys from which it reads its own password, if it is a database server. */
  readonly ownPasswords?: readonly OwnPassword[];
  /** The Secret keys that it reads into a variable whose name suggests an encryption key. */
  readonly encryptionKeys?: readonly SecretKey[];
  readonly knownVariables?: readonly SecretVariable[];
  readonly environments?: readonly Environment[];
  readonly isVaultServer?: true;
  readonly rollout: RolloutStatus;
  readonly argo?: ArgoRollout;
  /** Present only for a Flux object, which has no pods. */
  readonly flux?: FluxProgress;
  readonly substitutedSecrets?: readonly ObjectName[];
}

/** The numbers that show the progress of a rollout. Those of a DaemonSet are mapped to the same names. */
export interface RolloutStatus {
  readonly generation: number;
  readonly observedGeneration: number;
  /** Changes whenever the controller starts to roll out another pod template. Absent until it has reported one. */
  readonly revision?: string | undefined;
  readonly desired: number;
  readonly total: number;
  readonly updated: number;
  readonly ready: number;
  readonly available: number;
  /** A StatefulSet's revisions differ until its last pod has been replaced. */
  readonly revisionsDiffer: boolean;
  /** Set while a Deployment is paused. */
  readonly pause?: { readonly isByReloader: boolean };
  readonly creationRefusal?: CreationRefusal;
  readonly conditions: readonly { readonly type: string; readonly status: string; readonly reason: string }[];
}

const Count = z.number().int().default(0);

const Template = z
  .object({
    metadata: z.object({ annotations: StringMap }).prefault({}),
    spec: PodSpec.prefault({}),
  })
  .prefault({});

const Manifest = z.object({
  metadata: z.object({
    name: ResourceName,
    namespace: Namespace,
    uid: z.string(),
    resourceVersion: z.string(),
    generation: Count,
    creationTimestamp: z.iso.datetime().optional().catch(undefined),
    annotations: StringMap,
    ownerReferences: listOf(
      z.object({
        apiVersion: z.string().default(''),
        kind: z.string().default(''),
        name: z.string().default(''),
        controller: z.boolean().nullish(),
      }),
    ),
  }),
  spec: z.object({
    replicas: z.number().int().default(1),
    selector: z.object({ matchLabels: StringMap }).nullish(),
    strategy: z.object({ type: z.string().optional() }).nullish(),
    paused: z.boolean().default(false),
    suspend: z.boolean().nullish(),
    template: Template,
    jobTemplate: z.object({ spec: z.object({ template: Template }).prefault({}) }).prefault({}),
    updateStrategy: z
      .object({
        type: z.string().default('RollingUpdate'),
        rollingUpdate: z.object({ partition: Count }).prefault({}),
      })
      .prefault({}),
  }),
  status: z
    .object({
      // In an Argo Rollout this is a string, which `readArgoRollout` parses.
      observedGeneration: Count.catch(0),
      replicas: Count,
      active: listOf(z.unknown()),
      updatedReplicas: Count,
      readyReplicas: Count,
      availableReplicas: Count,
      desiredNumberScheduled: Count,
      currentNumberScheduled: Count,
      updatedNumberScheduled: Count,
      numberReady: Count,
      numberAvailable: Count,
      currentRevision: boundedText().optional(),
      updateRevision: boundedText().optional(),
      conditions: listOf(
        z.object({
          type: boundedText(),
          status: boundedText(),
          reason: boundedText().default(''),
          message: z.string().catch(''),
        }),
      ),
    })
    .prefault({}),
});

type Manifest = z.infer<typeof Manifest>;

/** Throws a ZodError for anything but a workload. */
export function readWorkload(kind: WorkloadKind, object: unknown): WorkloadSummary {
  if (kind === 'Rollout') return summariseArgoRollout(object);
  return isReconciled(kind) ? summariseFluxConsumer(kind, object) : summarisePods(kind, object);
}

function createdAtOf({ creationTimestamp = '' }: Manifest['metadata']): number | undefined {
  return Date.parse(creationTimestamp) || undefined;
}

function summarisePods(kind: WorkloadKind, object: unknown): WorkloadSummary {
  const manifest = parseManifest(Manifest, object);
  const { metadata, spec } = manifest;
  const template = kind === 'CronJob' ? spec.jobTemplate.spec.template : spec.template;
  const pod = template.spec;
  const rollout = rolloutStatus(kind, manifest);
  const notRestartedReason: Reason | undefined =
    kind === 'CronJob'
      ? { code: 'reads-on-next-run' }
      : findNotRestartedReason(kind, manifest, rollout.desired);
  const reloader = reloaderSettings(metadata.annotations, template.metadata.annotations);
  const mark = truncateText(template.metadata.annotations?.[restartAnnotation] ?? '') || undefined;
  return {
    workload: { kind, namespace: metadata.namespace, name: metadata.name },
    uid: metadata.uid,
    resourceVersion: metadata.resourceVersion,
    references: secretReferencesOf(pod),
    ...needsOf(pod, spec),
    selector: selectorOf(manifest),
    ...(pod.imagePullSecrets.length > 0 ? {} : { imagePullAccount: pod.serviceAccountName || 'default' }),
    reloader,
    notRestartedReason,
    createdAt: createdAtOf(metadata),
    replicas: rollout.desired,
    mark,
    ...traitsOf(metadata, template),
    ...(isRestartReset(kind, manifest) && { isRestartReset: true }),
    images: [...pod.containers, ...pod.initContainers].map(({ image }) => intern(image)),
    ...floatingImageOf(pod),
    ...ownPasswordsOf(kind, pod),
    ...programFactsOf(pod, metadata.annotations),
    ...renamedKeysOf(pod),
    ...environmentsOf(pod),
    ...(isVaultServer(kind, pod) && { isVaultServer: true }),
    rollout,
  };
}

function needsOf(
  pod: PodSpec,
  { suspend }: Manifest['spec'],
): Pick<WorkloadSummary, 'requires' | 'subPaths' | 'isSuspended'> {
  const subPaths = subPathsOf(pod);
  return {
    requires: requiredSecretsOf(pod),
    ...(subPaths.length > 0 && { subPaths }),
    ...(suspend && { isSuspended: true }),
  };
}

/** The variables whose names say something that the names of their keys don't. */
function renamedKeysOf(pod: PodSpec): Pick<WorkloadSummary, 'encryptionKeys' | 'knownVariables'> {
  const where = (test: (name: string, image: string) => boolean): readonly SecretVariable[] =>
    [...pod.containers, ...pod.initContainers].flatMap((container) =>
      secretVariablesOf(container, pod).filter(
        ({ name, key }) => name !== key && test(name, container.image),
      ),
    );
  const encryptionKeys = where((name, image) => looksLikeEncryptionKey(name, [image]));
  const knownVariables = where(
    (name, image) =>
      allServerVariables.has(name) || isTelling(identifyKey({ names: [name], images: [image] })),
  );
  return {
    ...(encryptionKeys.length > 0 && { encryptionKeys }),
    ...(knownVariables.length > 0 && { knownVariables }),
  };
}

function isTelling(identity: KeyIdentity | undefined): boolean {
  return identity !== undefined && identity.kind !== 'setting';
}

function isRestartReset(kind: WorkloadKind, { metadata, spec }: Manifest): boolean {
  // The other kinds and strategies stop an old pod first, so a restart that is reverted still replaces it.
  const keepsOldPods = kind === 'Deployment' && spec.strategy?.type !== 'Recreate';
  return keepsOldPods && resetsRestartAnnotation(metadata.annotations);
}

/** Leaving out labels or expressions only widens a selector, so this limits its size. */
function selectorOf({ spec }: Manifest): string | undefined {
  const labels = Object.entries(spec.selector?.matchLabels ?? {}).slice(0, 8);
  return labels.map((label) => label.join('=')).join(',') || undefined;
}

function summariseArgoRollout(object: unknown): WorkloadSummary {
  const summary = summarisePods('Rollout', object);
  const argo = readArgoRollout(object);
  const { generation, observedGeneration } = argo;
  return {
    ...summary,
    argo,
    mark: argo.requested?.mark,
    rollout: { ...summary.rollout, generation, observedGeneration, revision: argoRevision(argo) },
  };
}

function traitsOf(
  { ownerReferences }: Manifest['metadata'],
  { metadata, spec: pod }: z.infer<typeof Template>,
): Pick<WorkloadSummary, 'setsPassword' | 'isFlaggerPrimary' | 'agent' | 'controller'> {
  const owner = ownerReferences.find(({ controller }) => controller);
  const agent = agentReadsOf(metadata.annotations);
  const isFlaggerPrimary = ownerReferences.some(({ apiVersion }) => apiVersion.startsWith('flagger.app/'));
  return {
    ...(pod.initContainers.some(({ image }) => postgresInit.test(image)) && { setsPassword: true }),
    ...(isFlaggerPrimary && { isFlaggerPrimary }),
    ...(owner && { controller: oneLine(`${owner.kind} ${owner.name}`.replace(/[^\w .-]/g, ''), 120) }),
    ...(agent && { agent }),
  };
}

function summariseFluxConsumer(kind: ReconciledKind, object: unknown): WorkloadSummary {
  const consumer = readFluxConsumer(kind, object);
  const { namespace, name, uid, resourceVersion, generation, references, mark, progress } = consumer;
  return {
    workload: { kind, namespace, name },
    uid,
    resourceVersion,
    references,
    notRestartedReason: progress.suspended ? { code: 'suspended' } : undefined,
    replicas: 0,
    mark,
    rollout: { ...noPods, generation, observedGeneration: generation },
    flux: progress,
    ...(consumer.substitutedSecrets.length > 0 && { substitutedSecrets: consumer.substitutedSecrets }),
    ...protectedHelmValues(consumer),
  };
}

/** The chart copies these values into Secrets of its own, so no pod spec leads back to the ExternalSecret. */
function protectedHelmValues({
  chart,
  likelyChart,
  helmValues,
}: FluxConsumer): Pick<WorkloadSummary, 'ownPasswords' | 'encryptionKeys'> {
  const ownPasswords = helmValues.flatMap(({ secret, key, targetPath }): readonly OwnPassword[] => {
    if (isInitialPasswordValue(chart, targetPath)) return [{ secret, key, taken: 'once' }];
    // A chart whose name is still unknown may be a database's.
    const isLikely =
      likelyChart !== undefined && isInitialPasswordValue(likelyChart || 'postgres', targetPath);
    return isLikely ? [{ secret, key, taken: 'once', isInferred: true }] : [];
  });
  const encryptionKeys = helmValues.filter(({ targetPath }) => looksLikeEncryptionKey(targetPath, [chart]));
  return {
    ...(ownPasswords.length > 0 && { ownPasswords }),
    ...(encryptionKeys.length > 0 && { encryptionKeys }),
  };
}

const noPods = {
  desired: 0,
  total: 0,
  updated: 0,
  ready: 0,
  available: 0,
  revisionsDiffer: false,
  conditions: [],
} as const;

/** Matches `ghcr.io/home-operations/postgres-init` and its copies, which set the app user's password on every start. */
const postgresInit = /(?:^|\/)postgres-init(?:[:@]|$)/;

const deploymentRevision = 'deployment.kubernetes.io/revision';

const daemonSetRevision = 'deprecated.daemonset.template.generation';

function rolloutStatus(kind: WorkloadKind, { metadata, spec, status }: Manifest): RolloutStatus {
  const { observedGeneration } = status;
  const conditions = status.conditions.map(({ message: _message, ...condition }) => condition);
  const annotated = metadata.annotations?.[kind === 'DaemonSet' ? daemonSetRevision : deploymentRevision];
  const revision = status.updateRevision ?? (annotated && truncateText(annotated));
  const creationRefusal = creationRefusalOf(status.conditions);
  const general = {
    generation: metadata.generation,
    observedGeneration,
    revision,
    conditions,
    ...(creationRefusal && { creationRefusal }),
  };
  if (kind === 'DaemonSet') {
    return {
      ...general,
      desired: status.desiredNumberScheduled,
      // A DaemonSet doesn't count its pods. It counts the nodes that run one, new or old.
      total: status.currentNumberScheduled,
      updated: status.updatedNumberScheduled,
      ready: status.numberReady,
      available: status.numberAvailable,
      revisionsDiffer: false,
    };
  }
  return {
    ...general,
    desired: kind === 'CronJob' ? 0 : spec.replicas,
    // Only a CronJob has active Jobs.
    total: status.replicas + status.active.length,
    updated: status.updatedReplicas,
    ready: status.readyReplicas,
    available: status.availableReplicas,
    revisionsDiffer: status.currentRevision !== status.updateRevision,
    ...(kind === 'Deployment' &&
      spec.paused && { pause: { isByReloader: isPausedByReloader(metadata.annotations) } }),
  };
}

function findNotRestartedReason(
  kind: WorkloadKind,
  { metadata, spec }: Manifest,
  desired: number,
): Reason | undefined {
  const { paused, updateStrategy } = spec;
  if (kind === 'Deployment' && paused && !isPausedByReloader(metadata.annotations)) return { code: 'paused' };
  if (kind !== 'Deployment' && updateStrategy.type === 'OnDelete') {
    return { code: 'on-delete-strategy' };
  }
  if (kind === 'StatefulSet' && updateStrategy.rollingUpdate.partition > 0) {
    return { code: 'partitioned' };
  }
  if (desired > 0) return undefined;
  return kind === 'DaemonSet' ? { code: 'not-scheduled' } : { code: 'scaled-to-zero' };
}
