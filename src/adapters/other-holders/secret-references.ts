/** Finds the references to Secrets in any resource's spec, by the conventions of the Kubernetes API. */

import { z } from 'zod';

interface FoundReference extends z.infer<typeof Selector> {
  /** The field that holds the reference, such as `secretRef`. */
  readonly field: string;
}

const Selector = z.object({ name: z.string(), namespace: z.string().optional(), key: z.string().optional() });

/** VolSync names its Secrets in `repository` and `rcloneConfig`. */
const namingField = /secretName$|^(?:repository|rcloneConfig)$/i;

/** Deeper than the references of any known kind. Threat: a deeply nested object exhausts the stack. */
const maxDepth = 12;

/** Recognises `secretName: x`, `anySecretRef: {name: x}`, and a selector `{name: x, key: y}` under any other name. */
export function findSecretReferences(value: unknown, field = '', depth = 0): readonly FoundReference[] {
  if (depth > maxDepth || /configMap/i.test(field)) return [];
  const reference = asReference(value, field);
  if (reference !== undefined) return [reference];
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([name, each]) =>
    findSecretReferences(each, Array.isArray(value) ? field : name, depth + 1),
  );
}

function asReference(value: unknown, field: string): FoundReference | undefined {
  if (typeof value === 'string') return namingField.test(field) ? { field, name: value } : undefined;
  if (typeof value !== 'object' || value === null || !('name' in value)) return undefined;
  const selector = Selector.safeParse(value).data;
  if (selector === undefined) return undefined;
  return selector.key !== undefined || /secret/i.test(field) ? { field, ...selector } : undefined;
}
