/** Reads the Secret values that a container gets when it starts. */

import { type JsonObject, objectAt, objectsAt, textAt, valueAt } from '../api/kube-object.ts';
import type { ObjectStore } from '../api/object-store.ts';
import type { Values } from './behavior.ts';
import type { Entry, Mount, ReadSecret } from './volumes.ts';

export interface SecretValues {
  readonly variables: readonly Entry[];
  readonly mounts: readonly Mount[];
  /** The kubelet's message, if a variable requires a Secret or key that is missing. */
  readonly configError?: string | undefined;
}

export function secretsIn(store: ObjectStore, namespace: string | undefined): ReadSecret {
  return (name) => {
    const secret = store.get('Secret', namespace, name);
    const data = Object.entries(objectAt(secret, 'data'));
    return (
      secret && Object.fromEntries(data.map(([key, text]) => [key, Buffer.from(text, 'base64').toString()]))
    );
  };
}

/** A later source replaces a variable of an earlier one, and `env` comes after `envFrom`. */
export function readVariables(
  container: JsonObject,
  namespace: string | undefined,
  readSecret: ReadSecret,
): Omit<SecretValues, 'mounts'> {
  const variables = new Map<string, Entry>();
  const errors: string[] = [];
  const read = (source: unknown, nameOf: (key: string) => string): void => {
    const [secret = '', wanted] = [textAt(source, 'name'), textAt(source, 'key')];
    const values = readSecret(secret);
    for (const [key, value] of Object.entries(values ?? {})) {
      if ((wanted ?? key) === key) variables.set(nameOf(key), { name: nameOf(key), key, value });
    }
    if (valueAt(source, 'optional') === true) return;
    if (values === undefined) errors.push(`secret "${secret}" not found`);
    else if (wanted !== undefined && !(wanted in values))
      errors.push(`couldn't find key ${wanted} in Secret ${namespace}/${secret}`);
  };
  for (const each of objectsAt(container, 'envFrom')) {
    if (each['secretRef']) read(each['secretRef'], (key) => `${textAt(each, 'prefix') ?? ''}${key}`);
  }
  for (const each of objectsAt(container, 'env')) {
    const [name = '', source] = [textAt(each, 'name'), valueAt(each, 'valueFrom', 'secretKeyRef')];
    if (source) read(source, () => name);
    else variables.delete(name);
  }
  return { variables: [...variables.values()], configError: errors[0] };
}

export function valuesByKey({ variables, mounts }: SecretValues): Values {
  const entries = [...mounts.flatMap(({ files }) => files), ...variables];
  return Object.fromEntries(entries.map(({ key, value }) => [key, value]));
}

/** What a container that has started got from Secrets. */
export interface Holdings {
  /** By the variable's name. */
  readonly variables: Values;
  /** By the file's path in the container. The kubelet updates them, except in a `subPath` mount. */
  readonly files: Values;
  /** The files as they were when the container started, for an app that reads them once. */
  readonly filesAtStart: Values;
  /** The paths of the mounts that have no file. */
  readonly emptyDirectories: readonly string[];
}

/** `current` has the mounts that the container would get if it started now. */
export function holdingsOf(atStart: SecretValues, current: readonly Mount[]): Holdings {
  const byName = (entries: readonly Entry[]): Values =>
    Object.fromEntries(entries.map(({ name, value }) => [name, value]));
  const mounts = [
    ...current.filter(({ isSubPath }) => !isSubPath),
    ...atStart.mounts.filter(({ isSubPath }) => isSubPath),
  ];
  return {
    variables: byName(atStart.variables),
    files: byName(mounts.flatMap(({ files }) => files)),
    filesAtStart: byName(atStart.mounts.flatMap(({ files }) => files)),
    emptyDirectories: mounts
      .filter(({ files }) => files.length === 0)
      .map(({ path }) => path)
      .toSorted(),
  };
}
