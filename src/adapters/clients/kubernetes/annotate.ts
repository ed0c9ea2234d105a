/** Sets one of the bot's annotations exactly once, even if the call is repeated. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import { say, suggest } from '../../../core/cards/message.ts';
import { type ChatelaineError, errorBeforeChange, isKnownError } from '../../../core/errors.ts';
import { type Annotation, type KubernetesApi, ownAnnotations, restartAnnotation } from './api.ts';
import { unexpectedResponse } from './errors.ts';
import { StringMap } from './fields.ts';

/** An object's cached state, which is enough to attempt the annotation without reading the object first. */
export interface KnownState {
  readonly resourceVersion: string;
  readonly mark?: string;
}

/** An annotated object with its complete metadata, which is needed to verify a sync. */
const Annotated = z.object({
  metadata: z.object({
    uid: z.string(),
    resourceVersion: z.string(),
    generation: z.number().optional(),
    annotations: StringMap,
    labels: StringMap,
  }),
  spec: z
    .object({ template: z.object({ metadata: z.object({ annotations: StringMap }).optional() }).optional() })
    .optional(),
  status: z.object({ syncedResourceVersion: z.string().optional() }).optional(),
});

export type Annotated = z.infer<typeof Annotated>;

const maxAttempts = 3;

/**
 * Sets an annotation to `mark`, the value that identifies this request. Does nothing if the annotation already has
 * that value, so it is safe to repeat.
 *
 * Threat: a bot pod wakes from a long pause and overwrites the annotation of the pod that took over. Every attempt
 * therefore sends the resourceVersion that it read (optimistic concurrency). Throws kubernetes-conflict if someone
 * else has changed the annotation between two attempts.
 */
export async function annotateOnce(
  api: KubernetesApi,
  change: CheckedAnnotation,
  known: KnownState | undefined,
  call: Call,
): Promise<Annotated> {
  let state = known;
  let previous: KnownState | undefined;
  for (let attempt = 1; ; attempt += 1) {
    if (state === undefined || state.mark === change.mark) {
      const object = await readChecked(api, change, call);
      state = stateOf(change, object);
      if (state.mark === change.mark) return object;
    }
    if (previous !== undefined && previous.mark !== state.mark) throw annotatedByOtherError(change);
    previous = state;
    try {
      const { resourceVersion } = state;
      return parse(change, await api.annotate({ ...change, resourceVersion }, call));
    } catch (error) {
      if (!isKnownError(error, 'kubernetes-conflict') || attempt > maxAttempts) throw error;
      state = undefined;
    }
  }
}

interface CheckedAnnotation extends Omit<Annotation, 'resourceVersion'> {
  /** Called with each version of the object that is read before annotating. Throw to prevent the annotation. */
  readonly check?: ((object: unknown) => void) | undefined;
}

async function readChecked(api: KubernetesApi, change: CheckedAnnotation, call: Call): Promise<Annotated> {
  const answer = await api.get(change.where, change.activity, call);
  const object = parse(change, answer);
  if (stateOf(change, object).mark !== change.mark) change.check?.(answer);
  return object;
}

function parse({ where, activity }: Pick<Annotation, 'where' | 'activity'>, answer: unknown): Annotated {
  const object = Annotated.safeParse(answer);
  if (object.success) return object.data;
  throw unexpectedResponse({ verb: 'patch', where, activity });
}

function stateOf({ what }: Pick<Annotation, 'what'>, { metadata, spec }: Annotated): KnownState {
  const mark =
    what === 'restart'
      ? spec?.template?.metadata?.annotations?.[restartAnnotation]
      : metadata.annotations?.[ownAnnotations[what]];
  return { resourceVersion: metadata.resourceVersion, mark };
}

function annotatedByOtherError({ activity }: Pick<Annotation, 'activity'>): ChatelaineError {
  return errorBeforeChange({
    code: 'kubernetes-conflict',
    activity,
    problem: 'someone else changed the object at the same time',
    next: say`Run ${suggest('secret status')} to check for another operation in progress.`,
  });
}

const Managed = z.object({
  metadata: z.object({
    managedFields: z
      .array(
        z.object({ manager: z.string(), time: z.string().optional(), subresource: z.string().optional() }),
      )
      .optional(),
  }),
});

/**
 * Returns when the API server stored the bot's annotation, in whole seconds of the server's clock. The time comes
 * from `managedFields`, where the server records each field manager's last change.
 */
export function annotatedAt(object: unknown): number | undefined {
  const fields = Managed.safeParse(object).data?.metadata.managedFields ?? [];
  const ours = fields.find(({ manager, subresource }) => manager === 'chatelaine' && !subresource);
  const at = Date.parse(ours?.time ?? '');
  return Number.isNaN(at) ? undefined : at;
}
