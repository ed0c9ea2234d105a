/** Finds what would keep an ExternalSecret from taking the place of a Secret, even with the same values. */

import { oneLine } from '../../core/sanitize.ts';
import type { ExternalSecret, Secret } from './cluster.ts';

export interface SecretProblem {
  readonly problem: string;
  readonly next: string;
}

export function makerOf(secret: string, all: readonly ExternalSecret[]): ExternalSecret | undefined {
  return all.find(({ metadata, spec }) => (spec.target.name ?? metadata.name) === secret);
}

export function findSecretProblems(secret: Secret, all: readonly ExternalSecret[]): readonly SecretProblem[] {
  const same = makerOf(secret.metadata.name, all);
  // If the app moves to a Secret of another name, any of its ExternalSecrets may make that.
  return [...typeProblem(secret, same ? [same] : all), ...(same ? ownerProblem(secret, same) : [])];
}

/** External Secrets keeps the type of a Secret that exists, so the loss only shows once that Secret is deleted. */
function typeProblem(
  { metadata, type }: Secret,
  makers: readonly ExternalSecret[],
): readonly SecretProblem[] {
  const keepsType = ({ spec: { target } }: ExternalSecret): boolean =>
    target.template?.type === type || target.creationPolicy === 'Merge';
  if (type === 'Opaque' || makers.length === 0 || makers.some(keepsType)) return [];
  const shown = oneLine(type, 253);
  return [
    {
      problem: `the Secret ${metadata.name} has the type ${shown}, and its ExternalSecret would create it with a different type`,
      next: `Set \`spec.target.template.type: ${shown}\` in the ExternalSecret.`,
    },
  ];
}

function ownerProblem({ metadata }: Secret, maker: ExternalSecret): readonly SecretProblem[] {
  const owner = metadata.ownerReferences.find(
    ({ controller, uid }) => controller && uid !== maker.metadata.uid,
  );
  if (owner === undefined || (maker.spec.target.creationPolicy ?? 'Owner') !== 'Owner') return [];
  return [
    {
      problem: `the Secret ${metadata.name} belongs to the ${oneLine(`${owner.kind} ${owner.name}`)}, so External Secrets can’t take it over`,
      next:
        owner.kind === 'ExternalSecret'
          ? 'Give the new Secret another name with `spec.target.name`, and ask again with --from-secret.'
          : 'Set `spec.target.creationPolicy: Orphan` in the ExternalSecret. Removing the old owner later deletes the Secret, so run `sync` right after that.',
    },
  ];
}
