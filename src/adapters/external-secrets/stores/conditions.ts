/** Evaluates the `conditions` of a ClusterSecretStore, which limit the namespaces that can use it. */

import { z } from 'zod';
import type { Store } from '../../../core/ports/secret-sync.ts';
import { boundedText, listOf } from '../../clients/kubernetes/fields.ts';
import { cachedPattern } from '../find.ts';

const Selector = z.object({
  matchLabels: z.record(z.string(), z.string()).default({}),
  matchExpressions: z.array(z.unknown()).default([]),
});

const Condition = z.object({
  namespaces: listOf(boundedText()),
  namespaceRegexes: listOf(boundedText()),
  namespaceSelector: Selector.optional(),
});

type Condition = z.infer<typeof Condition>;

const Restricted = z.object({ spec: z.object({ conditions: z.array(Condition).min(1) }) });

/** Kubernetes sets this label on every namespace. The bot can't read a namespace's other labels. */
const nameLabel = 'kubernetes.io/metadata.name';

/**
 * Returns a function that tells whether a namespace may use the store, which it may if at least one condition
 * matches. Returns undefined if the store has no conditions.
 */
export function readStoreConditions(store: unknown): Pick<Store, 'allows'> | undefined {
  const conditions = Restricted.safeParse(store).data?.spec.conditions;
  if (conditions === undefined) return undefined;
  const allows: Store['allows'] = (namespace) => {
    if (conditions.some((each) => matchesName(each, namespace))) return 'yes';
    const answers = conditions.map((each) => matchesSelector(each, namespace));
    return (['yes', 'unknown'] as const).find((each) => answers.includes(each)) ?? 'no';
  };
  return { allows };
}

function matchesName({ namespaces, namespaceRegexes }: Condition, namespace: string): boolean {
  return (
    namespaces.includes(namespace) ||
    namespaceRegexes.map(cachedPattern).some((each) => each !== 'invalid' && each.matcher(namespace).find())
  );
}

function matchesSelector({ namespaceSelector }: Condition, namespace: string): 'yes' | 'no' | 'unknown' {
  if (namespaceSelector === undefined) return 'no';
  const { [nameLabel]: name = namespace, ...labels } = namespaceSelector.matchLabels;
  if (name !== namespace) return 'no';
  return Object.keys(labels).length + namespaceSelector.matchExpressions.length === 0 ? 'yes' : 'unknown';
}
