/** Finds the workloads that don't get a changed key, because another source of the same variable takes precedence. */

import { type Focus, locate, qualifiedNamespace } from '../../core/names/locate.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { Override, Workload } from '../../core/ports/workloads.ts';
import type { OwnValue } from '../../keys/metadata/own-values.ts';
import type { SecretChange } from '../delivery/plan/affected-workloads.ts';
import type { PlanContext } from '../delivery/plan/context.ts';

type Context = Pick<PlanContext, 'workloads' | 'secretSync'>;

type Source = NonNullable<Override['by']>;

export interface OverriddenKey extends Override {
  readonly workload: Workload;
  /** The ExternalSecret whose Secret has the key. */
  readonly reader: SyncedSecret;
  /** The key's name in that Secret. */
  readonly key: string;
}

/** Returns the source that takes effect, for each container's variable that gets none of the changed values. */
export function findOverriddenKeys(
  context: Context,
  changes: readonly SecretChange[],
): readonly OverriddenKey[] {
  return changes.flatMap(({ reader, keys = [] }) => {
    const { namespace } = reader;
    const isChanged = (by: Source | undefined): boolean =>
      changes.some(
        (each) =>
          each.reader.namespace === namespace &&
          each.reader.targetSecret === by?.secret &&
          (each.keys?.includes(by.key) ?? true),
      );
    const isKnown = ({ through, by }: Override): boolean =>
      by === undefined || through === 'env' || isKnownKey(context, namespace, by);
    return context.workloads.workloadsUsing(namespace, reader.targetSecret).flatMap((workload) =>
      keys.flatMap((key) => {
        const known = (workload.overridesOf?.(key) ?? []).filter(isKnown);
        const last = new Map(known.map((each) => [`${each.container} ${each.variable}`, each]));
        return [...last.values()].flatMap((each) =>
          isChanged(each.by) ? [] : { ...each, workload, reader, key },
        );
      }),
    );
  });
}

/** The bot can't read a Secret, so it only knows the keys that an ExternalSecret lists. */
function isKnownKey(
  { secretSync }: Context,
  namespace: SyncedSecret['namespace'],
  { secret, key }: Source,
): boolean {
  const listsKey = ({ templateKeys, isPlain, reads }: SyncedSecret): boolean =>
    templateKeys?.includes(key) ?? (isPlain === true && reads.some(({ secretKey }) => secretKey === key));
  return secretSync
    .secretOwners(namespace)
    .filter((owner) => owner.secret === secret)
    .flatMap((owner) => secretSync.externalSecret(owner) ?? [])
    .some(listsKey);
}

/** Names an override in the same way in every view. */
export function toOwnValue(view: Focus, { workload, variable, by }: OverriddenKey): OwnValue {
  const { kind, name } = workload;
  return { kind, namespace: qualifiedNamespace(locate(view, workload)), name, variable, by };
}
