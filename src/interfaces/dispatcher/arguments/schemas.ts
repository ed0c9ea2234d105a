/** The schemas of arguments that several commands share. */

import { z } from 'zod';
import { ClusterName, KeyName, tidyName, VaultPath } from '../../../core/names/names.ts';

/** The schema of an argument that names a secret. The name is validated when the secret is looked up. */
export function secretTarget() {
  return typedName(1).meta({
    title: 'Secret',
    description:
      'Name of the ExternalSecret, its Secret or its workload, with or without the namespace, or its Vault path',
    field: 'target',
  });
}

/** Like `secretTarget`, but also takes several secrets. The handler gets them separated by commas. */
export function secretTargets() {
  return typedName(1)
    .overwrite((text) =>
      text
        .split(/[\s,]+/)
        .map(tidyName)
        .join(','),
    )
    .meta({ ...secretTarget().meta(), acceptsSeveral: true });
}

/** The schema of a typed name. It tolerates capitals, backticks and trailing slashes. */
export function typedName(minLength: number) {
  return z.string().max(320).overwrite(tidyName).min(minLength);
}

export function keyArguments() {
  return z.array(KeyName).max(50).meta({
    title: 'Keys',
    description: 'One or more keys in the secret, such as api-key',
    field: 'property',
  });
}

export function pathArgument() {
  return VaultPath.optional().meta({
    title: 'Path in Vault',
    description: 'Vault path to change. Only needed if the ExternalSecret reads from more than one path',
    isAskedLater: true,
  });
}

export function reasonArgument(description = 'Reason to record with the change', isFreeText = true) {
  return z.string().min(1).max(300).optional().meta({ title: 'Reason', description, isFreeText });
}

/**
 * The schema of `--cluster` for a freeze or a thaw. Forms leave this field out, because the scope can name the
 * cluster too.
 */
export function freezeCluster(description: string) {
  return ClusterName.optional().meta({ title: 'Cluster', description, isAskedLater: true });
}
