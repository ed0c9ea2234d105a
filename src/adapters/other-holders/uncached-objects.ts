/** Finds the objects that may use a value, but that are missing from the caches. */

import { posix } from 'node:path';
import { z } from 'zod';
import { Namespace } from '../../core/names/names.ts';
import type { ValueLocations } from '../../core/ports/other-holders.ts';
import { workloadKinds } from '../../core/ports/workloads.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import type { CacheGap } from '../clients/kubernetes/informer.ts';
import { type ResourceKind, resources } from '../clients/kubernetes/resources.ts';
import type { HolderSource } from './list-holders.ts';

/** These can read the value from any namespace. An unreadable store is reported through the ExternalSecrets that use it. */
const readerKinds: readonly ResourceKind[] = ['ExternalSecret', 'VaultDynamicSecret'];

/** These can only use the Secrets of their own namespace. */
const userKinds: readonly ResourceKind[] = [...workloadKinds, 'ServiceAccount'];

const Resource = z.looseObject({ metadata: z.object({ name: z.string() }) });

/**
 * An object counts only if its text mentions the Secret or the path. Threat: one malformed object makes every rotation
 * in the cluster unverifiable.
 */
export function uncachedSources(
  { kind, isDenied, unreadable }: CacheGap,
  locations: ValueLocations,
): readonly HolderSource[] {
  const isReader = readerKinds.includes(kind);
  // The search for pods finds those of the Rollouts that the bot may not list.
  if ((!isReader && !userKinds.includes(kind)) || (isDenied && kind === 'Rollout')) return [];
  const words = [
    ...locations.secrets.map(({ name }) => `"${name}"`),
    ...(isReader ? vaultWords(locations) : []),
  ];
  const inspect =
    (reason: Reason, names?: readonly string[]): HolderSource['inspect'] =>
    (object) => {
      const { metadata, ...content } = Resource.parse(object);
      if (names?.includes(metadata.name) === false) return undefined;
      const text = JSON.stringify(content);
      return words.some((word) => text.includes(word)) ? { reason } : undefined;
    };
  const namespaces = [...new Set(locations.secrets.map(({ namespace }) => namespace))];
  if (isDenied) {
    const reason: Reason = { code: 'kind-unwatched', resource: resources[kind].plural };
    return (isReader ? [undefined] : namespaces).map((namespace) => ({
      kind,
      namespace,
      inspect: inspect(reason),
    }));
  }
  return [...Map.groupBy(unreadable, (each) => Namespace.safeParse(each.namespace).data)]
    .filter(([namespace]) => isReader || namespaces.some((each) => each === namespace))
    .map(([namespace, objects]) => {
      const names = objects.map(({ name }) => name);
      return { kind, namespace, inspect: inspect({ code: 'resource-unparsable' }, names) };
    });
}

/** A store can supply the start of a path, and a `find` needn't name the path at all. */
function vaultWords({ paths = [], roles = [] }: ValueLocations): readonly string[] {
  return ['"find":', ...paths.map((path) => posix.basename(path)), ...roles.map(({ name }) => name)];
}
