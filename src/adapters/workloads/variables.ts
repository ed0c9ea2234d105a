/** Works out which Secret key supplies each of a container's variables, directly or through a file. */

import { posix } from 'node:path';
import { fileAffix, type PodSpec, secretSourcesOf, type VolumeSource } from './pod-spec.ts';

export type Container = PodSpec['containers'][number];

export interface SecretKey {
  readonly secret: string;
  readonly key: string;
}

export interface SecretVariable extends SecretKey {
  /** The variable's name, without the affix that marks a file (`_FILE`, `_PATH`, `FILE__`). */
  readonly name: string;
}

/** The variables that the container lists in `env`, and whose value comes from a Secret. */
export function secretVariablesOf(container: Container, pod: PodSpec): readonly SecretVariable[] {
  return container.env.flatMap(({ name, value = '', valueFrom: { secretKeyRef } }) => {
    if (secretKeyRef.name !== '') return { name, secret: secretKeyRef.name, key: secretKeyRef.key };
    const sources = value.startsWith('/')
      ? sourcesOfFile(value, container, pod)
      : sourcesOfAlias(value, container);
    return sources.map((source) => ({ ...source, name: name.replace(fileAffix, '') }));
  });
}

/** The keys that would supply a variable through `envFrom`, if the Secrets have them. */
export function sourcesInEnvFrom(name: string, { envFrom }: Container): readonly SecretKey[] {
  return envFrom.flatMap(({ prefix, secretRef }) =>
    secretRef.name !== '' && name.startsWith(prefix)
      ? { secret: secretRef.name, key: name.slice(prefix.length) }
      : [],
  );
}

/** Follows `$(NAME)`. */
function sourcesOfAlias(value: string, container: Container): readonly SecretKey[] {
  if (value === '') return [];
  const name = value.slice(2, -1);
  const ref = container.env.find((each) => each.name === name)?.valueFrom.secretKeyRef;
  if (ref === undefined) return sourcesInEnvFrom(name, container);
  return ref.name === '' ? [] : [{ secret: ref.name, key: ref.key }];
}

function sourcesOfFile(file: string, { volumeMounts }: Container, pod: PodSpec): readonly SecretKey[] {
  return volumeMounts.flatMap(({ name, mountPath, subPath = '' }) => {
    const inMount = posix.relative(posix.join('/', mountPath), file);
    if (inMount.startsWith('..')) return [];
    const path = posix.join(subPath, inMount);
    return secretsInVolume(name, pod).flatMap(({ name: secret, items }) => {
      const key = items?.length ? items.find((item) => posix.normalize(item.path) === path)?.key : path;
      return key === undefined ? [] : { secret, key };
    });
  });
}

export function secretsInVolume(name: string, { volumes }: PodSpec): readonly VolumeSource[] {
  const volume = volumes.find((each) => each.name === name);
  return volume === undefined ? [] : secretSourcesOf(volume);
}
