/** Finds the cluster that a name belongs to, and combines the answers of all the clusters that use one KV mount. */

import { errorBeforeChange, isKnownError } from '../../core/errors.ts';
import { clusterOf } from '../../core/names/cluster-prefix.ts';
import type { Member } from './member.ts';

export class Members {
  /** The clusters that use the mount, in rollout order. */
  readonly all: readonly Member[];
  /** The clusters that use any mount of the Vault, and may therefore read its database roles. In rollout order. */
  readonly ofVault: readonly Member[];
  readonly focus: Member | undefined;

  constructor(ofVault: readonly Member[], listed: readonly string[]) {
    this.ofVault = ofVault;
    this.all = ofVault.filter(({ name }) => listed.includes(name));
    this.focus = this.all.find(({ isFocus }) => isFocus);
  }

  /**
   * Returns the clusters to search for ExternalSecrets that read a secret: those that use the mount, plus the Vault's
   * other clusters whose caches are filled. Searching those others takes no request, and finds the ExternalSecrets of
   * a cluster that reads the mount although its `mounts` setting doesn't list it.
   */
  searchable(): readonly Member[] {
    const isLoaded = (member: Member): boolean => member.read(({ cluster }) => cluster.health().ready);
    if (this.all.length === this.ofVault.length || !this.all.some(isLoaded)) return this.all;
    return this.ofVault.filter((member) => this.all.includes(member) || isLoaded(member));
  }

  /**
   * Returns the clusters that a namespace may be in. A namespace without a cluster prefix is in the `focus` cluster
   * if there is one, and may otherwise be in any cluster that uses the mount.
   */
  candidates(namespace: string): readonly Member[] {
    const cluster = clusterOf(namespace);
    if (cluster !== undefined) return this.ofVault.filter(({ name }) => name === cluster);
    return this.focus === undefined ? this.all : [this.focus];
  }

  /**
   * Returns the one cluster that a namespace is in. Throws config-invalid if there is no such cluster or more than
   * one candidate, so that a change never goes to a guessed cluster.
   */
  of(namespace: string): Member {
    const [member, ...more] = this.candidates(namespace);
    if (member !== undefined && more.length === 0) return member;
    const cluster = clusterOf(namespace);
    throw errorBeforeChange({
      code: 'config-invalid',
      activity: `looking for the cluster of ${namespace}`,
      problem:
        cluster === undefined
          ? `no cluster was specified for namespace ${namespace}`
          : `cluster ${cluster} is not configured for this Vault`,
      next:
        cluster === undefined
          ? 'Prefix the name with the cluster, as in `staging:media/jellyfin`.'
          : 'Check `clusters` in the configuration.',
    });
  }

  /** The clusters whose caches may be incomplete or outdated. */
  unreachable(): readonly Member[] {
    return this.all.filter((member) => member.problems().length > 0);
  }

  /**
   * Throws cache-not-ready if the caches of any of these clusters may be incomplete or outdated. Call it before
   * giving an answer that must not miss anything.
   */
  requireAll(activity: string, clusters: readonly Member[] = this.all): void {
    const member = clusters.find((each) => each.problems().length > 0);
    if (member === undefined) return;
    throw errorBeforeChange({
      code: 'cache-not-ready',
      activity,
      problem: `Chatelaine has no current data from cluster ${member.name} (${member.firstProblem()})`,
      next: `Try again when cluster ${member.name} is reachable.`,
    });
  }
}

/**
 * Calls `read` for each cluster, and collects the results. A cluster whose caches aren't filled is skipped; callers
 * learn about it from `Cluster.health`. Throws cache-not-ready instead if that cluster is the focus (the one cluster
 * that the work is about), or if every cluster would be skipped.
 */
export function collect<T>(members: readonly Member[], read: (member: Member) => T): readonly T[] {
  const errors: unknown[] = [];
  const answers = members.flatMap((member) => {
    try {
      return [read(member)];
    } catch (error) {
      if (member.isFocus || !isKnownError(error, 'cache-not-ready')) throw error;
      errors.push(error);
      return [];
    }
  });
  if (answers.length === 0 && errors.length > 0) throw errors[0];
  return answers;
}

/**
 * Calls `ask` for these clusters in parallel. Clusters that are known to be unreachable are skipped, because they
 * would only delay the answer; callers learn about them from `Cluster.health`. If all clusters are unreachable, they
 * are asked anyway, so that the caller gets an error instead of an empty result.
 */
export async function askReachable<T>(
  members: readonly Member[],
  ask: (member: Member) => Promise<T>,
): Promise<readonly T[]> {
  const reachable = members.filter((member) => member.isFocus || member.problems().length === 0);
  return Promise.all((reachable.length > 0 ? reachable : members).map(ask));
}
