/** Parses the fields that an Argo Rollout has in addition to those of a Deployment. */

import { z } from 'zod';
import { ResourceName } from '../../../core/names/names.ts';
import { restartManagerPrefix } from '../../clients/kubernetes/api.ts';
import { boundedText, listOf, StringMap } from '../../clients/kubernetes/fields.ts';
import { fixedWords } from '../../clients/kubernetes/fixed-words.ts';
import { parseManifest } from '../../clients/kubernetes/parse-manifest.ts';

export interface ArgoRollout {
  /**
   * The Rollout's generation plus that of the workload that `workloadRef` names, because a change to that workload's
   * template starts an update too.
   */
  readonly generation: number;
  readonly observedGeneration: number;
  /**
   * The Deployment that `workloadRef` names, from which the Rollout takes its pod template. Absent if `workloadRef`
   * names another kind, because the bot doesn't cache those kinds.
   */
  readonly templateFrom?: ResourceName | undefined;
  /** The time in `spec.restartAt`, in milliseconds. The controller evicts every pod that was created earlier. */
  readonly restartAt?: number | undefined;
  /** Whether the controller has finished the requested restart, or has canceled it because of an update. */
  readonly isRestartHandled: boolean;
  /**
   * Set if the bot was the last to set `restartAt`. `mark` identifies the bot's restart request, and `at` is the API
   * server's time of that change.
   */
  readonly requested?: { readonly mark: string; readonly at: number } | undefined;
  readonly phase: string;
  readonly message: string;
  readonly isAborted: boolean;
  /** The hashes of the newest pod template, and of the last one that was fully promoted. */
  readonly currentHash: string;
  readonly stableHash: string;
}

/** Argo Rollouts stores generations as strings. Anything that isn't a number counts as 0, or "not observed". */
const TextGeneration = z.coerce.number().int().catch(0);

const Time = z.iso.datetime({ offset: true }).transform(Date.parse).optional().catch(undefined);

const Manifest = z.object({
  metadata: z.object({
    generation: z.number().default(0),
    annotations: StringMap,
    managedFields: listOf(
      z.object({
        manager: boundedText().default(''),
        time: Time,
        fieldsV1: z
          .object({ 'f:spec': z.object({ 'f:restartAt': z.unknown().optional() }).optional() })
          .optional(),
      }),
    ),
  }),
  spec: z.object({
    restartAt: Time,
    workloadRef: z.object({ kind: z.string().default(''), name: z.string().default('') }).optional(),
  }),
  status: z
    .object({
      observedGeneration: TextGeneration,
      workloadObservedGeneration: TextGeneration,
      restartedAt: Time,
      phase: boundedText().default(''),
      message: boundedText().default(''),
      abort: z.boolean().default(false),
      currentPodHash: boundedText().default(''),
      stableRS: boundedText().default(''),
    })
    .prefault({ observedGeneration: 0, workloadObservedGeneration: 0 }),
});

type Manifest = z.infer<typeof Manifest>;

/** Throws a ZodError for anything but a Rollout. */
export function readArgoRollout(object: unknown): ArgoRollout {
  const manifest = parseManifest(Manifest, object);
  const { spec, status } = manifest;
  return {
    ...generationsOf(manifest),
    templateFrom:
      spec.workloadRef?.kind === 'Deployment'
        ? ResourceName.safeParse(spec.workloadRef.name).data
        : undefined,
    restartAt: spec.restartAt,
    isRestartHandled: spec.restartAt === undefined || spec.restartAt === status.restartedAt,
    requested: requestOf(manifest),
    phase: status.phase,
    message: fixedWords(status.message, statusMessages, 'an error'),
    isAborted: status.abort,
    currentHash: status.currentPodHash,
    stableHash: status.stableRS,
  };
}

function generationsOf({
  metadata,
  status,
}: Manifest): Pick<ArgoRollout, 'generation' | 'observedGeneration'> {
  const ofTemplate = TextGeneration.parse(metadata.annotations?.['rollout.argoproj.io/workload-generation']);
  return {
    generation: metadata.generation + ofTemplate,
    observedGeneration: status.observedGeneration + Math.min(ofTemplate, status.workloadObservedGeneration),
  };
}

/**
 * Finds the bot's last restart request in `managedFields`. The bot puts the request's ID (`mark`) into the field
 * manager name with which it sets `restartAt`. If someone else changes the field, the API server makes them its
 * owner, so an outdated request is never returned.
 */
function requestOf({ metadata }: Manifest): ArgoRollout['requested'] {
  const owner = metadata.managedFields.find(
    ({ manager, fieldsV1 }) =>
      manager.startsWith(restartManagerPrefix) && fieldsV1?.['f:spec']?.['f:restartAt'] !== undefined,
  );
  if (owner?.time === undefined) return undefined;
  return { mark: owner.manager.slice(restartManagerPrefix.length), at: owner.time };
}

/** Returns a string that changes when the Rollout gets another pod template, and when a restart is requested. */
export function argoRevision({ currentHash, stableHash, restartAt }: ArgoRollout): string {
  return [currentHash, stableHash, restartAt ?? 0].join('/');
}

export function parseArgoRevision(revision: string): {
  readonly hashes: readonly string[];
  readonly restartAt: number;
} {
  const parts = revision.split('/');
  return { hashes: parts.slice(0, -1), restartAt: Number(parts.at(-1)) };
}

/** The reasons that start a Rollout's message. The rest can quote its pod template, or the response to an analysis. */
const statusMessages = ['InvalidSpec', 'RolloutAborted', 'ProgressDeadlineExceeded'];
