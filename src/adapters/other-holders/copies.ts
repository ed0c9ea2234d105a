/** Finds the copies that Reflector, replicator, Config Syncer and Flagger make of a Secret. Reads only the caches. */

import { Namespace, ResourceName } from '../../core/names/names.ts';
import type { SecretLocation, UnverifiableHolder } from '../../core/ports/other-holders.ts';
import { readsAnyKey, type Workload } from '../../core/ports/workloads.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import type { HoldersContext } from './context.ts';

type Annotations = Readonly<Record<string, string>>;

interface Copier {
  readonly tool: string;
  isEnabled(annotations: Annotations): boolean;
  /** The annotations that list namespaces, as names or patterns. */
  readonly namespaceLists: readonly string[];
}

const reflector = 'reflector.v1.k8s.emberstack.com/reflection';

const replicator = 'replicator.v1.mittwald.de';

/** Accepts every spelling of "true" that one of the tools does. */
function isTrue(value = ''): boolean {
  return /^(?:true|t|1)$/i.test(value.trim());
}

const copiers: readonly Copier[] = [
  {
    tool: 'Reflector',
    isEnabled: (annotations) => isTrue(annotations[`${reflector}-allowed`]),
    namespaceLists: [`${reflector}-auto-namespaces`, `${reflector}-allowed-namespaces`],
  },
  {
    tool: 'kubernetes-replicator',
    isEnabled: (annotations) =>
      isTrue(annotations[`${replicator}/replication-allowed`]) ||
      `${replicator}/replicate-to` in annotations ||
      `${replicator}/replicate-to-matching` in annotations,
    namespaceLists: [`${replicator}/replicate-to`, `${replicator}/replication-allowed-namespaces`],
  },
  {
    tool: 'Config Syncer',
    isEnabled: (annotations) => 'kubed.appscode.com/sync' in annotations,
    namespaceLists: [],
  },
];

/**
 * Reports a Secret whose annotations let a tool copy it to other namespaces. The bot can't read Secrets, so it can't
 * list the copies. Instead it reports the original Secret, and the workloads that use a Secret of the same name in a
 * namespace that the annotations name. Namespace patterns are never evaluated, because a tenant could write one that
 * takes minutes to match.
 */
export function secretCopies(
  { secrets, workloads }: HoldersContext,
  { namespace, name, keys }: SecretLocation,
): readonly UnverifiableHolder[] {
  const annotations = secrets.annotationsOf(namespace, name);
  return copiers
    .filter((copier) => copier.isEnabled(annotations))
    .flatMap(({ tool, namespaceLists }): readonly UnverifiableHolder[] => {
      const users = namespaceLists
        .flatMap((list) => annotations[list]?.split(',') ?? [])
        .flatMap((entry) => Namespace.safeParse(entry.trim()).data ?? [])
        .filter((other) => other !== namespace)
        .flatMap((other) => workloads.using(other, name))
        .filter((workload) => usesKeys(workload, keys));
      return [
        { kind: 'Secret', namespace, name, reason: { code: 'secret-copied', tool } },
        ...users.map((workload) => holderOf(workload, { code: 'uses-copy', tool })),
      ];
    });
}

/**
 * Finds the workloads that use Flagger's copy of a Secret. Flagger runs a workload `NAME-primary`, and gives it a
 * copy of each Secret under the name `SECRET-primary`.
 */
export function flaggerPrimaries(
  { workloads }: HoldersContext,
  { namespace, name, keys }: SecretLocation,
): readonly UnverifiableHolder[] {
  const copy = ResourceName.safeParse(`${name}-primary`).data;
  if (copy === undefined) return [];
  return workloads
    .using(namespace, copy)
    .filter((workload) => workloads.summary(workload)?.isFlaggerPrimary === true && usesKeys(workload, keys))
    .map((workload) => holderOf(workload, { code: 'uses-flagger-copy' }));
}

function usesKeys({ references }: Workload, keys: SecretLocation['keys']): boolean {
  return references?.some((each) => readsAnyKey(each, keys)) ?? true;
}

function holderOf({ kind, namespace, name }: Workload, reason: Reason): UnverifiableHolder {
  return { kind, namespace, name, reason };
}
