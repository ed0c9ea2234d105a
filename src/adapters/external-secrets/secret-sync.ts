/** Implements the SecretSync port with External Secrets. */

import type { ObjectName } from '../../core/names/names.ts';
import type { NamespacedObject } from '../../core/ports/deployer.ts';
import type { SecretSync } from '../../core/ports/secret-sync.ts';
import { findContents } from './effects/contents.ts';
import { predictEffects } from './effects/predict.ts';
import { type HealthSources, OperatorHealth } from './health.ts';
import { SecretIndex } from './secret-index.ts';
import { fetchStoreCause } from './stores/cause.ts';
import { revalidateStore } from './stores/revalidate.ts';
import { awaitSync } from './sync/await-sync.ts';
import type { SyncContext } from './sync/context.ts';
import { listFailures } from './sync/failures.ts';
import { forceSync } from './sync/force-sync.ts';
import { isWebhookCallable } from './webhook.ts';

export interface SecretSyncOptions extends SyncContext {
  /** Throws cache-not-ready until the index has every ExternalSecret and store. */
  readonly requireSecrets: () => void;
  /** Like `requireSecrets`, but also requires the generators, through which database passwords are read. */
  readonly requireLogins: () => void;
  readonly health: Omit<HealthSources, 'index'>;
}

export function createSecretSync(options: SecretSyncOptions): SecretSync {
  const completeIndex = (): SecretIndex => {
    options.requireSecrets();
    return options.index;
  };
  const health = new OperatorHealth({ ...options.health, index: options.index });
  return {
    externalSecrets: () => completeIndex().all(),
    otherExternalSecrets: () => completeIndex().others(),
    externalSecret: (name) => completeIndex().find(name),
    previewSecret: (name, spec) => completeIndex().preview(name, spec),
    secretOwners: (namespace, name) => completeIndex().ownersIn(namespace, name),
    readersOf: (path) => completeIndex().readersOf(path),
    predictEffects: async (write, vault, call) => predictEffects(completeIndex(), write, vault, call),
    secretContents: (reader, keysAt) => findContents(completeIndex(), reader, keysAt),
    foreignReadersOf: (write) => completeIndex().foreignReadersOf(write),
    readersOfRole(role) {
      options.requireLogins();
      return options.index.readersOfRole(role);
    },
    possibleReadersOf: (path, through) => completeIndex().possibleReadersOf(path, through),
    definingObjects: (secret) => definingObjects(completeIndex(), secret),
    stores: (scope) => completeIndex().stores(scope),
    failures: async (call) => listFailures({ api: options.api, index: completeIndex() }, call),
    syncHealth: () => health.read(),
    testWebhook: (maxAgeMs, call) =>
      health.testWebhook(maxAgeMs, (secret) => isWebhookCallable(options.api, secret, call)),
    storeCause: (store, call) => fetchStoreCause(options.api, store, call),
    forceSync: (target, mark, call) => forceSync(options, target, mark, call),
    awaitSync: (ticket, call) => awaitSync(options, ticket, call),
    revalidateStore: (store, mark, call) => revalidateStore(options, store, mark, call),
  };
}

/**
 * Implements `SecretSync.definingObjects`. Threat: tenants change a store or a generator in their own namespace, so
 * that an approved key refers to somebody else's path.
 */
function definingObjects(index: SecretIndex, secret: ObjectName): readonly NamespacedObject[] {
  const summary = index.summary(secret);
  if (summary === undefined) return [];
  const itself = { kind: 'ExternalSecret', name: secret.name, isAsApplied: summary.isAsApplied };
  const objects: NamespacedObject[] = [];
  for (const object of [itself, ...index.ownSourcesOf(summary)]) {
    if (object?.isAsApplied !== true) return [];
    objects.push({ kind: object.kind, namespace: secret.namespace, name: object.name });
  }
  return objects;
}
