/** Simulates sealing and leader election for the nodes of the mock Vault. */

import { randomBytes, randomUUID } from 'node:crypto';
import { defaultRelease, omitsIsSelf, type Release } from './release.ts';

const threshold = 3;
const shares = 5;

/** One Vault node. Each node is sealed separately. */
export interface ReplicaState {
  readonly name: string;
  sealed: boolean;
  /** Whether it was removed from Raft. It then stays sealed. */
  removed: boolean;
  submittedKeys: Set<string>;
  nonce: string;
}

/** Tracks which nodes are sealed and which is active. Raft only elects a leader if a majority is unsealed. */
export class Replicas {
  release: Release;
  readonly all: readonly ReplicaState[];
  /** The unseal keys, which are generated at startup. */
  readonly unsealKeys: readonly string[];
  readonly #clusterName = `vault-cluster-${randomBytes(4).toString('hex')}`;
  readonly #clusterId: string;
  readonly #addressOf: (name: string) => string;
  #active: string | undefined;
  /** Standbys keep reporting the last leader that they knew. */
  #lastActive: string;
  #activeSince = new Date();

  constructor(
    count: number,
    addressOf: (name: string) => string,
    release = defaultRelease,
    clusterId: string = randomUUID(),
  ) {
    this.#clusterId = clusterId;
    this.release = release;
    this.all = Array.from({ length: count }, (_, index) => ({
      name: `vault-${index}`,
      sealed: false,
      removed: false,
      submittedKeys: new Set<string>(),
      nonce: '',
    }));
    this.unsealKeys = Array.from({ length: shares }, () => randomBytes(33).toString('base64'));
    this.#addressOf = addressOf;
    this.#active = this.all[0]?.name;
    this.#lastActive = this.#active ?? '';
  }

  get active(): string | undefined {
    return this.#active;
  }

  get lastActiveAddress(): string {
    return this.#addressOf(this.#lastActive);
  }

  find(name: string): ReplicaState {
    const replica = this.all.find((each) => each.name === name);
    if (replica === undefined) throw new Error(`there is no replica ${name}`);
    return replica;
  }

  seal(name: string): void {
    const replica = this.find(name);
    replica.sealed = true;
    replica.submittedKeys.clear();
    this.#elect();
  }

  /** A node that learns of its removal seals itself. Only HashiCorp Vault does that. */
  remove(name: string): void {
    this.find(name).removed = true;
    this.seal(name);
  }

  /** Unseals a node as if enough unseal keys had been submitted. */
  unseal(name: string): void {
    const replica = this.find(name);
    replica.sealed = replica.removed;
    replica.submittedKeys.clear();
    this.#elect();
  }

  /**
   * Submits one unseal key. As in the real Vault, an invalid key is only detected once the threshold is reached. All
   * submitted keys are then discarded, and this returns false.
   */
  submitKey(name: string, key: string): boolean {
    const replica = this.find(name);
    if (!replica.sealed) return true;
    if (replica.submittedKeys.size === 0) replica.nonce = randomUUID();
    replica.submittedKeys.add(key);
    if (replica.submittedKeys.size < threshold) return true;
    const genuine = [...replica.submittedKeys].every((each) => this.unsealKeys.includes(each));
    if (genuine) this.unseal(name);
    else replica.submittedKeys.clear();
    return genuine;
  }

  reset(name: string): void {
    this.find(name).submittedKeys.clear();
  }

  #elect(): void {
    const available = this.all.filter(({ sealed }) => !sealed);
    const quorum = available.length > this.all.filter(({ removed }) => !removed).length / 2;
    const still = available.find(({ name }) => name === this.#active);
    const next = quorum ? (still ?? available[0])?.name : undefined;
    if (next === this.#active) return;
    this.#active = next;
    if (next === undefined) return;
    this.#lastActive = next;
    this.#activeSince = new Date();
  }

  sealStatus(name: string): object {
    const { sealed, removed, submittedKeys, nonce } = this.find(name);
    return {
      type: 'shamir',
      initialized: true,
      sealed,
      t: threshold,
      n: shares,
      progress: submittedKeys.size,
      nonce: submittedKeys.size > 0 ? nonce : '',
      version: this.release.version,
      build_date: '',
      migration: false,
      ...(sealed ? {} : { cluster_name: this.#clusterName, cluster_id: this.#clusterId }),
      recovery_seal: false,
      storage_type: 'raft',
      ...(this.release.product === 'hashicorp' && { removed_from_cluster: removed }),
    };
  }

  leader(name: string, standbyLag: number): object {
    const isSelf = this.#active === name;
    const address = this.#addressOf(this.#lastActive);
    return {
      ha_enabled: true,
      ...((isSelf || !omitsIsSelf(this.release)) && { is_self: isSelf }),
      active_time: isSelf ? this.#activeSince.toISOString() : '0001-01-01T00:00:00Z',
      leader_address: address,
      leader_cluster_address: address.replace('http:', 'https:'),
      raft_committed_index: 2,
      raft_applied_index: isSelf || standbyLag === 0 ? 2 : 1,
    };
  }

  /** Returns sys/storage/raft/autopilot/state. A sealed node is out of contact and receives no log entries. */
  autopilot(): object {
    const peers = this.all.filter(({ removed }) => !removed);
    const servers = peers.map(({ name, sealed }) => ({
      id: name,
      name,
      address: this.#addressOf(name).replace(/^https?:\/\//, ''),
      node_status: 'alive',
      last_contact: name === this.#active ? '0s' : sealed ? '1m12.5s' : '210.4ms',
      last_term: 3,
      last_index: sealed ? 900 : 1200,
      healthy: !sealed,
      stable_since: this.#activeSince.toISOString(),
      status: name === this.#active ? 'leader' : 'voter',
      version: this.release.version,
      node_type: 'voter',
    }));
    const available = servers.filter(({ healthy }) => healthy).length;
    const quorum = Math.floor(servers.length / 2) + 1;
    return {
      healthy: available === servers.length,
      failure_tolerance: Math.max(0, available - quorum),
      servers: Object.fromEntries(servers.map((each) => [each.id, each])),
      leader: this.#active ?? '',
      voters: servers.map(({ id }) => id),
    };
  }

  health(name: string): { readonly status: number; readonly body: object } {
    const { sealed, removed } = this.find(name);
    const standby = this.#active !== name;
    const status = sealed ? 503 : standby ? 429 : 200;
    return {
      status: removed ? 530 : status,
      body: {
        initialized: true,
        sealed,
        standby,
        performance_standby: false,
        ...(this.release.product === 'hashicorp' && { enterprise: false, removed_from_cluster: removed }),
        server_time_utc: Math.floor(Date.now() / 1000),
        version: this.release.version,
        ...(sealed ? {} : { cluster_name: this.#clusterName, cluster_id: this.#clusterId }),
      },
    };
  }
}
