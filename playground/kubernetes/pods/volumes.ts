/** Simulates the volumes that the kubelet fills with the keys of Secrets. */

import { posix } from 'node:path';
import { type JsonObject, objectsAt, textAt, valueAt } from '../api/kube-object.ts';
import type { Values } from './behavior.ts';

/** Returns the values of a Secret in the pod's namespace, or undefined if it doesn't exist. */
export type ReadSecret = (name: string) => Values | undefined;

/** A value in a file or a variable, with its key in the Secret. */
export interface Entry {
  readonly name: string;
  readonly key: string;
  readonly value: string;
}

export interface Mount {
  readonly path: string;
  readonly isSubPath: boolean;
  readonly files: readonly Entry[];
}

/** The Secret volumes of one pod. */
export class Volumes {
  readonly #specs: readonly JsonObject[];
  readonly #readSecret: ReadSecret;
  readonly #files = new Map<unknown, readonly Entry[]>();

  /** The kubelet ignores a volume that no container mounts. */
  constructor(pod: unknown, readSecret: ReadSecret) {
    const containers = [...objectsAt(pod, 'initContainers'), ...objectsAt(pod, 'containers')];
    const mounted = containers.flatMap((each) => objectsAt(each, 'volumeMounts')).map(({ name }) => name);
    this.#specs = objectsAt(pod, 'volumes').filter(
      (volume) => mounted.includes(volume['name']) && sourcesOf(volume).length > 0,
    );
    this.#readSecret = readSecret;
  }

  /** No container of the pod starts before this holds, not even one that mounts nothing. */
  get areMounted(): boolean {
    return this.#files.size === this.#specs.length;
  }

  /** Writes the Secrets' current values. A volume keeps its files if a required Secret or key is missing. */
  update(): void {
    for (const volume of this.#specs) {
      const parts = sourcesOf(volume).map((source) => filesOf(source, this.#readSecret));
      if (parts.every((part) => part !== undefined)) this.#files.set(volume['name'], parts.flat());
    }
  }

  /** A `subPath` that the volume lacks is mounted as an empty directory. */
  mountsOf(container: JsonObject): readonly Mount[] {
    return objectsAt(container, 'volumeMounts').flatMap((mount) => {
      const all = this.#files.get(mount['name']);
      if (all === undefined) return [];
      const [path, subPath] = [textAt(mount, 'mountPath') ?? '', textAt(mount, 'subPath') ?? ''];
      const files = all.flatMap((file) => {
        const rest = posix.relative(`/${subPath}`, `/${file.name}`);
        return rest.split('/')[0] === '..' ? [] : { ...file, name: posix.join(path, rest) };
      });
      return { path, isSubPath: subPath !== '', files };
    });
  }
}

function sourcesOf(volume: JsonObject): readonly unknown[] {
  return [volume, ...objectsAt(volume, 'projected', 'sources')].flatMap(({ secret }) => secret ?? []);
}

function filesOf(source: unknown, readSecret: ReadSecret): readonly Entry[] | undefined {
  const values = readSecret(textAt(source, 'secretName') ?? textAt(source, 'name') ?? '');
  const items = objectsAt(source, 'items');
  const wanted = items.length > 0 ? items : Object.keys(values ?? {}).map((key) => ({ key, path: key }));
  const files = wanted.flatMap((item) => {
    const key = textAt(item, 'key') ?? '';
    const value = values?.[key];
    return value === undefined ? [] : { name: textAt(item, 'path') ?? key, key, value };
  });
  const isComplete = values !== undefined && files.length === wanted.length;
  return isComplete || valueAt(source, 'optional') === true ? files : undefined;
}
