/**
 * Wraps one of several clusters that are presented as one (see src/adapters/fleet/federated/federate.ts). It holds the cluster's ports, and
 * translates between the cluster's own namespaces (`media`) and the prefixed ones that callers use (`staging:media`).
 */

import { targetStoredCommands } from '../../core/cards/commands.ts';
import { amendError, isKnownError } from '../../core/errors.ts';
import { inCluster, withoutCluster } from '../../core/names/cluster-prefix.ts';
import type { ClusterName } from '../../core/names/names.ts';
import type { ClusterPorts } from '../../core/ports/cluster-ports.ts';

interface Namespaced {
  readonly namespace?: string | undefined;
}

export class Member {
  readonly name: ClusterName;
  readonly isFocus: boolean;
  readonly #ports: ClusterPorts;
  /**
   * Remembers the result of `qualify` for each object. Callers compare cached objects by identity, so the same object
   * must always give the same result.
   */
  readonly #translated = new WeakMap<object, object>();

  constructor(name: ClusterName, ports: ClusterPorts, isFocus: boolean) {
    this.name = name;
    this.#ports = ports;
    this.isFocus = isFocus;
  }

  /**
   * Prefixes a namespace with this cluster's name, unless this is the focus: the one cluster whose namespaces get no
   * prefix.
   */
  qualifyName<Name extends string>(namespace: Name): Name {
    return this.isFocus ? namespace : inCluster(this.name, namespace);
  }

  /** Returns the object with `qualifyName` applied to its namespace. */
  readonly qualify = <T extends Namespaced>(object: T): T => {
    if (this.isFocus || object.namespace === undefined) return object;
    const known = this.#translated.get(object) as T | undefined;
    if (known !== undefined) return known;
    const translated = { ...object, namespace: this.qualifyName(object.namespace) };
    this.#translated.set(object, translated);
    return translated;
  };

  /** Adds this cluster's kubeconfig context to the commands that a failure suggests. */
  withContext<T extends { readonly fix?: string }>(failure: T): T {
    const { fix } = failure;
    return fix === undefined
      ? failure
      : { ...failure, fix: targetStoredCommands(fix, { cluster: this.name }) };
  }

  /** The reasons why this cluster's caches may be incomplete or outdated. Empty if they are current. */
  problems(): readonly string[] {
    const { ready, problems, unsupported, cause, isDown } = this.#ports.cluster.health();
    if (unsupported !== undefined) return [unsupported.problem, ...problems];
    if (isDown === true && cause !== undefined) return [cause];
    return ready || problems.length > 0 ? problems : ['its objects are still loading'];
  }

  /** The first of `problems`, worded for messages to users. Undefined if the caches are current. */
  firstProblem(): string | undefined {
    const { unsupported, cause } = this.#ports.cluster.health();
    return unsupported?.problem ?? cause ?? this.problems()[0];
  }

  /**
   * Runs a synchronous read of the cluster's caches, and adds the cluster's name to the cluster errors that it
   * throws.
   */
  read<T>(work: (ports: ClusterPorts) => T): T {
    try {
      return work(this.#ports);
    } catch (error) {
      throw this.#named(error);
    }
  }

  /** Runs work that sends requests to the cluster, and adds the cluster's name to the cluster errors that it throws. */
  async request<T>(work: (ports: ClusterPorts) => Promise<T>): Promise<T> {
    try {
      return await work(this.#ports);
    } catch (error) {
      throw this.#named(error);
    }
  }

  /**
   * Adds the cluster's name to an error's message. Errors that don't come from the cluster, such as the reason for an
   * abort, are returned unchanged.
   */
  #named(error: unknown): unknown {
    if (!isKnownError(error) || !/^(?:kubernetes-|policy-|cache-)/.test(error.code)) return error;
    return amendError(error, { problem: `in cluster ${this.name}, ${error.problem}`, cluster: this.name });
  }
}

/**
 * Removes the cluster prefix from an object's namespace (`staging:media` becomes `media`), so that the object can be
 * passed to that cluster's own ports.
 */
export function unqualify<T extends Namespaced>(object: T): T {
  return object.namespace?.includes(':')
    ? { ...object, namespace: withoutCluster(object.namespace) }
    : object;
}
