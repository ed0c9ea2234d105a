/** Decides whether Flux alone has set an object's fields. */

import { z } from 'zod';
import { listOf, StringMap } from '../clients/kubernetes/fields.ts';

const ManagedFields = listOf(
  z.object({
    manager: z.string().optional(),
    operation: z.string().optional(),
    time: z.string().nullish(),
    fieldsV1: z.object({ 'f:spec': z.record(z.string(), z.unknown()).optional() }).optional(),
  }),
).catch([]);

/** The part of an object's metadata that records which manager has set each field. */
export const Ownership = z.object({ annotations: StringMap, managedFields: ManagedFields });

export type Ownership = z.infer<typeof Ownership>;

/** Annotations that make Flux leave an object in the cluster alone. */
const unmanaged: Readonly<Record<string, readonly string[]>> = {
  'kustomize.toolkit.fluxcd.io/reconcile': ['disabled'],
  'kustomize.toolkit.fluxcd.io/ssa': ['ignore', 'ifnotpresent'],
};

/**
 * Whether only Flux has set these spec fields, according to `managedFields`. If so, they match what is in Git.
 * Threat: someone adds an entry by hand, and Flux leaves it in place. Forging Flux's field manager name doesn't last,
 * because Flux reverts any field owned under its name when it next applies the object.
 */
export function isAsApplied(
  { managedFields, annotations = {} }: Ownership,
  isOfInterest: (field: string) => boolean,
): boolean {
  const owners = managedFields.filter(({ fieldsV1 }) =>
    Object.keys(fieldsV1?.['f:spec'] ?? {}).some(isOfInterest),
  );
  return (
    owners.length > 0 &&
    owners.every(({ manager, operation }) => manager === 'kustomize-controller' && operation === 'Apply') &&
    Object.entries(unmanaged).every(
      ([name, values]) => !values.includes(annotations[name]?.toLowerCase() ?? ''),
    )
  );
}
