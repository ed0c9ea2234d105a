/** Simulates the External Secrets Operator. */

import { type JsonObject, type KubeObject, keyOf, textAt } from '../api/kube-object.ts';
import { type ObjectApi, wholeSeconds } from '../api/object-api.ts';
import { typeOfKind } from '../api/resource-types.ts';
import { StatusError } from '../api/status-errors.ts';
import {
  type Controller,
  type ControllerParts,
  controllerOf,
  pause,
  type Ready,
  together,
  WorkQueue,
  withReady,
} from '../controller.ts';
import { runClusterExternalSecrets } from './cluster-external-secrets.ts';
import { EventRecorder, operatorCaller } from './events.ts';
import {
  findStore,
  readyCondition,
  type StoreRef,
  sealedRefusal,
  type VaultForSync,
  VaultReader,
  vaultOf,
} from './provider.ts';
import {
  type Begun,
  beginReconcile,
  finishReconcile,
  type Next,
  type Reconciler,
  readValues,
} from './reconcile.ts';

export interface OperatorParts extends ControllerParts {
  readonly vault: VaultForSync;
  readonly events: EventRecorder;
}

/** Starts the simulated External Secrets Operator. Reconciles all existing objects before it returns. */
export function startOperator(parts: ControllerParts & { readonly vault: VaultForSync }): Controller {
  const all: OperatorParts = { ...parts, events: new EventRecorder(parts.api, parts.now) };
  const stores = runStores(all);
  const parents = runClusterExternalSecrets(all);
  const secrets = runExternalSecrets(all, () => stores.hasten());
  return together([stores, parents, secrets]);
}

const workers = 4;
const longestBackoffMs = 7 * 60_000;

/**
 * Reconciles ExternalSecrets when they or their Secrets change, and when a refresh is due. Calls `sealed` after a
 * reconcile during which Vault is sealed.
 */
function runExternalSecrets(parts: OperatorParts, sealed: () => void): Controller {
  const { api, vault, timing, random, faults } = parts;
  const reconciler = reconcilerOf(parts);
  const failures = new Map<string, number>();
  const targets = new Targets();

  async function reconcile(key: string): Promise<void> {
    const took = timing.reconcileMs + random() * timing.spreadMs;
    try {
      const begun = begin(key);
      if (!isBegun(begun)) return plan(key, begun);
      await pause(took * 0.45);
      const read = readValues(reconciler, begun);
      await pause(took * 0.4);
      plan(key, finishReconcile(reconciler, begun, read));
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      plan(key, 'backoff');
    }
    if (vault.sealed()) sealed();
  }

  function begin(key: string): Begun | Next {
    if (faults.frozenExternalSecrets.has(key)) return { afterMs: 250 };
    const [namespace = '', name = ''] = key.split('/');
    return beginReconcile(reconciler, namespace, name);
  }

  function plan(key: string, next: Next): void {
    if (next === 'backoff') {
      const count = failures.get(key) ?? 0;
      failures.set(key, count + 1);
      queue.add(key, Math.min(timing.backoffMs * 2 ** count, longestBackoffMs));
      return;
    }
    failures.delete(key);
    if (next === 'again') queue.add(key);
    else if (next !== 'nothing') queue.add(key, next.afterMs);
  }

  const queue = new WorkQueue(workers, reconcile);
  // ExternalSecrets that exist at startup are reconciled immediately, without the simulated delays.
  for (const object of api.store.list('ExternalSecret')) {
    const key = targets.note(object);
    const begun = begin(key);
    plan(key, isBegun(begun) ? finishReconcile(reconciler, begun, readValues(reconciler, begun)) : begun);
  }
  const pickUpMs = Math.max(1, timing.reconcileMs * 0.15);
  const stops = [
    api.store.listen('ExternalSecret', ({ object }) => queue.add(targets.note(object), pickUpMs)),
    api.store.listen('Secret', ({ object }) => {
      for (const key of targets.writersOf(object)) queue.add(key, pickUpMs);
    }),
  ];
  return controllerOf(queue, stops);
}

function isBegun(begun: Begun | Next): begun is Begun {
  return typeof begun === 'object' && 'source' in begun;
}

function reconcilerOf({ api, events, now, vault, faults }: OperatorParts): Reconciler {
  const readerOf = (namespace: string) => (ref: StoreRef) =>
    new VaultReader(vault, findStore(api.store, ref, namespace), faults.storeDenied);
  return { api, events, now, readerOf };
}

/** Finds the ExternalSecrets that write a Secret. */
class Targets {
  readonly #writers = new Map<string, Set<string>>();

  /** Records which Secret an ExternalSecret writes, and returns its key. */
  note(object: KubeObject): string {
    const { namespace, name } = object.metadata;
    const key = keyOf(namespace, name);
    const target = keyOf(namespace, textAt(object, 'spec', 'target', 'name') ?? name);
    const writers = this.#writers.get(target) ?? new Set();
    this.#writers.set(target, writers.add(key));
    return key;
  }

  writersOf({ metadata }: KubeObject): Iterable<string> {
    return this.#writers.get(keyOf(metadata.namespace, metadata.name)) ?? [];
  }
}

const kinds = ['SecretStore', 'ClusterSecretStore'];

/** Updates the status of stores when they change, and every five minutes. */
function runStores(parts: OperatorParts): Controller & { hasten(): void } {
  const { api, timing } = parts;
  const queue = new WorkQueue(1, async (key) => {
    const [kind = '', namespace = '', name = ''] = key.split('/');
    await pause(timing.reconcileMs / 2);
    const store = api.store.get(kind, namespace === '' ? undefined : namespace, name);
    if (store === undefined) return;
    validateStore(parts, store);
    queue.add(key, timing.storeRetryMs);
  });
  const all = (): readonly KubeObject[] => kinds.flatMap((kind) => api.store.list(kind));
  for (const store of all()) {
    validateStore(parts, store);
    queue.add(keyOfStore(store), timing.storeRetryMs);
  }
  const stops = kinds.map((kind) =>
    api.store.listen(kind, ({ object, previous }) => {
      if (!onlyStatusChanged(object, previous)) queue.add(keyOfStore(object), timing.reconcileMs / 4);
    }),
  );
  return {
    /**
     * Schedules an early check of the stores that are Ready. Otherwise a playground user would have to wait for the
     * next regular check to see the effect of a seal. Recovery after an unseal isn't sped up, because users should
     * learn about that delay.
     */
    hasten() {
      const well = all().filter((store) => readyCondition(store)?.['status'] === 'True');
      for (const store of well) queue.add(keyOfStore(store), Math.max(1, timing.reconcileMs));
    },
    ...controllerOf(queue, stops),
  };
}

function keyOfStore({ kind, metadata }: KubeObject): string {
  return `${kind}/${metadata.namespace ?? ''}/${metadata.name}`;
}

function onlyStatusChanged(object: KubeObject, previous: KubeObject | undefined): boolean {
  if (previous === undefined) return false;
  const { generation, annotations, labels } = object.metadata;
  const before = previous.metadata;
  return generation === before.generation && annotations === before.annotations && labels === before.labels;
}

interface StoreValidator {
  readonly api: ObjectApi;
  readonly events: EventRecorder;
  readonly now: () => Date;
  readonly vault: VaultForSync;
}

/** Logs in to a store's Vault, and reports in its status whether that worked. */
function validateStore({ api, events, now, vault }: StoreValidator, store: KubeObject): void {
  const sealed = vault.sealed();
  const ready: Ready = sealed
    ? { status: 'False', reason: 'InvalidProviderConfig', message: 'unable to create client' }
    : { status: 'True', reason: 'Valid', message: 'store validated' };
  if (sealed) {
    events.record(store, 'Warning', 'InvalidProviderConfig', sealedRefusal(vaultOf(store).server));
  } else {
    events.record(store, 'Normal', 'Valid', 'store validated');
  }
  const conditions = withReady(store, ready, wholeSeconds(now()));
  const capabilities = sealed ? {} : { capabilities: 'ReadWrite' };
  const status = { ...store.status, ...capabilities, conditions } as JsonObject;
  const { namespace, name } = store.metadata;
  const change = (current: KubeObject): KubeObject => ({ ...current, status });
  api.patch(typeOfKind(store.kind), { namespace, name }, change, {
    caller: operatorCaller,
    subresource: 'status',
  });
}
