/** Simulates the External Secrets Operator. */

import type { VaultForSync } from '../../vault/for-sync.ts';
import { type KubeObject, keyOf, textAt } from '../api/kube-object.ts';
import { StatusError } from '../api/status-errors.ts';
import {
  type Controller,
  type ControllerContext,
  combineControllers,
  controllerOf,
  pause,
} from '../controller.ts';
import { WorkQueue } from '../work-queue.ts';
import { runClusterExternalSecrets } from './cluster-external-secrets.ts';
import { EventRecorder } from './events.ts';
import { findStore, type StoreRef } from './find-store.ts';
import { readerOfSecrets } from './kubernetes-provider.ts';
import type { OperatorContext } from './operator-context.ts';
import { VaultReader } from './provider.ts';
import {
  beginReconcile,
  finishReconcile,
  type Reconciler,
  type Requeue,
  readValues,
  type StartedReconcile,
} from './reconcile.ts';
import { runStores, type StoreController } from './stores.ts';

/** Starts the simulated External Secrets Operator. Reconciles all existing objects before it returns. */
export function startOperator(context: ControllerContext & { readonly vault: VaultForSync }): Controller {
  const all: OperatorContext = { ...context, events: new EventRecorder(context.api, context.now) };
  const stores = runStores(all);
  const parents = runClusterExternalSecrets(all);
  const secrets = runExternalSecrets(all, stores);
  return combineControllers([stores, parents, secrets]);
}

const workers = 4;
const maxBackoffMs = 7 * 60_000;

/**
 * Reconciles ExternalSecrets when they or their Secrets change, and when a refresh is due. If Vault is sealed at the
 * end of a reconcile, the stores are checked again early.
 */
function runExternalSecrets(context: OperatorContext, stores: StoreController): Controller {
  const { api, vault, timing, random, faults } = context;
  const reconciler = reconcilerOf(context);
  const failures = new Map<string, number>();
  const targets = new Targets();

  async function reconcile(key: string): Promise<void> {
    const took = timing.reconcileMs + random() * timing.spreadMs;
    try {
      const started = begin(key);
      if (!isStarted(started)) return plan(key, started);
      await pause(took * 0.45);
      const read = readValues(reconciler, started);
      await pause(took * 0.4);
      plan(key, finishReconcile(reconciler, started, read));
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      plan(key, 'backoff');
    }
    if (vault.sealed()) stores.recheckSoon();
  }

  function begin(key: string): StartedReconcile | Requeue {
    if (faults.externalSecretsDown || faults.frozenExternalSecrets.has(key)) return { afterMs: 250 };
    // If a store and its ExternalSecret are created together, let the store go first. Otherwise the order of two
    // timers would decide whether the first sync fails.
    if (stores.hasNewStore()) return { afterMs: Math.max(1, timing.reconcileMs / 2) };
    const [namespace = '', name = ''] = key.split('/');
    return beginReconcile(reconciler, namespace, name);
  }

  function plan(key: string, next: Requeue): void {
    if (next === 'backoff') {
      const count = failures.get(key) ?? 0;
      failures.set(key, count + 1);
      queue.add(key, Math.min(timing.backoffMs * 2 ** count, maxBackoffMs));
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
    const started = begin(key);
    plan(
      key,
      isStarted(started) ? finishReconcile(reconciler, started, readValues(reconciler, started)) : started,
    );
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

function isStarted(started: StartedReconcile | Requeue): started is StartedReconcile {
  return typeof started === 'object' && 'source' in started;
}

function reconcilerOf({ api, events, now, vault, faults }: OperatorContext): Reconciler {
  const readerOf = (namespace: string) => (ref: StoreRef) => {
    const found = findStore(api.store, ref, namespace);
    return found.remoteNamespace === undefined
      ? new VaultReader(vault, found, faults.storeDenied)
      : readerOfSecrets(api.store, found.remoteNamespace);
  };
  return { api, events, now, readerOf, faults };
}

/** Finds the ExternalSecrets that write a Secret. */
class Targets {
  readonly #writers = new Map<string, Set<string>>();

  /** Records which Secret an ExternalSecret writes, and returns the ExternalSecret's `namespace/name`. */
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
