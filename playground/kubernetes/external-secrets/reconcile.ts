/** The steps of one ExternalSecret reconcile. */

import { type JsonObject, type KubeObject, textAt, valueAt } from '../api/kube-object.ts';
import { type ObjectApi, wholeSeconds } from '../api/object-api.ts';
import { typeOfKind } from '../api/resource-types.ts';
import { StatusError } from '../api/status-errors.ts';
import { withReady } from '../controller.ts';
import { type EventRecorder, operatorCaller } from './events.ts';
import { goDurationMs, normaliseGoDuration } from './go-duration.ts';
import { syncedVersion } from './hashes.ts';
import { ProviderError, type Values } from './provider.ts';
import { type ReaderOf, readProvider } from './read-provider.ts';
import { ExternalSecretSpec } from './spec.ts';
import { isSecretValid, type Outcome, targetName, writeSecret } from './write-secret.ts';

export interface Reconciler {
  readonly faults: { readonly sanitisedEvents: boolean };
  readonly api: ObjectApi;
  readonly events: EventRecorder;
  readonly now: () => Date;
  readonly readerOf: (namespace: string) => ReaderOf;
}

/** When to reconcile a key next: never, after a delay, immediately, or with backoff. */
export type Requeue = 'nothing' | { readonly afterMs: number } | 'again' | 'backoff';

/**
 * A reconcile in progress, with the ExternalSecret as it was at the start. If the ExternalSecret changes in the
 * meantime, the status write at the end of the reconcile fails with a conflict.
 */
export interface StartedReconcile {
  readonly source: KubeObject;
  readonly spec: ExternalSecretSpec;
  readonly startedAt: Date;
}

/** The values that were read, or the reason why reading failed. */
type ReadResult = { readonly values: Values } | { readonly failure: Outcome };

const type = typeOfKind('ExternalSecret');
const secretType = typeOfKind('Secret');
const finalizer = 'externalsecrets.external-secrets.io/externalsecret-cleanup';
const options = { caller: operatorCaller };

/** First step: checks whether the object needs a sync. If it doesn't, returns when to reconcile it next. */
export function beginReconcile(
  parts: Reconciler,
  namespace: string,
  name: string,
): StartedReconcile | Requeue {
  const { api, now } = parts;
  const found = api.store.get('ExternalSecret', namespace, name);
  if (found === undefined) return 'nothing';
  if (found.metadata.deletionTimestamp !== undefined) return cleanUp(parts, found);
  const source = withFinalizer(parts, found);
  const spec = ExternalSecretSpec.parse(source.spec ?? {});
  const secret = api.store.get('Secret', namespace, targetName(source, spec));
  const startedAt = now();
  if (shouldRefresh(source, spec, startedAt) || !isSecretValid(secret, spec)) {
    return { source, spec, startedAt };
  }
  return requeueAfter(nextRefreshMs(source, spec, startedAt));
}

function requeueAfter(afterMs: number | undefined): Requeue {
  return afterMs === undefined ? 'nothing' : { afterMs };
}

/**
 * Adds the finalizer. As in the real operator, the update also normalizes refreshInterval, creating a new generation.
 */
function withFinalizer({ api, now }: Reconciler, source: KubeObject): KubeObject {
  const { finalizers = [], namespace, name } = source.metadata;
  if (finalizers.includes(finalizer)) return source;
  const refreshInterval = normaliseGoDuration(textAt(source, 'spec', 'refreshInterval') ?? '1h');
  const fieldsV1 = { 'f:spec': { 'f:refreshInterval': {} } };
  const managedFields = [
    { manager: 'external-secrets', operation: 'Update', time: wholeSeconds(now()), fieldsV1 },
  ];
  const change = (current: KubeObject): KubeObject => ({
    ...current,
    metadata: { managedFields, ...current.metadata, finalizers: [...finalizers, finalizer] },
    spec: { ...current.spec, refreshInterval },
  });
  return api.patch(type, { namespace, name }, change, options);
}

function cleanUp({ api }: Reconciler, source: KubeObject): Requeue {
  const { namespace, name, finalizers = [] } = source.metadata;
  const change = (current: KubeObject): KubeObject => ({
    ...current,
    metadata: { ...current.metadata, finalizers: finalizers.filter((each) => each !== finalizer) },
  });
  if (finalizers.includes(finalizer)) api.patch(type, { namespace, name }, change, options);
  return 'nothing';
}

/** Second step: reads from the provider. */
export function readValues(parts: Reconciler, { source, spec }: StartedReconcile): ReadResult {
  const missing = (message: string): void =>
    parts.events.record(source, 'Normal', 'MissingProviderSecret', message);
  try {
    return { values: readProvider(spec, parts.readerOf(source.metadata.namespace ?? ''), missing) };
  } catch (error) {
    if (!(error instanceof ProviderError)) throw error;
    const message = 'could not get secret data from provider';
    return { failure: { status: 'False', reason: 'SecretSyncedError', message, event: error.message } };
  }
}

/** Last step: writes the Secret, then the status, using the resource version that the first step read. */
export function finishReconcile(parts: Reconciler, started: StartedReconcile, read: ReadResult): Requeue {
  const { source, spec, startedAt } = started;
  const result = 'failure' in read ? read.failure : writeSecret(parts, source, spec, read.values);
  const outcome = parts.faults.sanitisedEvents ? sanitise(result) : result;
  if (outcome.event !== undefined) parts.events.record(source, 'Warning', 'UpdateFailed', outcome.event);
  removeFormerTarget(parts.api, started, outcome);
  if (!saveStatus(parts, started, outcome)) return 'again';
  if (outcome.status === 'False') return outcome.final === true ? 'nothing' : 'backoff';
  return requeueAfter(nextRefreshMs(source, spec, startedAt));
}

/** Reports a failure like `markAsFailed` in externalsecret_controller.go since 2.14. */
function sanitise(outcome: Outcome): Outcome {
  if (outcome.event === undefined) return outcome;
  const message = outcome.isQuoted ? `${outcome.message}: ${outcome.event.slice(0, 256)}` : outcome.message;
  return { ...outcome, reason: outcome.newerReason ?? outcome.reason, message, event: message };
}

function removeFormerTarget(api: ObjectApi, { source }: StartedReconcile, { binding }: Outcome): void {
  const former = textAt(source, 'status', 'binding', 'name') ?? '';
  if (binding === undefined || former === '' || former === binding) return;
  const { namespace, uid } = source.metadata;
  const secret = api.store.get('Secret', namespace, former);
  const owned = secret?.metadata.ownerReferences?.some((owner) => owner.uid === uid) === true;
  if (owned) api.remove(secretType, { namespace, name: former }, {}, options);
}

/** Returns whether the status could be written. A conflict means that the object has changed meanwhile. */
function saveStatus(
  { api, now }: Reconciler,
  { source, startedAt }: StartedReconcile,
  outcome: Outcome,
): boolean {
  const { status: ready, reason, message, binding } = outcome;
  const conditions = withReady(source, { status: ready, reason, message }, wholeSeconds(now()));
  const advanced =
    ready === 'True'
      ? { refreshTime: wholeSeconds(startedAt), syncedResourceVersion: syncedVersion(source) }
      : {};
  const bound = binding ?? textAt(source, 'status', 'binding', 'name') ?? '';
  const refreshTime = valueAt(source, 'status', 'refreshTime') ?? null;
  const status = {
    refreshTime,
    ...source.status,
    binding: { name: bound },
    conditions,
    ...advanced,
  } as JsonObject;
  const { namespace, name } = source.metadata;
  try {
    api.update(type, { namespace, name }, { ...source, status }, { ...options, subresource: 'status' });
    return true;
  } catch (error) {
    if (error instanceof StatusError && [404, 409].includes(error.code)) return false;
    throw error;
  }
}

/** Whether External Secrets would read from the provider now, like `shouldRefresh` of its controller. */
function shouldRefresh(object: KubeObject, spec: ExternalSecretSpec, now: Date): boolean {
  const synced = textAt(object, 'status', 'syncedResourceVersion') ?? '';
  const refreshed = textAt(object, 'status', 'refreshTime');
  const changed = synced !== syncedVersion(object);
  const never = synced === '' || refreshed === undefined;
  switch (spec.refreshPolicy) {
    case 'CreatedOnce':
      return never;
    case 'OnChange':
      return never || changed;
    default: {
      const interval = goDurationMs(spec.refreshInterval);
      if (interval <= 0 && synced !== '') return false;
      return changed || refreshed === undefined || Date.parse(refreshed) + interval < now.getTime();
    }
  }
}

/** Milliseconds until the next regular refresh. Undefined if there is none. */
function nextRefreshMs(object: KubeObject, spec: ExternalSecretSpec, now: Date): number | undefined {
  const interval = goDurationMs(spec.refreshInterval);
  if (interval <= 0) return undefined;
  const refreshed = textAt(object, 'status', 'refreshTime');
  if (refreshed === undefined) return interval;
  return Math.max(1, Date.parse(refreshed) + interval - now.getTime());
}
