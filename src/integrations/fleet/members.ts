/** Finds the cluster that a name belongs to, and combines the answers of all the clusters in a view. */

import { clusterOf } from '../../core/cluster-names.ts';
import { ChatelaineError, isKnownError } from '../../core/errors.ts';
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
   * The clusters that use the mount, and the Vault's other clusters whose caches are filled. Looking for readers there
   * takes no request, and finds those of a cluster whose `mounts` is incomplete.
   */
  searchable(): readonly Member[] {
    const isLoaded = (member: Member): boolean => member.read(({ cluster }) => cluster.health().ready);
    if (this.all.length === this.ofVault.length || !this.all.some(isLoaded)) return this.all;
    return this.ofVault.filter((member) => this.all.includes(member) || isLoaded(member));
  }

  /** The clusters that a namespace may be in. Without a focus, an unqualified namespace may be in any of them. */
  candidates(namespace: string): readonly Member[] {
    const cluster = clusterOf(namespace);
    if (cluster !== undefined) return this.ofVault.filter(({ name }) => name === cluster);
    return this.focus === undefined ? this.all : [this.focus];
  }

  /** The one cluster that a namespace is in. A change never goes to a guessed cluster. Throws config-invalid. */
  of(namespace: string): Member {
    const [member, ...more] = this.candidates(namespace);
    if (member !== undefined && more.length === 0) return member;
    const cluster = clusterOf(namespace);
    throw new ChatelaineError({
      code: 'config-invalid',
      doing: `looking for the cluster of ${namespace}`,
      wrong:
        cluster === undefined
          ? `${namespace} doesn’t say which cluster it is in`
          : `cluster ${cluster} is not configured for this Vault`,
      state: 'Nothing changed in that cluster.',
      next:
        cluster === undefined
          ? 'Prefix the name with the cluster, as in `staging:media/jellyfin`.'
          : 'Check `clusters` in the configuration.',
    });
  }

  /** The clusters whose caches may be incomplete or outdated. */
  unseen(): readonly Member[] {
    return this.all.filter((member) => member.problems().length > 0);
  }

  /** Throws cache-not-ready unless every cluster can be seen. For answers that must not miss anything. */
  requireAll(doing: string, clusters: readonly Member[] = this.all): void {
    const member = clusters.find((each) => each.problems().length > 0);
    if (member === undefined) return;
    throw new ChatelaineError({
      code: 'cache-not-ready',
      doing,
      wrong: `Chatelaine can’t see cluster ${member.name} (${member.problems()[0]})`,
      state: 'Nothing changed.',
      next: `Try again when cluster ${member.name} is reachable.`,
    });
  }
}

/**
 * Collects the cached answers of these clusters. One whose caches aren't filled is left out, and `Cluster.health`
 * reports that. Throws cache-not-ready if that leaves out the focus, or every cluster.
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
 * Asks all of these clusters at once, except those that are known to be unreachable, which would only delay the answer.
 * `Cluster.health` reports those. If all of them are, they are asked anyway, so that the caller gets their error.
 */
export async function askReachable<T>(
  members: readonly Member[],
  ask: (member: Member) => Promise<T>,
): Promise<readonly T[]> {
  const reachable = members.filter((member) => member.isFocus || member.problems().length === 0);
  return Promise.all((reachable.length > 0 ? reachable : members).map(ask));
}
