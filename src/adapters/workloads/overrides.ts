/**
 * Finds the variables that hide a Secret's key from a container. Kubernetes applies `envFrom` and then `env`, each in
 * order, and the last source of a name wins.
 */

import type { Override } from '../../core/ports/workloads.ts';
import { intern } from '../clients/kubernetes/fields.ts';
import type { PodSpec } from './pod-spec.ts';
import type { Container } from './variables.ts';

/** The cached part of a container whose variables can have several sources. */
export interface Environment {
  readonly container: string;
  readonly envFrom: readonly SecretSource[];
  readonly env: readonly Variable[];
}

interface SecretSource {
  readonly secret: string;
  readonly prefix: string;
}

interface Variable {
  readonly name: string;
  readonly secret?: string;
  readonly key?: string;
  /** Set if it may be left out, or may pass on another variable. */
  readonly isUncertain?: true;
}

/** More than any realistic pod has. */
const limits = { containers: 20, envFrom: 20, env: 300 };

export function environmentsOf(pod: PodSpec): { readonly environments?: readonly Environment[] } {
  const environments = [...pod.containers, ...pod.initContainers]
    .filter(hasCompetingSources)
    .slice(0, limits.containers)
    .map(({ name, env, envFrom }) => ({
      container: intern(name),
      envFrom: envFrom
        .flatMap(({ prefix, secretRef }) => (secretRef.name === '' ? [] : { secret: secretRef.name, prefix }))
        .slice(-limits.envFrom),
      env: env.slice(-limits.env).map(toVariable),
    }));
  return environments.length === 0 ? {} : { environments };
}

function hasCompetingSources({ env, envFrom }: Container): boolean {
  const secrets = envFrom.filter(({ secretRef }) => secretRef.name !== '').length;
  return (secrets > 0 && secrets + env.length > 1) || new Set(env.map(({ name }) => name)).size < env.length;
}

function toVariable({ name, isExpanded, valueFrom }: Container['env'][number]): Variable {
  const { secretKeyRef, configMapKeyRef } = valueFrom;
  const isUncertain = isExpanded || secretKeyRef.optional === true || configMapKeyRef?.optional === true;
  return {
    name: intern(name),
    ...(secretKeyRef.name !== '' && { secret: secretKeyRef.name, key: intern(secretKeyRef.key) }),
    ...(isUncertain && { isUncertain }),
  };
}

/** Lists the later sources of each variable through which a container would get this key. */
export function findOverrides(
  environments: readonly Environment[],
  secret: string,
  key: string,
): readonly Override[] {
  return environments.flatMap(({ container, env, envFrom }): readonly Override[] => {
    const isKey = (each: Variable | undefined): boolean => each?.secret === secret && each.key === key;
    const entryOf = (name: string): Variable | undefined => env.findLast((each) => each.name === name);
    const named = env.filter(isKey).map(({ name }) => name);
    const copied = envFrom.filter((each) => each.secret === secret).map(({ prefix }) => prefix + key);
    // Someone who gives the key another name, and its name to another key, means to.
    const isRenamed = named.some((name) => isKey(entryOf(name)));
    return [...new Set([...named, ...copied])].flatMap((variable): readonly Override[] => {
      const entry = entryOf(variable);
      if (entry === undefined)
        return laterSecrets(envFrom, { secret, key, variable }).map((by) => ({
          container,
          variable,
          through: 'envFrom',
          by,
        }));
      if (isKey(entry) || entry.isUncertain) return [];
      if (entry.secret === undefined) return [{ container, variable, through: 'env' }];
      return isRenamed
        ? []
        : [{ container, variable, through: 'env', by: { secret: entry.secret, key: entry.key ?? '' } }];
    });
  });
}

function laterSecrets(
  envFrom: readonly SecretSource[],
  { secret, key, variable }: { readonly secret: string; readonly key: string; readonly variable: string },
): readonly NonNullable<Override['by']>[] {
  const at = envFrom.findLastIndex((each) => each.secret === secret && each.prefix + key === variable);
  return envFrom
    .slice(at + 1)
    .filter(({ prefix }) => variable.startsWith(prefix))
    .map((each) => ({ secret: each.secret, key: variable.slice(each.prefix.length) }));
}
