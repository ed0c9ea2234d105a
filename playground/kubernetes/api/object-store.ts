/** In-memory storage for the mock Kubernetes API server. */

import { type KubeObject, keyOf } from './kube-object.ts';
import { typeOfKind } from './resource-types.ts';

/** One change, as watches report it. */
export interface Change {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED';
  readonly object: KubeObject;
  /** The object before the change. Absent if it was added. */
  readonly previous?: KubeObject;
  readonly version: number;
}

/** The number of changes kept per kind for watches that start late. Older versions get 410 Gone. */
const keptChanges = 2_000;

interface Kind {
  readonly objects: Map<string, KubeObject>;
  readonly changes: Change[];
  readonly listeners: Set<(change: Change) => void>;
  /** The earliest version from which a watch can start. */
  oldest: number;
}

/** Simulates etcd and the watch cache. It holds objects by kind, one version counter, and the latest changes. */
export class ObjectStore {
  #version = 1;
  readonly #kinds = new Map<string, Kind>();
  readonly #globalListeners = new Set<(change: Change) => void>();
  /** Caches each object's JSON, so that long lists and many watches stay cheap. */
  readonly #json = new WeakMap<KubeObject, string>();

  get version(): number {
    return this.#version;
  }

  #kind(kind: string): Kind {
    let found = this.#kinds.get(kind);
    if (found === undefined) {
      typeOfKind(kind);
      found = { objects: new Map(), changes: [], listeners: new Set(), oldest: this.#version };
      this.#kinds.set(kind, found);
    }
    return found;
  }

  get(kind: string, namespace: string | undefined, name: string): KubeObject | undefined {
    return this.#kind(kind).objects.get(keyOf(namespace, name));
  }

  /** All objects of a kind, in one namespace or in all, sorted by namespace and name. */
  list(kind: string, namespace?: string): readonly KubeObject[] {
    const { objects } = this.#kind(kind);
    const chosen =
      namespace === undefined
        ? [...objects]
        : [...objects].filter(([, { metadata }]) => metadata.namespace === namespace);
    return chosen.sort(([a], [b]) => (a < b ? -1 : 1)).map(([, object]) => object);
  }

  /** Stores an object with the next resource version, replacing the previous one. */
  save(object: KubeObject): KubeObject {
    const { objects } = this.#kind(object.kind);
    const key = keyOf(object.metadata.namespace, object.metadata.name);
    const previous = objects.get(key);
    const saved = this.#versioned(object);
    objects.set(key, saved);
    this.#notify(
      previous === undefined
        ? { type: 'ADDED', object: saved, version: this.#version }
        : { type: 'MODIFIED', object: saved, previous, version: this.#version },
    );
    return saved;
  }

  /** Removes an object, and returns its last state with the version of its removal. */
  remove(object: KubeObject): KubeObject {
    const { metadata, kind } = object;
    this.#kind(kind).objects.delete(keyOf(metadata.namespace, metadata.name));
    const last = this.#versioned(object);
    this.#notify({ type: 'DELETED', object: last, previous: object, version: this.#version });
    return last;
  }

  #versioned(object: KubeObject): KubeObject {
    this.#version += 1;
    return { ...object, metadata: { ...object.metadata, resourceVersion: String(this.#version) } };
  }

  #notify(change: Change): void {
    const kind = this.#kind(change.object.kind);
    kind.changes.push(change);
    if (kind.changes.length > keptChanges) kind.oldest = kind.changes.shift()?.version ?? kind.oldest;
    for (const listener of kind.listeners) listener(change);
    for (const listener of this.#globalListeners) listener(change);
  }

  /** Changes after a version, or undefined if some of them are no longer kept. */
  changesSince(kind: string, version: number): readonly Change[] | undefined {
    const { changes, oldest } = this.#kind(kind);
    if (version < oldest) return undefined;
    return changes.filter((change) => change.version > version);
  }

  /** The earliest version from which a watch of this kind can start. */
  oldest(kind: string): number {
    return this.#kind(kind).oldest;
  }

  /** Reports every further change of a kind, immediately and in order. Returns a function that stops this. */
  listen(kind: string, listener: (change: Change) => void): () => void {
    const { listeners } = this.#kind(kind);
    listeners.add(listener);
    return () => listeners.delete(listener);
  }

  /** Reports every further change of any kind. */
  listenToAll(listener: (change: Change) => void): () => void {
    this.#globalListeners.add(listener);
    return () => this.#globalListeners.delete(listener);
  }

  json(object: KubeObject): string {
    let text = this.#json.get(object);
    if (text === undefined) {
      text = JSON.stringify(object);
      this.#json.set(object, text);
    }
    return text;
  }
}
