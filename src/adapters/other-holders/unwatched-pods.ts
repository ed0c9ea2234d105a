/** Finds the running pods that keep a value, and that no watched workload accounts for. */

import { z } from 'zod';
import { type QualifiedNamespace, ResourceName } from '../../core/names/names.ts';
import type { SecretLocation, ValueLocations } from '../../core/ports/other-holders.ts';
import { startedAfter } from '../../core/ports/pods.ts';
import { isFixedAtStart, readsAnyKey, type WorkloadKind } from '../../core/ports/workloads.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import { oneLine } from '../../core/sanitize.ts';
import { listOf, StringMap } from '../clients/kubernetes/fields.ts';
import { parseManifest } from '../clients/kubernetes/parse-manifest.ts';
import { ownerOfReplicaSet, rolloutHashLabel } from '../workloads/pod.ts';
import { PodSpec, secretReferencesOf } from '../workloads/pod-spec.ts';
import { agentReadsOf } from '../workloads/vault-agent.ts';
import type { WorkloadSummary } from '../workloads/workload.ts';
import type { HoldersContext } from './context.ts';
import { explainAgent } from './direct-readers.ts';
import type { HolderSource } from './list-holders.ts';

const Owner = z.object({
  apiVersion: z.string(),
  kind: z.string(),
  name: z.string(),
  controller: z.boolean().default(false),
});

type Owner = z.infer<typeof Owner>;

const Pod = z
  .object({
    metadata: z.object({
      creationTimestamp: z.string().nullish(),
      deletionTimestamp: z.string().nullish(),
      labels: StringMap,
      annotations: StringMap,
      ownerReferences: listOf(Owner),
    }),
  })
  .optional()
  .catch(undefined);

interface PodFacts {
  readonly createdAt: number;
  readonly isEnding: boolean;
  readonly isRollout: boolean;
  readonly owner: Owner | undefined;
  readonly agent: WorkloadSummary['agent'];
  /** As JSON. Searching the text is much faster than parsing the spec of every pod in the namespace. */
  readonly spec: string;
}

interface PodSummary {
  readonly metadata: { readonly namespace: unknown; readonly name: unknown };
  /** Undefined if the pod can't be parsed. */
  readonly facts: PodFacts | undefined;
}

function summarisePod(object: unknown): PodSummary {
  const raw = Object(object) as {
    readonly metadata?: PodSummary['metadata'] | null;
    readonly spec?: unknown;
  };
  const parsed = parseManifest(Pod, object)?.metadata;
  return {
    metadata: { namespace: raw.metadata?.namespace, name: raw.metadata?.name },
    facts: parsed && {
      createdAt: Date.parse(parsed.creationTimestamp ?? ''),
      isEnding: parsed.deletionTimestamp != null,
      isRollout: parsed.labels?.[rolloutHashLabel] !== undefined,
      owner: parsed.ownerReferences.find(({ controller }) => controller),
      agent: agentReadsOf(parsed.annotations),
      spec: JSON.stringify(raw.spec ?? {}),
    },
  };
}

/** Describes how to search a namespace for such pods. */
export function podSource(
  context: HoldersContext,
  namespace: QualifiedNamespace,
  locations: ValueLocations,
): HolderSource<PodSummary> {
  const secrets = locations.secrets.filter((each) => each.namespace === namespace);
  const includesEndingPods = secrets.some((each) => each.includesEndingPods);
  const names = secrets.map(({ name }) => `"${name}"`);
  const unreported = (owner: WorkloadSummary): readonly SecretLocation[] =>
    includesEndingPods && (owner.workload.kind === 'CronJob' || owner.replicas === 0)
      ? secrets
      : missingFromTemplate(owner, secrets);

  function explain(pod: PodFacts, rollout: WorkloadSummary | undefined): Reason | undefined {
    const { createdAt, agent } = pod;
    const unwatched = secrets.filter(({ name }) => !isCoveredBy(rollout, name, createdAt));
    const use = explainUse(pod, unwatched);
    if (use?.code === 'unwatched-pods' || rollout?.agent !== undefined) return use;
    return explainAgent(context, { namespace, agent }, locations) ?? use;
  }
  return {
    kind: 'Pod',
    namespace,
    fieldSelector: 'status.phase!=Succeeded,status.phase!=Failed',
    summarise: summarisePod,
    inspect({ facts: pod }) {
      if (pod === undefined) return { reason: { code: 'resource-unparsable' } };
      const { owner, isRollout } = pod;
      if (pod.isEnding && !includesEndingPods) return undefined;
      if (pod.agent === undefined && !names.some((name) => pod.spec.includes(name))) return undefined;
      // Don't match a Rollout's pod to a Deployment by name, because an Argo Rollout often has the same name as the
      // Deployment from which it takes its pod template.
      const workload = isRollout ? undefined : watchedOwnerOf(context, namespace, owner);
      const rollout = isRollout ? rolloutOf(context, namespace, owner) : undefined;
      const reason = workload ? explainUse(pod, unreported(workload)) : explain(pod, rollout);
      return reason && holderOf(reason, owner);
    },
  };
}

function holderOf(reason: Reason, owner: Owner | undefined): ReturnType<HolderSource['inspect']> {
  if (owner === undefined) return { reason };
  const isJob = owner.kind === 'Job' && reason.code === 'unwatched-pods';
  return {
    reason: isJob ? { ...reason, isJob } : reason,
    kind: oneLine(owner.kind, 63),
    name: oneLine(owner.name, 253),
  };
}

function explainUse({ spec, createdAt }: PodFacts, secrets: readonly SecretLocation[]): Reason | undefined {
  const changed = secrets.filter(
    ({ currentSince = Number.POSITIVE_INFINITY }) => startedAfter(createdAt, currentSince) !== 'yes',
  );
  if (!changed.some(({ name }) => spec.includes(`"${name}"`))) return undefined;
  // `PodSpec` leaves out the literal values of environment variables.
  const references = secretReferencesOf(PodSpec.parse(JSON.parse(spec))).filter((each) =>
    changed.some(({ name, keys }) => each.secret === name && readsAnyKey(each, keys)),
  );
  if (references.some(isFixedAtStart)) return { code: 'unwatched-pods' };
  const isMounted = references.some(({ use, isUnmounted }) => use === 'volume' && !isUnmounted);
  return isMounted ? { code: 'unwatched-mount' } : undefined;
}

/** A pod can use more Secrets than its workload's template: a webhook may inject them, or the template may be newer. */
function missingFromTemplate(
  { references, reloader }: WorkloadSummary,
  secrets: readonly SecretLocation[],
): readonly SecretLocation[] {
  return secrets.filter(
    ({ name }) => !references.some(({ secret }) => secret === name) && !reloader?.listed.includes(name),
  );
}

function rolloutOf(
  { workloads }: HoldersContext,
  namespace: QualifiedNamespace,
  owner: Owner | undefined,
): WorkloadSummary | undefined {
  const name = ResourceName.safeParse(ownerOfReplicaSet(owner?.name ?? '')).data;
  return name && workloads.summary({ kind: 'Rollout', namespace, name });
}

/**
 * Whether the bot already reports this pod's use of the Secret through its Argo Rollout, so that the pod needn't be
 * listed separately. That isn't so if only the pod's earlier template uses the Secret, or if the pod survived a
 * restart that the Rollout's status reports as finished.
 */
function isCoveredBy(rollout: WorkloadSummary | undefined, secret: string, podCreatedAt: number): boolean {
  if (rollout?.argo === undefined) return false;
  const { isRestartHandled, restartAt = 0 } = rollout.argo;
  const hasSurvived = isRestartHandled && podCreatedAt < restartAt;
  return !hasSurvived && rollout.references.some((each) => each.secret === secret);
}

/** The watched kinds, by the kind that owns their pods. A ReplicaSet or Job is named after its owner, plus a suffix. */
const watchedOwners = new Map<string, { readonly kind: WorkloadKind; readonly suffix?: RegExp }>([
  ['apps/v1 ReplicaSet', { kind: 'Deployment', suffix: /-[^-]+$/ }],
  ['apps/v1 StatefulSet', { kind: 'StatefulSet' }],
  ['apps/v1 DaemonSet', { kind: 'DaemonSet' }],
  ['batch/v1 Job', { kind: 'CronJob', suffix: /-\d+$/ }],
]);

function watchedOwnerOf(
  { workloads }: HoldersContext,
  namespace: QualifiedNamespace,
  owner: Owner | undefined,
): WorkloadSummary | undefined {
  if (owner === undefined) return undefined;
  const watched = watchedOwners.get(`${owner.apiVersion} ${owner.kind}`);
  if (watched === undefined || watched.suffix?.test(owner.name) === false) return undefined;
  const name = ResourceName.safeParse(owner.name.replace(watched.suffix ?? '', '')).data;
  return name && workloads.summary({ kind: watched.kind, namespace, name });
}
