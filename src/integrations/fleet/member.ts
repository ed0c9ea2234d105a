/** One cluster of a view: its ports, and the translation between its own namespaces and the view's. */

import { inCluster, withoutCluster } from '../../core/cluster-names.ts';
import { amendError, isKnownError } from '../../core/errors.ts';
import type { ClusterName } from '../../core/names.ts';
import type { Certificates } from '../../ports/certificates.ts';
import type { Cluster } from '../../ports/cluster.ts';
import type { Databases } from '../../ports/databases.ts';
import type { Deployer } from '../../ports/deployer.ts';
import type { SecretSync } from '../../ports/secret-sync.ts';
import type { Workloads } from '../../ports/workloads.ts';

/** The ports that exist once for each cluster. */
export interface ClusterPorts {
  readonly cluster: Cluster;
  readonly secretSync: SecretSync;
  readonly workloads: Workloads;
  readonly databases: Databases;
  readonly deployer: Deployer;
  readonly certificates: Certificates;
}

interface Namespaced {
  readonly namespace?: string | undefined;
}

export class Member {
  readonly name: ClusterName;
  readonly isFocus: boolean;
  readonly #ports: ClusterPorts;
  /** Callers compare cached objects by identity, so each one is translated only once. */
  readonly #translated = new WeakMap<object, object>();

  constructor(name: ClusterName, ports: ClusterPorts, isFocus: boolean) {
    this.name = name;
    this.#ports = ports;
    this.isFocus = isFocus;
  }

  /** Returns the view's name for one of this cluster's namespaces. */
  qualifyName<Name extends string>(namespace: Name): Name {
    return this.isFocus ? namespace : inCluster(this.name, namespace);
  }

  /** Returns an object of this cluster with the view's name for its namespace. */
  readonly qualify = <T extends Namespaced>(object: T): T => {
    if (this.isFocus || object.namespace === undefined) return object;
    const known = this.#translated.get(object) as T | undefined;
    if (known !== undefined) return known;
    const translated = { ...object, namespace: this.qualifyName(object.namespace) };
    this.#translated.set(object, translated);
    return translated;
  };

  /** The reasons why this cluster's caches may be incomplete or outdated. Empty if they are current. */
  problems(): readonly string[] {
    const { ready, problems, unsupported, outage } = this.#ports.cluster.health();
    if (outage !== undefined) return [outage];
    if (unsupported !== undefined) return [unsupported.wrong, ...problems];
    return ready || problems.length > 0 ? problems : ['its objects are still loading'];
  }

  /** Reads from the cluster's caches. Errors name the cluster. */
  read<T>(work: (ports: ClusterPorts) => T): T {
    try {
      return work(this.#ports);
    } catch (error) {
      throw this.#named(error);
    }
  }

  /** Sends requests to the cluster. Errors name the cluster. */
  async request<T>(work: (ports: ClusterPorts) => Promise<T>): Promise<T> {
    try {
      return await work(this.#ports);
    } catch (error) {
      throw this.#named(error);
    }
  }

  /** Errors that don't come from the cluster, such as the reason for an abort, stay as they are. */
  #named(error: unknown): unknown {
    if (!isKnownError(error) || !/^(?:kubernetes-|policy-|cache-)/.test(error.code)) return error;
    return amendError(error, { wrong: `in cluster ${this.name}, ${error.wrong}` });
  }
}

/** Returns an object of the view with the namespace that its own cluster knows. */
export function unqualify<T extends Namespaced>(object: T): T {
  return object.namespace?.includes(':')
    ? { ...object, namespace: withoutCluster(object.namespace) }
    : object;
}
